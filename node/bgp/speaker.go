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

// IsAssigned reports whether this machine has an address. It binds a socket, because the systemd unit
// does not allow listing the interfaces.
func IsAssigned(a netip.Addr) bool {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 0)))
	if err == nil {
		_ = conn.Close()
	}
	return !errors.Is(err, syscall.EADDRNOTAVAIL)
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
		add("warning", "bgp_not_followed", "node/"+r.o.Node, "nothing announces or withdraws the BGP routes %v of node %s; "+
			"check that BIRD and meridian-bgp.service are running, and that bird.conf has these protocols", unfollowed, r.o.Node)
	}
	for _, route := range *r.unassigned.Load() {
		add("critical", "bgp_address_missing", "address/"+route.Address.String(),
			"node %s does not announce the route %s, because the address %s is not assigned to its machine",
			r.o.Node, route.Name, route.Address)
	}
	return out
}
