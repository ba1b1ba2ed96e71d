package setup

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// backendServer is one of the user's servers in a setup with gateways.
type backendServer struct {
	Name, Region string
	URL          *url.URL
	Namespace    string // set if the backend is a Kubernetes Service
}

// parseBackendURL returns nil unless text is an http or https URL.
func parseBackendURL(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || !isHost(u.Hostname()) {
		return nil
	}
	return u
}

// backendURL returns the URL of a server. One that was given without a scheme uses the
// protocol and port of the setup.
func (s *Installation) backendURL(server string) *url.URL {
	if u := parseBackendURL(server); u != nil {
		return u
	}
	return &url.URL{Scheme: strings.ToLower(s.Protocol), Host: net.JoinHostPort(server, strconv.Itoa(s.Port))}
}

// inEveryLocation reports whether all locations with gateways have the backend u.
func (s *Installation) inEveryLocation(u *url.URL) bool {
	matches := func(server string) bool { return s.backendURL(server).String() == u.String() }
	return !slices.ContainsFunc(s.Sites, func(at *site) bool { return s.Serves(at) && !slices.ContainsFunc(at.Servers, matches) })
}

// Backends returns the user's servers as backends.
func (s *Installation) Backends() (all []backendServer) {
	if s.Source != nil {
		return importedBackends(s.Source)
	}
	for _, at := range s.Sites {
		for i, server := range at.Servers {
			u := s.backendURL(server)
			b := backendServer{Name: fmt.Sprintf("%s-backend%d", at.ID, i+1), Region: at.Name, URL: u, Namespace: s.serviceNamespace(u.Hostname())}
			same := slices.IndexFunc(all, func(other backendServer) bool { return other.URL.String() == u.String() })
			if b.Namespace != "" && same >= 0 && s.inEveryLocation(u) { // each gateway finds the Service in its own cluster
				all[same].Name, all[same].Region = fmt.Sprintf("service%d", same+1), ""
				continue
			}
			all = append(all, b)
		}
	}
	return all
}

// HasRegionalBackends reports whether any backend belongs to one location.
func (s *Installation) HasRegionalBackends() bool {
	return slices.ContainsFunc(s.Backends(), func(b backendServer) bool { return b.Region != "" })
}

// HasSeveralServersInALocation reports whether a gateway has more than one nearest backend.
func (s *Installation) HasSeveralServersInALocation() bool {
	return slices.ContainsFunc(s.Sites, func(at *site) bool { return len(at.Servers) > 1 })
}

// addrs returns the addresses of a backend that are known without a DNS lookup.
func (b backendServer) addrs() []netip.Addr {
	if strings.EqualFold(b.URL.Hostname(), "localhost") {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
	}
	if a, err := netip.ParseAddr(b.URL.Hostname()); err == nil {
		return []netip.Addr{a.Unmap()}
	}
	return nil
}

func (s *Installation) hasOnlyURLs() bool {
	isPlain := func(server string) bool { return parseBackendURL(server) == nil }
	return len(s.servers()) > 0 && !slices.ContainsFunc(s.servers(), isPlain)
}

// checkUnusedFlags rejects --port and --protocol if every backend is a URL, because
// they would have no effect. The exception is TCP, which selects the protocol of the probes.
func (s *Installation) checkUnusedFlags(hasFlag func(string) bool) error {
	if s.hasOnlyURLs() && (hasFlag("port") || hasFlag("protocol") && s.Protocol != "TCP") {
		return errors.New("--port and --protocol apply only to backends that are not URLs, except for --protocol TCP; " +
			"put the scheme and port in each --backend URL instead")
	}
	if s.hasOnlyURLs() && s.Protocol == "TCP" && hasFlag("path") {
		return errors.New("--path cannot be used with --protocol TCP, whose health checks only connect")
	}
	return nil
}

// checkBackends rejects backends that the gateways could not serve.
func (s *Installation) checkBackends() error {
	if s.Protocol == "TCP" && !s.hasOnlyURLs() {
		return errors.New("init configures gateways for HTTP and HTTPS servers only; pass their URLs to check them with TCP, " +
			"and for other servers, use a DNS-only setup or add listeners to service.yaml afterwards")
	}
	if i := slices.IndexFunc(s.servers(), isDualStack); i >= 0 {
		return fmt.Errorf("backend %q must be one address or a host name", s.servers()[i])
	}
	for _, at := range s.Sites {
		if at.Nodes == 0 {
			return fmt.Errorf("location %q has no node to run its gateway; add a --node there, or move its backends to a location that has one", at.Name)
		}
	}
	p := s.Ports()
	nodePorts := []string{strconv.Itoa(p.HTTP), strconv.Itoa(p.Admin), strconv.Itoa(p.Gossip), strconv.Itoa(p.Peer)}
	if s.GatewayTLS() {
		nodePorts = append(nodePorts, strconv.Itoa(p.HTTPS))
	}
	for _, b := range s.Backends() {
		if s.Kubernetes && (!strings.ContainsAny(b.URL.Hostname(), ".:") || slices.ContainsFunc(b.addrs(), netip.Addr.IsLoopback)) {
			return fmt.Errorf("backend %s cannot be reached from a gateway pod; name a Service as http://NAME.NAMESPACE.svc:PORT", b.URL.Redacted())
		}
		port := cmp.Or(b.URL.Port(), defaultPort(b.URL.Scheme))
		for _, m := range s.Machines {
			if slices.ContainsFunc(b.addrs(), m.has) && slices.Contains(nodePorts, port) {
				return fmt.Errorf("backend %s uses port %s on node %s, which Meridian needs; move the backend to another port", b.URL.Redacted(), port, m.Name)
			}
		}
	}
	return nil
}

// backendsOn returns the backend addresses that are on a node's own machine.
// Gateways refuse to connect to those unless the node file allows them.
func (s *Installation) backendsOn(m machine) (out []netip.Addr) {
	for _, b := range s.Backends() {
		for _, a := range b.addrs() {
			if (a.IsLoopback() || m.has(a)) && !slices.Contains(out, a) {
				out = append(out, a)
			}
		}
	}
	return out
}
