package setup

import (
	"errors"
	"fmt"
	"slices"

	"meridian/configs"
	"meridian/node"
)

// regionAnswer returns yes if sessions or data are tied to one region, and otherwise no. Priority
// with a witness implies yes.
func (s *Installation) regionAnswer() string {
	switch {
	case s.TiedToRegion != "":
		return s.TiedToRegion
	case s.Method == "Priority" && s.wantsWitness:
		return "yes"
	}
	return "no"
}

// SingleActive reports whether only one location may get requests at a time.
func (s *Installation) SingleActive() bool {
	return s.regionAnswer() == "yes" && s.Method == "Priority"
}

// KeepsClientsInPlace reports whether all locations are active, but Meridian must avoid moving clients
// between healthy ones.
func (s *Installation) KeepsClientsInPlace() bool {
	return s.regionAnswer() == "yes" && s.Method != "Priority"
}

// TTL returns the profile's TTL in seconds.
func (s *Installation) TTL() int {
	if s.Local {
		return 5
	}
	return configs.DefaultTTL(s.Gateways)
}

// Endpoints returns the locations that are endpoints of the profile. A gateway without backends of its
// own cannot be the single active one, because it would not be allowed to use those of the standbys.
func (s *Installation) Endpoints() []*site {
	return slices.DeleteFunc(s.Serving(), func(at *site) bool { return s.SingleActive() && len(at.Servers) == 0 })
}

// VotingLocations returns the number of locations that have a node.
func (s *Installation) VotingLocations() int {
	seen := map[string]bool{}
	for _, m := range s.Machines {
		seen[m.Site] = true
	}
	return len(seen)
}

// NameServers returns all machines except the witness.
func (s *Installation) NameServers() []machine {
	return slices.DeleteFunc(slices.Clone(s.Machines), func(m machine) bool { return m.Witness })
}

// HasWitness reports whether one of the machines is a witness.
func (s *Installation) HasWitness() bool { return len(s.NameServers()) < len(s.Machines) }

// addWitness adds the machine at LOCATION=ADDRESS as a witness. All other machines must be known.
func (s *Installation) addWitness(pair string) error {
	location, address, err := splitPair(pair)
	if err != nil {
		return err
	}
	id := node.LocationID(location)
	isTaken := func(at *site) bool { return at.ID == id || node.NamesLocation(location, at.Name, at.ID) }
	switch {
	case s.Kubernetes:
		return errors.New("cannot be used with --kubernetes; instead, add a location that has only a --node and a --cluster-address")
	case id == "":
		return fmt.Errorf("location name %q must contain letters or digits", location)
	case slices.ContainsFunc(s.Sites, isTaken):
		return fmt.Errorf("a witness needs a location of its own, but %q is already in use", location)
	case s.VotingLocations() < 2:
		return errors.New("a witness breaks a tie between locations, so at least two of them need a --node")
	}
	m, err := s.newMachine(location, address)
	if err != nil {
		return err
	}
	m.Name, m.Witness = id+"-witness", true
	s.Machines = append(s.Machines, m)
	return nil
}
