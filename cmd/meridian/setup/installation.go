package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"meridian/cmd/meridian/localplan"
	"meridian/configs"
	"meridian/node"
)

// Installation describes the nodes and servers that `meridian init` configures. The templates
// read its exported fields and methods.
type Installation struct {
	Name, Zone string
	Hostnames  []string
	Machines   []machine // the first is the primary, and a witness is the last
	Sites      []*site
	Gateways   bool // whether the user's servers are backends of gateways, rather than in DNS answers
	Local      bool // whether all nodes run on this machine
	Kubernetes bool // whether to write Helm values instead of node files
	Image      containerImage
	Method     string
	Protocol   string // of the user's servers
	Port       int    // of the user's servers
	ProbePath  string
	References []string
	PlanSource string
	tlsSetup

	Source *localplan.ImportTarget // the document of --from; may be nil

	PrivatePeering bool   // whether nodes reach each other at their private addresses
	TiedToRegion   string // yes, no, or empty if the user has not said
	wantsWitness   bool   // set before the prompts, which precede addWitness

	Dir        string   // where the files are written
	Delegation []string // records for the parent zone
	warnings   []string
}

// site is a location.
type site struct {
	Name, ID    string
	Coordinates []float64 // latitude and longitude; nil for cloud regions
	Servers     []string  // the user's servers, as addresses or host names; backends may be URLs
	Nodes       int

	ClusterAddress string // host:port of the cluster load balancer on Kubernetes
}

// ports are the ports that nodes listen on.
type ports struct{ DNS, HTTP, HTTPS, Admin, Gossip, Peer int }

// Ports returns the standard ports, or unprivileged ones for a local trial.
func (s *Installation) Ports() ports {
	p := ports{DNS: 53, HTTP: 80, HTTPS: 443, Admin: 8053, Gossip: 7946, Peer: 7947}
	if s.Local {
		p.DNS, p.HTTP, p.HTTPS = 5300, 8080, 8443
	}
	return p
}

func methods() []string   { return []string{"Performance", "Priority", "Weighted"} }
func protocols() []string { return []string{"HTTP", "HTTPS", "TCP"} }

// splitPair parses LOCATION=VALUE.
func splitPair(text string) (location, value string, err error) {
	location, value, found := strings.Cut(text, "=")
	location, value = strings.TrimSpace(location), strings.TrimSpace(value)
	if !found || location == "" || value == "" {
		return "", "", errors.New(`must have the form LOCATION=VALUE, such as "West Europe=198.51.100.7"`)
	}
	return location, value, nil
}

// site returns the location with a name, and adds it if it is new.
func (s *Installation) site(name string) (*site, error) {
	id := node.LocationID(name)
	if s.isImported(name) {
		r := s.Source.Regions[s.Source.Location(name)]
		name, id = r.Display, string(r.Name)
	}
	if id == "" {
		return nil, fmt.Errorf("location name %q must contain letters or digits, such as \"West Europe\"", name)
	}
	for _, known := range s.Sites {
		if node.NamesLocation(name, known.Name, known.ID) {
			return known, nil
		}
		if known.ID == id {
			return nil, fmt.Errorf("locations %q and %q would both get the id %s, which is made from their letters a to z and digits; rename one of them", name, known.Name, id)
		}
	}
	s.Sites = append(s.Sites, &site{Name: name, ID: id})
	return s.Sites[len(s.Sites)-1], nil
}

// addTo calls add for the location with a name.
func (s *Installation) addTo(location string, add func(at *site, value string) error, value string) error {
	at, err := s.site(location)
	if err != nil {
		return err
	}
	return add(at, value)
}

func (s *Installation) addCoordinates(at *site, text string) error {
	first, second, _ := strings.Cut(text, ",")
	latitude, err1 := strconv.ParseFloat(strings.TrimSpace(first), 64)
	longitude, err2 := strconv.ParseFloat(strings.TrimSpace(second), 64)
	if err1 != nil || err2 != nil || !(latitude >= -90 && latitude <= 90 && longitude >= -180 && longitude <= 180) {
		return fmt.Errorf("coordinates %q must be a latitude and a longitude in degrees, such as 50.1,8.7", text)
	}
	at.Coordinates = []float64{latitude, longitude}
	return nil
}

// Serves reports whether clients are sent to a location. The others only run name
// servers.
func (s *Installation) Serves(at *site) bool {
	return s.Gateways && (!s.Kubernetes || s.Source != nil) || len(at.Servers) > 0
}

// needsCoordinates reports whether the user still has to say where a location is.
func (s *Installation) needsCoordinates(at *site) bool {
	return s.Serves(at) && at.Coordinates == nil && !node.IsCloudRegion(at.Name) && !s.isImported(at.Name)
}

// addServer adds a target, or a backend if the setup has gateways.
func (s *Installation) addServer(at *site, text string) error {
	switch {
	case isHost(text):
	case !s.Gateways:
		return fmt.Errorf("%q must be an IP address or a host name, without a scheme, port or path; the port is set separately", text)
	case parseBackendURL(text) == nil:
		return fmt.Errorf("%q must be an http or https URL, such as http://10.0.0.5:8080", text)
	}
	if !slices.Contains(at.Servers, text) {
		at.Servers = append(at.Servers, text)
	}
	return nil
}

func isAddr(text string) bool {
	_, err := netip.ParseAddr(text)
	return err == nil
}

