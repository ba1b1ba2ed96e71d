package bgp

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
)

const (
	// speakerTimeout is how long the last report of the BGP speaker is trusted.
	speakerTimeout = 5 * time.Second
	// followTimeout is how long a route may go without such a report before that is a problem.
	followTimeout = 30 * time.Second
	// sessionTimeout is how long a session may take to be established before that is a problem.
	sessionTimeout = 10 * time.Second
)

// speakerState is what the BGP speaker last said about a route.
type speakerState struct {
	enabled bool
	at      time.Time // the start of the node, until there is a report
	lost    time.Time // since when it has had no established session, or zero
}

func (s speakerState) sessionDown() bool {
	return !s.lost.IsZero() && time.Since(s.at) < speakerTimeout
}

// NoteSpeaker implements admin.BGPSource.
func (r *Routes) NoteSpeaker(speaker api.BGPSpeaker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, last := range r.speaker {
		if state, listed := speaker.Routes[name]; listed {
			next := speakerState{enabled: state, at: time.Now()}
			if slices.Contains(speaker.SessionDown, name) {
				next.lost = cmp.Or(last.lost, next.at)
			}
			r.speaker[name] = next
		}
	}
}

func (r *Routes) speakerState(route nodefile.BGPRoute) speakerState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.speaker[route.Name]
}

func (r *Routes) enabled(route nodefile.BGPRoute) bool {
	s := r.speakerState(route)
	return s.enabled && time.Since(s.at) < speakerTimeout
}

// Announced lists the addresses whose routes are enabled and have a session, for the node's report.
// Other nodes rely on a route only if it is listed, so they ignore the backup routes of a node whose
// speaker sends no reports.
func (r *Routes) Announced() (addresses []netip.Addr) {
	for _, route := range r.o.Routes {
		if r.enabled(route) && !r.speakerState(route).sessionDown() {
			addresses = append(addresses, route.Address)
		}
	}
	return addresses
}

// IsAssigned reports whether this machine has an address. The systemd unit does not allow listing the
// interfaces, and ip_nonlocal_bind allows binding any address. It therefore connects a UDP socket, which
// sends nothing: Linux routes only from local IPv4 addresses, and prefers an IPv6 source that equals the
// destination.
func IsAssigned(a netip.Addr) bool {
	const discardPort = 9
	var source *net.UDPAddr
	if a.Is4() {
		source = net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 0))
	}
	conn, err := net.DialUDP("udp", source, net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, discardPort)))
	if err != nil {
		// A lack of sockets says nothing about the address.
		scarce := []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EADDRINUSE, syscall.EAGAIN}
		return slices.ContainsFunc(scarce, func(e error) bool { return errors.Is(err, e) })
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap() == a
}

// checkAddresses finds the routes whose address is not assigned.
func (r *Routes) checkAddresses() {
	assigned := func(route nodefile.BGPRoute) bool { return r.o.IsAssigned(route.Address) }
	r.unassigned.Store(new(slices.DeleteFunc(slices.Clone(r.o.Routes), assigned)))
}

// speakerProblems reports the routes that cannot be announced from this machine.
func (r *Routes) speakerProblems(now time.Time) (out []api.Problem) {
	add := problems.Collect(&out)
	var unfollowed, down []string
	for _, route := range r.o.Routes {
		if s := r.speakerState(route); now.Sub(s.at) > followTimeout {
			unfollowed = append(unfollowed, route.Name)
		} else if s.sessionDown() && now.Sub(s.lost) > sessionTimeout {
			down = append(down, route.Name)
		}
	}
	if len(down) > 0 {
		add(catalogue.BGPSessionDown, "node/"+r.o.Node,
			"node %s cannot announce the routes %v, because its BGP session is down", r.o.Node, down)
	}
	if len(unfollowed) > 0 {
		add(catalogue.BGPNotFollowed, "node/"+r.o.Node, "nothing announces or withdraws the BGP routes %v of node %s; "+
			"check that BIRD and meridian-bgp.service are running, and that bird.conf has these protocols", unfollowed, r.o.Node)
	}
	for _, route := range *r.unassigned.Load() {
		add(catalogue.BGPAddressMissing, "address/"+route.Address.String(),
			"node %s does not announce the route %s, because the address %s is not assigned to its machine",
			r.o.Node, route.Name, route.Address)
	}
	return out
}
