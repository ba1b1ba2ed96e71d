package backend

import (
	"math"
	"strings"
	"sync/atomic"
	"time"
)

// Probe is what this gateway's own probes say of a backend.
type Probe struct {
	Failing bool
	At      time.Time     // of the last one
	Took    time.Duration // it, without the lookup of its name; 0: unknown
}

// probes is the state of a backend by its probes.
type probes struct {
	made    atomic.Bool // there is one
	failing atomic.Bool
	latency atomic.Int64 // moving average of Probe.Took in ns; 0: unknown
	at      time.Time    // of the last one; protected by the mutex of Backends
}

// add counts the time of a probe that was not counted before.
func (p *probes) add(one Probe) {
	if one.Took <= 0 || !one.At.After(p.at) {
		return
	}
	p.at = one.At
	took, before := one.Took.Nanoseconds(), p.latency.Load()
	if before > 0 {
		took = before + (took-before)/4
	}
	p.latency.Store(took)
}

// Probed sets the results of probes, by name of the backend. Backends that are
// missing are not probed. Pools pass over members whose probes fail, unless
// no other member admits: wrong probes alone never leave a pool empty.
func (b *Backends) Probed(results map[string]Probe) {
	lower := make(map[string]Probe, len(results))
	for name, one := range results {
		lower[strings.ToLower(name)] = one
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for name, p := range b.parts.probes {
		one, made := lower[name]
		p.made.Store(made)
		p.failing.Store(one.Failing)
		p.add(one)
	}
}

// slower returns the members of a group by latency that take longer than the
// fastest one that admits, and by more than is tolerated. Those in skip do not
// count.
func (g *group) slower(skip uint64, now time.Time) (members uint64) {
	if !g.byLatency {
		return 0
	}
	best := math.MaxInt64 - g.tolerated.Nanoseconds()
	for _, m := range g.members {
		if took := m.probes.latency.Load(); took > 0 && took < best && skip&m.bit == 0 && m.circuit.wait(now) == 0 {
			best = took
		}
	}
	for _, m := range g.members {
		if m.probes.latency.Load() > best+g.tolerated.Nanoseconds() {
			members |= m.bit
		}
	}
	return members
}