// isHost reports whether text is an IP address or could be a host name.
func isHost(text string) bool {
	return isAddr(text) || !strings.ContainsAny(text, "/: \t\"") && strings.Trim(text, ".0123456789") != ""
}

// missingBasics lists the flags that every setup requires and that are not set.
func (s *Installation) missingBasics() (flags []string) {
	if s.Zone == "" {
		flags = append(flags, "--zone")
	}
	if len(s.Machines) == 0 {
		flags = append(flags, "--node")
	}
	if len(s.servers()) == 0 && s.Source == nil {
		flags = append(flags, "--target or --backend")
	}
	return flags
}

// missing lists all required flags that are not set.
func (s *Installation) missing() string {
	flags := s.missingBasics()
	for _, at := range s.Sites {
		if !s.needsCoordinates(at) {
			continue
		}
		var others []string
		for _, other := range s.Sites {
			if other != at {
				others = append(others, other.Name)
			}
		}
		flags = append(flags, fmt.Sprintf("--coordinates for %q, which is not a known cloud region%s", at.Name, configs.Meant(at.Name, others)))
	}
	return strings.Join(slices.Concat(flags, s.missingKubernetes(), s.missingTLS()), ", ")
}

func (s *Installation) servers() (all []string) {
	for _, at := range s.Sites {
		all = append(all, at.Servers...)
	}
	return all
}

// choose parses one of several allowed values, ignoring case.
func choose(into *string, text string, allowed []string) error {
	i := slices.IndexFunc(allowed, func(a string) bool { return strings.EqualFold(a, text) })
	if i < 0 {
		return fmt.Errorf("%q must be one of %s", text, strings.Join(allowed, ", "))
	}
	*into = allowed[i]
	return nil
}

// setPort parses the port of the user's servers. An empty text selects the default
// PortFlag of the protocol.
func (s *Installation) setPort(text string) error {
	text = cmp.Or(text, defaultPort(s.Protocol))
	if text == "" {
		return fmt.Errorf("a port is required, because %s has no default port", s.Protocol)
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > 65535 {
		return fmt.Errorf("port %q must be between 1 and 65535", text)
	}
	s.Port = n
	return nil
}

func defaultPort(protocol string) string {
	return map[string]string{"HTTP": "80", "HTTPS": "443"}[strings.ToUpper(protocol)]
}

// finish derives the remaining values, and rejects settings that conflict.
func (s *Installation) finish() error {
	s.Zone = strings.TrimSuffix(s.Zone, ".")
	for i, name := range s.Hostnames {
		s.Hostnames[i] = strings.TrimSuffix(name, ".")
	}
	if err := s.checkNames(); err != nil {
		return err
	}
	if !s.Clustered() && s.PlanSource == "api" {
		return errors.New("--plan-source api needs at least two nodes, because a single node always reads service.yaml; add a --node or use --plan-source file")
	}
	for i, m := range s.Machines {
		switch {
		case s.Kubernetes:
			s.Machines[i].File = "values-" + s.SiteOf(m).ID + ".yaml"
		case s.Clustered():
			s.Machines[i].File = m.Name + ".yaml"
		default:
			s.Machines[i].File = "node.yaml"
		}
	}
	if s.Gateways {
		if err := s.checkBackends(); err != nil {
			return err
		}
	}
	return errors.Join(s.planClusterNetwork(), s.checkSocketPaths(), s.checkKubernetes(), s.checkTLS())
}

// checkNames rejects characters that no DNS name has, before the names are written to
// certificates and comments. The other rules are checked in the generated files.
func (s *Installation) checkNames() error {
	invalid := func(r rune) bool { return r <= ' ' || r > '~' }
	for _, name := range append([]string{s.Zone, s.Name}, s.Hostnames...) {
		if strings.ContainsFunc(name, invalid) {
			return fmt.Errorf("DNS name %q: must be ASCII without spaces; write an international name in its xn-- form", name)
		}
	}
	return nil
}

// Domain returns the name that clients look up.
func (s *Installation) Domain() string { return s.Name + "." + s.Zone }

// Clustered reports whether there are several nodes.
func (s *Installation) Clustered() bool { return len(s.Machines) > 1 || s.Kubernetes }

// Serving returns the locations that clients are sent to.
func (s *Installation) Serving() []*site {
	return slices.DeleteFunc(slices.Clone(s.Sites), func(at *site) bool { return !s.Serves(at) })
}

// HasHosts reports whether any target is a host name.
func (s *Installation) HasHosts() bool {
	return slices.ContainsFunc(s.servers(), func(t string) bool { return !isAddr(targetAddresses(t)[0]) })
}

// IPv6Only reports whether DNS answers for the service contain only IPv6 addresses.
func (s *Installation) IPv6Only() bool {
	if s.Gateways {
		hasIPv4 := func(m machine) bool { return slices.ContainsFunc(m.PublicAddrs(), netip.Addr.Is4) }
		return !slices.ContainsFunc(s.NameServers(), hasIPv4)
	}
	hasIPv4 := func(t string) bool { return !strings.Contains(t, ":") || isDualStack(t) }
	return s.Source == nil && !slices.ContainsFunc(s.servers(), hasIPv4)
}

// MethodDescription explains the routing method in a sentence.
func (s *Installation) MethodDescription() string {
	return map[string]string{
		"Performance": "Each client is sent to the healthy location with the lowest latency.",
		"Priority":    "All clients are sent to the first healthy location.",
		"Weighted":    "Clients are spread evenly over the healthy locations.",
	}[s.Method]
}
