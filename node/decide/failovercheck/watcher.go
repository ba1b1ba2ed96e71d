package failovercheck

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"
	"weak"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// Interval is how often Update must be called.
	Interval = 3 * time.Second
	// settleTime is how long a finding must last to be reported. Votes are incomplete for a moment
	// after a node has joined or a plan has changed.
	settleTime = 5 * time.Second
)

// Publisher has the current state and the votes behind it.
type Publisher interface {
	Load() *snapshot.Live
	Evidence() (*healthprobe.Quorum, []routing.LocationName)
}

// Options are the parameters of New. All are required.
type Options struct {
	Publisher Publisher
	Nodes     func() []members.Registration
	// LacksReference reports whether this node probes, and has no public reference of a family.
	LacksReference func(routing.Family) bool
}

// Watcher keeps the findings up to date. It is a prometheus.Collector.
type Watcher struct {
	o      Options
	ready  *prometheus.Desc
	latest atomic.Pointer[map[routing.LocationName][]finding]

	// Only Update uses these.
	next      time.Time // of the next evaluation
	evaluated evaluation
}

// New returns a Watcher without findings.
func New(o Options) *Watcher {
	w := &Watcher{o: o, ready: prometheus.NewDesc("meridian_failover_ready",
		"Whether health checks would move clients to a working location if this one were lost now.", []string{"location"}, nil)}
	w.latest.Store(&map[routing.LocationName][]finding{})
	return w
}

// Update evaluates all locations, unless the last evaluation was slow. It must be called from one goroutine.
func (w *Watcher) Update() {
	now := time.Now()
	if now.Before(w.next) {
		return
	}
	e, ok := w.evidence()
	if !ok {
		return
	}
	before, after := *w.latest.Load(), map[routing.LocationName][]finding{}
	unchanged := e.repeats(&w.evaluated)
	if !unchanged {
		w.evaluated = evaluation{weak.Make(e.live), e.now, e.nameServers, e.lacksReference}
	}
	for _, location := range e.live.Locations() {
		if after[location] = slices.Clone(before[location]); !unchanged {
			after[location] = e.evaluate(location)
		}
		for i := range after[location] {
			f := &after[location][i]
			f.since = now
			if old := slices.IndexFunc(before[location], func(o finding) bool { return o.cause == f.cause }); old >= 0 {
				f.since = before[location][old].since
			}
			f.settled = now.Sub(f.since) >= settleTime
		}
	}
	w.latest.Store(&after)
	w.next = time.Now().Add(lifecycle.Cooldown(time.Since(now)))
}

// evidence is the input of an evaluation.
type evidence struct {
	now      time.Time
	live     *snapshot.Live
	quorum   *healthprobe.Quorum
	voters   []routing.LocationName
	subjects []healthprobe.Subject

	nameServers    map[routing.LocationName]bool
	lacksReference [2]bool // by family
}

// evaluation identifies the evidence of the last evaluation.
type evaluation struct {
	live           weak.Pointer[snapshot.Live] // so that a replaced plan can be freed
	now            time.Time
	nameServers    map[routing.LocationName]bool
	lacksReference [2]bool
}

// repeats reports whether an evaluation would have the same result as with earlier evidence.
func (e *evidence) repeats(earlier *evaluation) bool {
	return e.live == earlier.live.Value() && e.quorum.SettledSince(earlier.now, e.now) &&
		e.lacksReference == earlier.lacksReference && maps.Equal(e.nameServers, earlier.nameServers)
}

func (w *Watcher) evidence() (e evidence, ok bool) {
	if e.live = w.o.Publisher.Load(); e.live == nil {
		return e, false
	}
	e.quorum, e.voters = w.o.Publisher.Evidence()
	e.now, e.subjects = time.Now(), e.live.Subjects(nil, "")
	e.lacksReference = [2]bool{w.o.LacksReference(routing.IPv4), w.o.LacksReference(routing.IPv6)}
	e.nameServers = map[routing.LocationName]bool{}
	for _, n := range w.o.Nodes() {
		if n.Has(intent.RoleDNS) {
			e.nameServers[n.Place] = true
		}
	}
	return e, e.quorum != nil
}

// evaluate returns what would keep clients in a location if it were lost, most surprising first.
func (e *evidence) evaluate(location routing.LocationName) (out []finding) {
	onlyNameServers := len(e.nameServers) == 1 && e.nameServers[location]
	// If nobody else would be left, only the loss of the targets can be detected.
	survivors := len(e.nameServers) > 0 && !onlyNameServers || slices.ContainsFunc(e.voters, func(l routing.LocationName) bool {
		return l != location
	})
	obstacles := e.live.Obstacles(location, e.quorum.IfLost(e.now, location, survivors, e.voters, e.subjects))
	for _, obstacle := range slices.Backward(slices.Sorted(maps.Keys(obstacles))) {
		out = append(out, describe(obstacle, obstacles[obstacle]))
	}
	if len(obstacles) == 0 && e.live.FailsOpenTo(location) {
		out = append(out, finding{
			cause: "all_down", text: "all locations fail their health checks, so clients would leave only a silent one",
		})
	}
	out = append(out, e.lostApplications(location)...)
	if onlyNameServers && survivors {
		out = append(out, finding{cause: "name_servers", text: "no name server would be left. Run one in another location"})
	}
	if _, reported := obstacles[snapshot.NotChecked]; !reported {
		out = append(out, e.uncheckedTargets(location)...)
	}
	return append(out, e.ambiguousFamilies(location)...)
}

// Problems reports the locations whose clients would not move.
func (w *Watcher) Problems() (out []api.Problem) {
	all := *w.latest.Load()
	for _, location := range slices.Sorted(maps.Keys(all)) {
		if settled := slices.DeleteFunc(slices.Clone(all[location]), func(f finding) bool { return !f.settled }); len(settled) > 0 {
			out = append(out, problemOf(location, settled))
		}
	}
	return out
}

// Obstacle returns why health checks would not move clients out of a location now, or "" if they
// would. profile limits the question to one service, unless it is empty.
func (w *Watcher) Obstacle(location routing.LocationName, profile routing.ProfileName) string {
	e, ok := w.evidence()
	if !ok {
		return ""
	}
	for _, f := range e.evaluate(location) {
		settled := slices.ContainsFunc((*w.latest.Load())[location], func(o finding) bool { return o.cause == f.cause && o.settled })
		if !f.blocks || f.transient && !settled {
			continue
		}
		if profile == "" {
			return f.String()
		}
		if slices.Contains(f.profiles, string(profile)) {
			f.profiles = []string{string(profile)} // the others may belong to other teams
			return f.String()
		}
	}
	return ""
}

// Describe implements prometheus.Collector.
func (w *Watcher) Describe(ch chan<- *prometheus.Desc) { ch <- w.ready }

// Collect implements prometheus.Collector.
func (w *Watcher) Collect(ch chan<- prometheus.Metric) {
	for location, findings := range *w.latest.Load() {
		ready := !slices.ContainsFunc(findings, func(f finding) bool { return (f.blocks || f.unserved) && f.settled })
		ch <- prometheus.MustNewConstMetric(w.ready, prometheus.GaugeValue, snapshot.Number(ready), string(location))
	}
}
