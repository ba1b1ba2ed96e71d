package bgp

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/support/problems"
)

const (
	// speakerTimeout is how long the last report of the BGP speaker is trusted.
	speakerTimeout = 5 * time.Second
	// followTimeout is how long a route may go without such a report before that is a problem.
	followTimeout = 30 * time.Second
)

// speakerState is what the BGP speaker last said about a route.
type speakerState struct {
	enabled bool
	at      time.Time // the start of the node, until there is a report
}

// NoteSpeaker implements admin.BGPSource.
func (r *Routes) NoteSpeaker(enabled map[string]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name := range r.speaker {
		if state, listed := enabled[name]; listed {
			r.speaker[name] = speakerState{state, time.Now()}
		}
	}
}

func (r *Routes) speakerState(route configs.BGPRoute) speakerState {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.speaker[route.Name]
}

func (r *Routes) enabled(route configs.BGPRoute) bool {
	s := r.speakerState(route)
	return s.enabled && time.Since(s.at) < speakerTimeout
}

// Announced lists the addresses whose routes are enabled in the BGP speaker, for the node's report.
func (r *Routes) Announced() (addresses []netip.Addr) {
	for _, route := range r.o.Routes {
		if r.enabled(route) {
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
	assigned := func(route configs.BGPRoute) bool { return r.o.IsAssigned(route.Address) }
	r.unassigned.Store(new(slices.DeleteFunc(slices.Clone(r.o.Routes), assigned)))
}

// speakerProblems reports the routes that cannot be announced from this machine.
func (r *Routes) speakerProblems(now time.Time) (out []api.Problem) {
	add := problems.Collect(&out)
	var unfollowed []string
	for _, route := range r.o.Routes {
		if now.Sub(r.speakerState(route).at) > followTimeout {
			unfollowed = append(unfollowed, route.Name)
		}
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
