package main

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"meridian/configs"
	"meridian/node"
)

// setup is the content of a first configuration.
type setup struct {
	Name, Zone string
	Machines   []machine // the first writes the plan
	Sites      []*site
	Method     string
	Protocol   string
	Port       int
	ProbePath  string
	References []string // of a single node
	PlanSource string

	Dir        string   // of the files written
	Delegation []string // records for the parent zone
}

// machine is a machine that runs a node.
type machine struct {
	Name, Site  string
	Public, Own netip.Addr // the address for clients, and the one it can bind
	File        string     // its node file
}

// Host returns the address in the form that ssh and scp take.
func (m machine) Host() string {
	if m.Public.Is6() {
		return "[" + m.Public.String() + "]"
	}
	return m.Public.String()
}

// site is a location.
type site struct {
	Name, ID    string
	Coordinates []float64 // latitude and longitude; none for cloud regions
	Targets     []string  // addresses or host names of the service
	machines    int
}

func methods() []string     { return []string{"Performance", "Priority", "Weighted"} }
func protocols() []string   { return []string{"HTTP", "HTTPS", "TCP"} }
func planSources() []string { return []string{"file", "api"} }

// splitPair reads LOCATION=VALUE.
func splitPair(text string) (location, value string, err error) {
	location, value, found := strings.Cut(text, "=")
	location, value = strings.TrimSpace(location), strings.TrimSpace(value)
	if !found || location == "" || value == "" {
		return "", "", errors.New(`want LOCATION=VALUE, such as "West Europe=198.51.100.7"`)
	}
	return location, value, nil
}

// site returns the location of a name, and adds it if it is new.
func (s *setup) site(name string) (*site, error) {
	id := node.LocationID(name)
	if id == "" {
		return nil, fmt.Errorf("location %q: want a name with letters or digits, such as \"West Europe\"", name)
	}
	for _, known := range s.Sites {
		if node.NamesLocation(name, known.Name, known.ID) {
			return known, nil
		}
		if known.ID == id {
			return nil, fmt.Errorf("location %q: it would have the id %s of %q: want names that differ in letters a to z or digits, or that have none", name, id, known.Name)
		}
	}
	s.Sites = append(s.Sites, &site{Name: name, ID: id})
	return s.Sites[len(s.Sites)-1], nil
}

func (s *setup) addCoordinates(location, text string) error {
	at, err := s.site(location)
	if err != nil {
		return err
	}
	latitude, longitude, _ := strings.Cut(text, ",")
	for _, c := range []struct {
		text string
		most float64
	}{{latitude, 90}, {longitude, 180}} {
		degrees, err := strconv.ParseFloat(strings.TrimSpace(c.text), 64)
		if err != nil || !(degrees >= -c.most && degrees <= c.most) {
			at.Coordinates = nil
			return fmt.Errorf("coordinates %q: want degrees north and east, such as 50.1,8.7", text)
		}
		at.Coordinates = append(at.Coordinates, degrees)
	}
	return nil
}

// placed reports whether the coordinates of a location are known.
func (at *site) placed() bool {
	return at.Coordinates != nil || node.IsCloudRegion(at.Name)
}

