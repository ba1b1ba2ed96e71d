package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// familySeparator joins the IPv4 and the IPv6 address of one machine. A comma would not do,
// because it separates machines in the replies to init's questions.
const familySeparator = "+"

// nodeAddress is the address of a machine in one address family.
type nodeAddress struct {
	Public, Private netip.Addr // the address that clients connect to, and the one that the node binds
}

func (a nodeAddress) translated() bool { return a.Public != a.Private }

// machine is a machine that runs a node. On Kubernetes it stands for a release, and has
// the name of its first core node and the address of its DNS load balancer.
type machine struct {
	Name, Site  string
	Addresses   []nodeAddress // at most one of each family
	nodeAddress               // the one of Addresses that other nodes and operators use
	File        string        // its node file or values file
	Witness     bool          // it only votes, and its location is not one of the sites
}

// Host returns the public address in the form that scp and URLs use.
func (m machine) Host() string {
	if m.Public.Is6() {
		return "[" + m.Public.String() + "]"
	}
	return m.Public.String()
}

// PublicAddrs returns the addresses that DNS answers contain.
func (m machine) PublicAddrs() (out []netip.Addr) {
	for _, a := range m.Addresses {
		out = append(out, a.Public)
	}
	return out
}

// BehindNAT reports whether the machine has a public address that it cannot bind.
func (m machine) BehindNAT() bool { return slices.ContainsFunc(m.Addresses, nodeAddress.translated) }

func (m machine) has(addr netip.Addr) bool {
	return slices.ContainsFunc(m.Addresses, func(a nodeAddress) bool { return addr == a.Public || addr == a.Private })
}

// parseNodeAddresses parses IP or PUBLIC_IP/PRIVATE_IP, for one or both address families.
func parseNodeAddresses(text string) (out []nodeAddress, err error) {
	for part := range strings.SplitSeq(text, familySeparator) {
		var a nodeAddress
		public, private, _ := strings.Cut(part, "/")
		if a.Public, err = hostAddr(public); err != nil {
			return nil, err
		}
		if a.Private, err = hostAddr(cmp.Or(private, public)); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(out, func(other nodeAddress) bool { return other.Public.Is4() == a.Public.Is4() }) {
			return nil, fmt.Errorf("%q must join one IPv4 and one IPv6 address, such as 198.51.100.7+2001:db8::7", text)
		}
		out = append(out, a)
	}
	return out, nil
}

// hostAddr parses the IP address of one machine.
func hostAddr(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(strings.TrimSpace(text))
	if err != nil || a.IsUnspecified() || a.IsMulticast() || a.Zone() != "" {
		return netip.Addr{}, fmt.Errorf("%q is not the IP address of a machine, such as 198.51.100.7", text)
	}
	return a.Unmap(), nil
}

// newMachine parses and checks the addresses of a further machine.
func (s *Installation) newMachine(location, text string) (m machine, err error) {
	if m.Addresses, err = parseNodeAddresses(text); err != nil {
		return m, err
	}
	m.Site, m.nodeAddress = location, m.Addresses[0]
	for _, a := range m.Addresses {
		if s.Local && (!a.Public.IsLoopback() || a.translated()) {
			return m, fmt.Errorf("with --local, each node needs one loopback address, such as 127.0.0.11, not %s", text)
		}
		if slices.ContainsFunc(s.Machines, func(other machine) bool { return slices.Contains(other.PublicAddrs(), a.Public) }) {
			return m, fmt.Errorf("another node already has the address %s", a.Public)
		}
	}
	return m, nil
}

func (s *Installation) addMachine(at *site, text string) error {
	m, err := s.newMachine(at.Name, text)
	if err != nil {
		return err
	}
	switch {
	case s.Kubernetes && at.Nodes > 0:
		return fmt.Errorf("location %q already has the address of its DNS load balancer", at.Name)
	case s.Kubernetes && len(m.Addresses) > 1:
		return errors.New("with --kubernetes, give one address; for dual stack, set dns.service.ipFamilies in the values files")
	}
	at.Nodes++
	m.Name = fmt.Sprintf("%s-%d", at.ID, at.Nodes)
	if s.Kubernetes {
		m.Name = at.ID + "-meridian-core-0"
	}
	s.Machines = append(s.Machines, m)
	return nil
}

// addOwnServer is like addServer, but also accepts a target with both address families.
func (s *Installation) addOwnServer(at *site, text string) error {
	if s.Gateways || !isDualStack(text) {
		return s.addServer(at, text)
	}
	addrs, err := parseNodeAddresses(text)
	if err != nil {
		return err
	}
	if strings.Contains(text, "/") {
		return fmt.Errorf("%q must contain only the addresses that clients connect to", text)
	}
	text = addrs[0].Public.String() + familySeparator + addrs[1].Public.String()
	if !slices.Contains(at.Servers, text) {
		at.Servers = append(at.Servers, text)
	}
	return nil
}

// isDualStack reports whether a server is given as several addresses.
func isDualStack(server string) bool {
	return strings.Contains(server, familySeparator) && parseBackendURL(server) == nil
}

// targetAddresses returns the addresses or the host name of a target.
func targetAddresses(server string) []string { return strings.Split(server, familySeparator) }

// useClusterAddresses makes every node talk to the others at its first address that meets a
// condition. If a node has no such address, it changes nothing and returns false.
func (s *Installation) useClusterAddresses(suitable func(nodeAddress) bool) bool {
	if slices.ContainsFunc(s.Machines, func(m machine) bool { return !slices.ContainsFunc(m.Addresses, suitable) }) {
		return false
	}
	for i, m := range s.Machines {
		s.Machines[i].nodeAddress = m.Addresses[slices.IndexFunc(m.Addresses, suitable)]
	}
	return true
}

// chooseClusterFamily selects an address family that all nodes have, because a node gossips
// From one address. It prefers the order of the first node, and returns false if there is none.
func (s *Installation) chooseClusterFamily() bool {
	return slices.ContainsFunc(s.Machines[0].Addresses, func(first nodeAddress) bool {
		return s.useClusterAddresses(func(a nodeAddress) bool {
			return a.Private.Is4() == first.Private.Is4() && (a.translated() || !s.PrivatePeering)
		})
	})
}

// ClusterAddr returns the address at which other nodes reach a node.
func (s *Installation) ClusterAddr(m machine) netip.Addr {
	if s.PrivatePeering {
		return m.Private
	}
	return m.Public
}

// planClusterNetwork decides at which addresses the nodes reach each other.
func (s *Installation) planClusterNetwork() error {
	shared := s.chooseClusterFamily()
	switch {
	case !s.PrivatePeering && !shared && !s.Kubernetes:
		s.warnings = append(s.warnings, "the nodes have no address family in common, so they may not reach each other; "+
			"give a node both addresses as IPV4+IPV6")
		return nil
	case !s.PrivatePeering:
		return nil
	case s.Kubernetes:
		return errors.New("--private-peering cannot be used with --kubernetes; pass private addresses to --cluster-address instead")
	case !s.Clustered():
		return errors.New("--private-peering needs at least two nodes")
	case !shared:
		return errors.New("--private-peering needs a private address of the same family for every node; " +
			"write each --node as LOCATION=PUBLIC_IP/PRIVATE_IP")
	}
	for i, m := range s.Machines {
		if j := slices.IndexFunc(s.Machines[:i], func(other machine) bool { return other.Private == m.Private }); j >= 0 {
			return fmt.Errorf("--private-peering needs distinct private addresses, but %s and %s both have %s",
				s.Machines[j].Name, m.Name, m.Private)
		}
	}
	return nil
}
