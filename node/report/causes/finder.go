package causes

import (
	"sync/atomic"
	"time"
	"weak"

	"meridian/healthprobe"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Node is a node that is meant to be running.
type Node struct {
	Name     string
	Location routing.LocationName
	Primary  bool
	// Silent is when its last report arrived, if the next one is overdue.
	Silent time.Time
}

// Options are the parameters of New. All are required.
type Options struct {
	Nodes           func() []Node
	Verdicts        func() []healthprobe.Verdict // of this node's prober
	BackendProfiles func(name string) []string   // returns nil if any profile may use the backend
}

// Finder finds causes. It is safe for concurrent use.
type Finder struct {
	opts   Options
	latest atomic.Pointer[targetCauses]
}

// targetCauses caches the causes of one published state, because many targets can fail in it.
type targetCauses struct {
	live    weak.Pointer[snapshot.Live]
	causes  map[healthprobe.TargetID]string
	silent  map[routing.LocationName]time.Time
	doubted map[healthprobe.TargetID]bool
}

// New returns a Finder.
func New(o Options) *Finder { return &Finder{opts: o} }

// LacksMajority reports whether this node is out of contact with at least half of the locations.
func (f *Finder) LacksMajority() bool { return lacksMajority(f.opts.Nodes()) }

// LostLocations returns the locations that have failed as a whole.
func (f *Finder) LostLocations(l *snapshot.Live) (out []routing.LocationName) {
	for at, lost := range findFailures(l, f.opts.Nodes(), nil).lost {
		if lost {
			out = append(out, at)
		}
	}
	return out
}

// Failure describes a target that is down.
type Failure struct {
	Cause   string    // its ID
	Address string    // the address or host name, if the target is an endpoint's own server
	Began   time.Time // zero if it is unknown
	Doubted bool      // this node's own network may be what has failed
}

// OfTarget describes a target that is down. firstProbe is the start of the first probe that failed, or zero.
func (f *Finder) OfTarget(l *snapshot.Live, id healthprobe.TargetID, firstProbe time.Time) Failure {
	known := f.latest.Load()
	if known == nil || known.live.Value() != l {
		found, doubted := findFailures(l, f.opts.Nodes(), nil), map[healthprobe.TargetID]bool{}
		for _, v := range f.opts.Verdicts() {
			if v.Doubted {
				doubted[v.Target] = true
			}
		}
		known = &targetCauses{live: weak.Make(l), causes: found.targets, silent: found.silent, doubted: doubted}
		f.latest.Store(known)
	}
	out := Failure{Cause: known.causes[id], Began: firstProbe, Doubted: known.doubted[id]}
	if m := l.Index.Monitor[id]; m != nil {
		if out.Began = onset(firstProbe, known.silent[l.LocationOf(m)]); isEndpoint(m) {
			out.Address = hostOf(m)
		}
	}
	return out
}

// onset estimates when a failure began. If the nodes of its location fell silent just before the first
// probe failed, their last report is closer to it, because they send one every second.
func onset(firstProbe, lastReport time.Time) time.Time {
	const reportInterval, sameEvent = time.Second, 15 * time.Second
	silence := lastReport.Add(reportInterval / 2)
	if lead := firstProbe.Sub(silence); !lastReport.IsZero() && lead > 0 && lead < sameEvent {
		return silence
	}
	return firstProbe
}
