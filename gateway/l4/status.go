package l4

import (
	"maps"
	"net/netip"
	"time"

	"meridian/gateway/accesslog"
)

// ListenerStatus holds the state and the cumulative counters of a listener in the
// active plan.
type ListenerStatus struct {
	Name      string
	Protocol  Protocol
	Addresses []AddressStatus
	Counts
}

// AddressStatus is the state of one address of a listener.
type AddressStatus struct {
	Address netip.AddrPort // the bound address, or the configured one if it is not bound
	Since   time.Time      // when it was bound, or when Err first occurred
	Err     error          // why it is not bound; nil if it is
}

// Counts holds the counters of a listener.
type Counts struct {
	Open     int // open connections or sessions
	Outcomes map[Outcome]uint64
	Reasons  map[Reason]uint64 // refused or aborted connections, by reason
	Received int64             // bytes from clients
	Sent     int64             // bytes to clients
}

// Status returns the state of all listeners, in the order of the plan.
func (p *Proxy) Status() []ListenerStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []ListenerStatus
	for _, f := range p.ordered {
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
	for _, a := range p.flowTables {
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

// status returns the state of the frontend's address. The caller holds Proxy.mu.
func (f *frontend) status() AddressStatus {
	out := AddressStatus{Address: f.address, Since: f.since, Err: f.err}
	if f.bound != nil {
		out.Address = netip.AddrPortFrom(f.address.Addr(), addrOf(f.bound.Addr()).Port())
	}
	return out
}

// counts returns a snapshot of the table's counters.
func (t *flowTable) counts() Counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Counts{
		Open: len(t.open), Outcomes: maps.Clone(t.outcomes), Reasons: maps.Clone(t.reasons), Received: t.received, Sent: t.sent,
	}
}

// LogFields describes the connection in the access log. It uses the same keys as request lines where
// they have the same meaning. relayedTo is the location of c.Node.
func (c *Connection) LogFields(w *accesslog.Line, location, relayedTo string) {
	w.Text("location", location)
	w.Text("outcome", string(c.Outcome))
	w.Text("client", c.Client.Addr().String())
	w.Text("protocol", string(c.Protocol))
	w.Text("listener", c.Listener)
	w.Text("server_name", c.ServerName)
	w.Text("backend", c.Backend)
	if c.Address.IsValid() {
		w.Text("address", c.Address.String())
	}
	w.Text("reason", string(c.Reason))
	w.Text("relayed_to", relayedTo)
	w.Text("relay_reason", c.RelayReason)
	w.Number("bytes_in", c.Received)
	w.Number("bytes_out", c.Sent)
	w.Millis("total_ms", c.Duration)
	w.Flag("late", c.Outcome == OutcomeRelayed)
}