func (s *setup) addMachine(location, text string) error {
	at, err := s.site(location)
	if err != nil {
		return err
	}
	public, own, _ := strings.Cut(text, "/")
	m := machine{Site: at.Name}
	if m.Public, err = hostAddr(public); err != nil {
		return err
	}
	if m.Own = m.Public; own != "" {
		if m.Own, err = hostAddr(own); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(s.Machines, func(other machine) bool { return other.Public == m.Public }) {
		return fmt.Errorf("address %s: another node has it already", m.Public)
	}
	at.machines++
	m.Name = fmt.Sprintf("%s-%d", at.ID, at.machines)
	s.Machines = append(s.Machines, m)
	return nil
}

// hostAddr reads the address of one host.
func hostAddr(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(strings.TrimSpace(text))
	if err != nil || a.IsUnspecified() || a.IsMulticast() || a.Zone() != "" {
		return netip.Addr{}, fmt.Errorf("address %q: want the IP address of one machine, such as 198.51.100.7", text)
	}
	return a.Unmap(), nil
}

func (s *setup) addTarget(location, text string) error {
	at, err := s.site(location)
	if err != nil {
		return err
	}
	if !isAddr(text) && (strings.ContainsAny(text, "/: \t\"") || strings.Trim(text, ".0123456789") == "") {
		return fmt.Errorf("target %q: want an IP address or a host name, without scheme, port and path; the port is --port", text)
	}
	if !slices.Contains(at.Targets, text) {
		at.Targets = append(at.Targets, text)
	}
	return nil
}

func isAddr(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}

// missing lists the flags that are required and not set.
func (s *setup) missing() string {
	var out []string
	if s.Zone == "" {
		out = append(out, "--zone")
	}
	if len(s.Machines) == 0 {
		out = append(out, "--node")
	}
	if len(s.targets()) == 0 {
		out = append(out, "--target")
	}
	for _, at := range s.Sites {
		if len(at.Targets) > 0 && !at.placed() {
			others := slices.DeleteFunc(slices.Clone(s.Sites), func(other *site) bool { return other == at })
			names := make([]string, len(others))
			for i, other := range others {
				names[i] = other.Name
			}
			out = append(out, fmt.Sprintf("--coordinates of %q, which is no cloud region%s", at.Name, configs.Meant(at.Name, names)))
		}
	}
	return strings.Join(out, ", ")
}

func (s *setup) targets() (all []string) {
	for _, at := range s.Sites {
		all = append(all, at.Targets...)
	}
	return all
}

// choose parses one of several allowed values, in any case.
func choose(into *string, text string, allowed []string) error {
	i := slices.IndexFunc(allowed, func(a string) bool { return strings.EqualFold(a, text) })
	if i < 0 {
		return fmt.Errorf("%q: want %s", text, strings.Join(allowed, ", "))
	}
	*into = allowed[i]
	return nil
}

// setPort parses the port of the service; an empty text is the protocol's
// default.
func (s *setup) setPort(text string) error {
	n, err := strconv.Atoi(cmp.Or(text, usualPort(s.Protocol)))
	if err != nil || n < 1 || n > 65535 {
		return fmt.Errorf("port %q: want 1 .. 65535, where the service answers %s", text, s.Protocol)
	}
	s.Port = n
	return nil
}

func usualPort(protocol string) string {
	return map[string]string{"HTTP": "80", "HTTPS": "443"}[protocol]
}

// settle derives the remaining values, and refuses those that do not fit
// together.
func (s *setup) settle() error {
	s.Zone = strings.TrimSuffix(s.Zone, ".")
	if !s.Clustered() && s.PlanSource == "api" {
		return errors.New("--plan-source api with one node: want file, or one more --node; a node that is alone serves its service.yaml")
	}
	for i := range s.Machines {
		if s.Machines[i].File = "node.yaml"; s.Clustered() {
			s.Machines[i].File = s.Machines[i].Name + ".yaml"
		}
	}
	return nil
}

// Clustered reports whether there are several nodes.
func (s *setup) Clustered() bool { return len(s.Machines) > 1 }

// Serving returns the locations that have targets. The others only run name
// servers.
func (s *setup) Serving() []*site {
	return slices.DeleteFunc(slices.Clone(s.Sites), func(at *site) bool { return len(at.Targets) == 0 })
}

// HasHosts reports whether some target is a host name.
func (s *setup) HasHosts() bool {
	return slices.ContainsFunc(s.targets(), func(t string) bool { return !isAddr(t) })
}

// Meaning describes the routing method.
func (s *setup) Meaning() string {
	return map[string]string{
		"Performance": "the nearest that is up",
		"Priority":    "the first that is up",
		"Weighted":    "all that are up, in equal shares",
	}[s.Method]
}

// Probe returns the settings of probes, as keys of monitorConfig: for gateways,
// port and TLS are known.
func (s *setup) Probe() (string, error) {
	if s.Protocol == "TCP" {
		return "protocol: TCP", nil
	}
	path, err := plainOrQuoted(s.ProbePath)
	return "path: " + path, err
}
