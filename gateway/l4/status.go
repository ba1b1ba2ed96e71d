package l4

import (
	"maps"
	"net/netip"
	"time"
)

// ListenerStatus is the state of a listener of the plan, with its counters since
// the proxy was made.
type ListenerStatus struct {
	Name      string
	Protocol  Protocol
	Addresses []AddressStatus
	Counts
}

// AddressStatus is an address of a listener.
type AddressStatus struct {
	Address netip.AddrPort // that is bound, or that should be
	Since   time.Time      // when it was bound, or when Err was first seen
	Err     error          // why it is not bound; nil: it is
}

// Counts are the counters of a listener.
type Counts struct {
	Open     int // connections or sessions now
	Outcomes map[Outcome]uint64
	Reasons  map[Reason]uint64 // of those that were refused or cut off
	Received int64             // octets from clients
	Sent     int64             // octets to clients
}

// Status returns the state of all listeners, in the order of the plan.
func (p *Proxy) Status() []ListenerStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []ListenerStatus
	for _, f := range p.order {
		l := f.listener.Load()
		if len(out) == 0 || out[len(out)-1].Name != l.Name {
			out = append(out, ListenerStatus{Name: l.Name, Protocol: l.Protocol, Counts: l.counts()})
		}
		last := &out[len(out)-1]
		last.Addresses = append(last.Addresses, f.status())
	}
	return out
}

// Open returns the number of open TCP connections and UDP sessions, including
// those of listeners that have been removed from the plan.
func (p *Proxy) Open() (connections, sessions int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.accounts {
		a.mu.Lock()
		for f := range a.open {
			if f.listener.Protocol == UDP {
				sessions++
			} else {
				connections++
			}
		}
		a.mu.Unlock()
	}
	return connections, sessions
}

// status returns the state of an address. The caller holds the mutex of the
// Proxy.
func (f *front) status() AddressStatus {
	out := AddressStatus{Address: f.address, Since: f.since, Err: f.err}
	if f.bound != nil {
		out.Address = netip.AddrPortFrom(f.address.Addr(), addrOf(f.bound.Addr()).Port())
	}
	return out
}

// counts returns the counters of an account.
func (a *account) counts() Counts {
	a.mu.Lock()
	defer a.mu.Unlock()
	return Counts{
		Open: len(a.open), Outcomes: maps.Clone(a.outcomes), Reasons: maps.Clone(a.reasons), Received: a.received, Sent: a.sent,
	}
}
