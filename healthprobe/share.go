package healthprobe

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"sync"
	"time"
)

// Share marks the targets whose probes are identical. A Monitor schedules them together, and
// a SharingProber then sends one probe for all of them. Each keeps its own health status.
func Share(targets []Target) {
	first := make(map[TargetID]*Target, len(targets))
	for i := range targets {
		t := &targets[i]
		key := t.probeKey()
		if other, seen := first[key]; seen {
			t.Shared, other.Shared = key, key
		} else {
			first[key] = t
		}
	}
}

// probeKey is equal for targets whose probes are identical. It is neither stored nor sent to other nodes.
func (t Target) probeKey() TargetID {
	sum := sha256.New()
	for _, p := range t.Parts() {
		c := &p.Check
		c.Tolerated, c.Rise, c.Failback, c.HoldDown, c.Initial = 0, 0, 0, HoldDown{}, 0 // these only count results
		fmt.Fprintf(sum, "%q %q %q %t %x", p.place(), c.fingerprint(), p.Roots, p.EachAddress, p.certificateChain())
	}
	return TargetID(sum.Sum(nil))
}

// SharingProber is a NetProber that combines the probes of targets that Share has marked.
type SharingProber struct {
	*NetProber

	mu     sync.Mutex
	recent map[TargetID]*sharedProbe // by Target.Shared
	pruned time.Time
}

// sharedProbe is a probe that is running or has just ended.
type sharedProbe struct {
	until  time.Time         // until when other targets may use it
	users  map[TargetID]bool // no target may count a probe twice
	done   chan struct{}
	result Result
}

// Probe implements Prober.
func (p *SharingProber) Probe(ctx context.Context, t Target) Result {
	if t.Shared == "" {
		return p.NetProber.Probe(ctx, t)
	}
	probe, first := p.join(t)
	if first {
		defer close(probe.done)
		plain := t
		plain.Service = ""
		probe.result = p.NetProber.Probe(ctx, plain)
		return probe.result.forService(t.Service)
	}
	select {
	case <-ctx.Done():
		return Result{At: time.Now(), Reason: ReasonCanceled}
	case <-probe.done:
	}
	if probe.result.Reason == ReasonCanceled { // only the target that started it has lost interest
		return p.Probe(ctx, t)
	}
	r := probe.result.forService(t.Service)
	r.reused = true
	return r
}

// join returns the probe that a target uses, and whether the caller has to send it.
func (p *SharingProber) join(t Target) (probe *sharedProbe, first bool) {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.recent == nil {
		p.recent = map[TargetID]*sharedProbe{}
	}
	if now.Sub(p.pruned) > time.Minute {
		p.pruned = now
		maps.DeleteFunc(p.recent, func(_ TargetID, old *sharedProbe) bool { return now.After(old.until) })
	}
	probe = p.recent[t.Shared]
	if first = probe == nil || now.After(probe.until) || probe.users[t.ID]; first {
		window := min(MinInterval, cmp.Or(t.Check.FastInterval, MinInterval)) / 2
		probe = &sharedProbe{until: now.Add(window), users: map[TargetID]bool{}, done: make(chan struct{}), result: Result{At: now, Reason: ReasonPanic}}
		p.recent[t.Shared] = probe
	}
	probe.users[t.ID] = true
	return probe, first
}
