package healthprobe

import (
	"cmp"
	"context"
	"crypto/sha256"
	"maps"
	"sync"
	"time"

	"meridian/internal/await"
)

// Share marks the targets whose probes are identical. A Monitor schedules them together, and
// a SharingProber then sends one probe for all of them. Each keeps its own health status.
// It also sets Target.HostGroup.
func Share(targets []Target) {
	groupHosts(targets)
	var key targetKey
	first, shared := map[[sha256.Size]byte]*Target{}, map[string]TargetID{}
	for i := range targets {
		t := &targets[i]
		key = key[:0].probe(t)
		if id, known := shared[string(key)]; known {
			t.Shared = id
			continue
		}
		sum := sha256.Sum256(key)
		if other, seen := first[sum]; seen {
			t.Shared = TargetID(sum[:])
			other.Shared = t.Shared
			if t.Roots == "" && len(t.Additional) == 0 { // other keys can be large
				shared[string(key)] = t.Shared
			}
		} else {
			first[sum] = t
		}
	}
}

// SharingProber is a NetProber that combines the probes of targets that Share has marked.
type SharingProber struct {
	*NetProber

	mu     sync.Mutex
	recent map[TargetID]*sharedProbe // by Target.Shared or Target.HostGroup
	hosts  hostChecks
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
		return p.probeHost(ctx, &t)
	}
	r := p.share(ctx, t.Shared, &t, func() Result {
		plain := t
		plain.Service = ""
		return p.probeHost(ctx, &plain)
	})
	return r.forService(t.Service)
}

// share returns the result of the current probe with a key. If t cannot use that one, it calls send.
func (p *SharingProber) share(ctx context.Context, key TargetID, t *Target, send func() Result) Result {
	probe, first := p.join(key, t)
	if first {
		defer close(probe.done)
		probe.result = send()
		return probe.result
	}
	if await.Done(ctx, probe.done) != nil {
		return Result{At: time.Now(), Reason: ReasonCanceled}
	}
	if probe.result.Reason == ReasonCanceled { // only the target that started it has lost interest
		return p.share(ctx, key, t, send)
	}
	r := probe.result
	r.reused = true
	return r
}

// join returns the probe that a target uses, and whether the caller has to send it.
func (p *SharingProber) join(key TargetID, t *Target) (probe *sharedProbe, first bool) {
	now, user := time.Now(), t.ID
	if key == t.HostGroup {
		user = cmp.Or(t.Shared, t.ID) // all of these targets get the result
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.recent == nil {
		p.recent = map[TargetID]*sharedProbe{}
	}
	if now.Sub(p.pruned) > time.Minute {
		p.pruned = now
		maps.DeleteFunc(p.recent, func(_ TargetID, old *sharedProbe) bool { return now.After(old.until) })
	}
	probe = p.recent[key]
	if first = probe == nil || now.After(probe.until) || probe.users[user]; first {
		window := min(MinInterval, cmp.Or(t.Check.FastInterval, MinInterval)) / 2
		probe = &sharedProbe{until: now.Add(window), users: map[TargetID]bool{}, done: make(chan struct{}), result: Result{At: now, Reason: ReasonPanic}}
		p.recent[key] = probe
	}
	probe.users[user] = true
	return probe, first
}
