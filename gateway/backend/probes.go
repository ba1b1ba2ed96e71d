package backend

import (
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Probe is the result of this gateway's own health probes of a backend.
type Probe struct {
	Failing   bool
	Suspected bool          // its latest probe has failed or is slow
	Added     bool          // it is new and has not passed a probe yet, so pools prefer their other members
	Pending   bool          // its check has changed and has not run yet, so a backend that was failing is still avoided
	Unreached bool          // it is in another location and has never passed a probe, so it may be private
	Private   bool          // it is Unreached, and no packet came back from the latest probe
	At        time.Time     // time of the latest probe
	Took      time.Duration // duration of the latest probe, excluding name resolution; 0 if unknown

	FailingAddresses []netip.Addr // addresses of the backend's host name whose probes fail
}

// probeState holds the health and latency of a backend according to its probes.
type probeState struct {
	probed  atomic.Bool // the backend has a probe result
	failing atomic.Bool
	passing atomic.Bool  // the latest probe has succeeded
	latency atomic.Int64 // moving average of Probe.Took in nanoseconds; 0 if unknown
	at      time.Time    // time of the latest probe; guarded by Backends.mu

	added     atomic.Bool
	suspected atomic.Bool
	unreached atomic.Bool
	private   atomic.Bool
	traffic   responsiveness
}

// addLatency adds a probe's duration to the moving average, unless that probe was
// already counted.
func (p *probeState) addLatency(result Probe) {
	if result.Took <= 0 || !result.At.After(p.at) {
		return
	}
	p.at = result.At
	took, before := result.Took.Nanoseconds(), p.latency.Load()
	if before > 0 {
		took = before + (took-before)/4
	}
	p.latency.Store(took)
}

// Failing reports whether a backend was failing in the last call of Probed.
func (b *Backends) Failing(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.shared.probes[strings.ToLower(name)]
	return p != nil && p.failing.Load()
}

// Probed replaces all probe results. The map is keyed by backend name, and backends
// that are not in it count as not probed. Pools skip members whose probes fail unless
// no other member is available, so a misconfigured probe cannot leave a pool without
// members.
func (b *Backends) Probed(results map[string]Probe) {
	lower := byLowerName(results)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.current.Load().endpoints {
		if !e.probes.failing.Load() {
			continue
		}
		if result, ok := lower[strings.ToLower(e.name)]; ok && !result.Failing && !result.Pending {
			e.circuit.unresponsive.Store(nil) // it has recovered, but may get no request that shows it
		}
	}
	for name, p := range b.shared.probes {
		result, ok := lower[name]
		p.probed.Store(ok)
		p.failing.Store(result.Failing || result.Pending && p.failing.Load())
		p.passing.Store(!result.At.IsZero())
		p.added.Store(result.Added)
		p.suspected.Store(result.Suspected)
		p.unreached.Store(result.Unreached)
		p.private.Store(result.Private)
		p.addLatency(result)
	}
	for _, e := range b.current.Load().endpoints {
		if list := e.origin.current.Load(); list != nil {
			list.markFailing(lower[strings.ToLower(e.name)].FailingAddresses)
		}
	}
	for _, o := range b.adhoc.byKey.Values() {
		if list := o.current.Load(); list != nil && o.variantOf != "" {
			list.markFailing(lower[o.variantOf].FailingAddresses)
		}
	}
}

// byLowerName returns results with its keys in lower case. It makes a copy only if necessary.
func byLowerName(results map[string]Probe) map[string]Probe {
	for key := range results {
		if key == strings.ToLower(key) {
			continue
		}
		lower := make(map[string]Probe, len(results))
		for name, result := range results {
			lower[strings.ToLower(name)] = result
		}
		return lower
	}
	return results
}

// markFailing records which addresses are to be avoided because their probes fail. If all
// of them fail, none is avoided.
func (r *addressList) markFailing(failing []netip.Addr) {
	passes := func(a *address) bool { return !slices.Contains(failing, a.addr.Addr()) }
	somePass := slices.ContainsFunc(r.all, passes)
	for _, a := range r.all {
		a.failing.Store(somePass && !passes(a))
	}
}

// nextTurn advances the round-robin cursor past the addresses whose probes fail, so that
// the others share their traffic evenly.
func (o *origin) nextTurn(r *addressList) uint32 {
	turn := o.cursor.Add(1) - 1
	for range r.all {
		if !r.all[turn%uint32(len(r.all))].failing.Load() {
			break
		}
		turn = o.cursor.Add(1) - 1
	}
	return turn
}

// Addresses returns the addresses that a backend's traffic is currently sent to. The result
// is empty if the backend is unknown or its host name has not been resolved yet.
func (s *Set) Addresses(name string) (out []netip.Addr) {
	t, known := s.Find(name)
	if !known || t.single == nil {
		return nil
	}
	if list := t.single.origin.current.Load(); list != nil {
		for _, a := range list.all {
			out = append(out, a.addr.Addr())
		}
	}
	return out
}

// slowMembers returns the bit set of members whose latency exceeds that of the fastest
// available member by more than the tolerance. Members in skip cannot be the fastest.
// The set is empty unless the group prefers low latency.
func (g *group) slowMembers(skip uint64, now time.Time) (members uint64) {
	if !g.byLatency {
		return 0
	}
	best := math.MaxInt64 - g.tolerance.Nanoseconds()
	for _, m := range g.members {
		if took := m.probes.latency.Load(); took > 0 && took < best && skip&m.bit == 0 && m.circuit.wait(now) == 0 {
			best = took
		}
	}
	for _, m := range g.members {
		if m.probes.latency.Load() > best+g.tolerance.Nanoseconds() {
			members |= m.bit
		}
	}
	return members
}
