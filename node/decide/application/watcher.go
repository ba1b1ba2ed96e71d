package application

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"meridian/cluster/intent"
	"meridian/gateway/stats"
	"meridian/internal/success"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// alarmPriority keeps a service that is known to fail in the reports.
	alarmPriority = 3
	// settleSeconds is how long the successes from before a failure stay in the evidence.
	settleSeconds = 20
)

// Options are the parameters of New. All are required.
type Options struct {
	Location routing.LocationName
	Cluster  members.View
	// Avoided lists where steering has found that most requests fail or hang. Few requests are left there.
	Avoided func() []snapshot.Deployment
	Publish func(snapshot.Applications) // called only if they have changed
}

// Watcher keeps snapshot.Applications up to date. Measure and Assess must be called every second, from one goroutine.
type Watcher struct {
	o        Options
	outgoing atomic.Pointer[nodereport.Report] // only its results are set

	meter     meter
	wanted    priorities
	plan      string // its hash
	overrides []intent.ID
	changed   time.Time

	generation *snapshot.Generation // with reports, the input from which backends was computed
	reports    []report
	backends   backendFindings

	alarms    map[snapshot.Deployment]success.Alarm
	streaks   map[snapshot.Deployment]int // seconds for which all requests have failed
	unserved  map[routing.ProfileName]unserved
	published snapshot.Applications
}

// report is the report of a gateway that is in contact.
type report struct {
	*nodereport.Report
	location routing.LocationName
	enabled  bool
}

// unserved follows a service for which no gateway has a usable backend.
type unserved struct {
	seconds int
	// refuted is set if its requests succeed anyway, as they do when only the probes are wrong.
	refuted bool
}

// New returns a Watcher.
func New(o Options) *Watcher { return &Watcher{o: o, meter: meter{}} }

// Measure reads the counters of this node's gateway. l is nil if there is no plan.
func (w *Watcher) Measure(now time.Time, l *snapshot.Live, counters *stats.Recorder) {
	if l == nil {
		return
	}
	var overrides []intent.ID
	for i := range l.Overrides {
		overrides = append(overrides, l.Overrides[i].ID)
	}
	slices.SortFunc(overrides, intent.ID.Compare)
	if len(w.meter) > 0 && (l.Service.Hash != w.plan || !slices.Equal(overrides, w.overrides)) {
		w.changed = now
	}
	w.plan, w.overrides = l.Service.Hash, overrides
	results := w.meter.measure(l, w.o.Location, counters, now.Sub(w.changed), w.wanted)
	w.outgoing.Store(&nodereport.Report{Results: results, AllResults: !w.wanted.limit(results)})
}

// FillReport adds the results of Measure to this node's report. It is safe for concurrent use.
func (w *Watcher) FillReport(r *nodereport.Report) {
	if own := w.outgoing.Load(); own != nil {
		r.Results, r.AllResults = own.Results, own.AllResults
	}
}

// Assess draws conclusions from the reports of all gateways, and publishes them.
func (w *Watcher) Assess(now time.Time, l *snapshot.Live) {
	if l == nil {
		return
	}
	var sums map[snapshot.Deployment]*success.Evidence
	w.readReports(now, l)
	sums, w.wanted = sumResults(w.reports)
	next := snapshot.Applications{
		In: maps.Clone(w.backends.in), DownBackends: w.backends.down,
		Failing: map[routing.ProfileName]snapshot.ServiceFailure{},
	}
	for _, d := range w.o.Avoided() {
		next.In[d] = max(next.In[d], snapshot.RequestsFail)
	}
	w.judgeRequests(sums, &next)
	w.judgeUnserved(sums, &next)
	maps.DeleteFunc(next.Failing, func(name routing.ProfileName, f snapshot.ServiceFailure) bool {
		return w.mayBeServedElsewhere(l, name, f.Symptom)
	})
	next.DownBackends = withFailingBackends(l, &next)
	was := w.published
	for name, f := range next.Failing {
		f.Since = cmp.Or(was.Failing[name].Since, now)
		next.Failing[name], w.wanted[name] = f, alarmPriority
	}
	if !maps.Equal(next.In, was.In) || !maps.Equal(next.Failing, was.Failing) ||
		!maps.Equal(next.DownBackends, was.DownBackends) {
		w.published = next
		w.o.Publish(next)
	}
}

// mayBeServedElsewhere reports whether DNS sends a service's clients to gateways that are out of contact. If
// requests fail at the other gateways, that must be true of all clients.
func (w *Watcher) mayBeServedElsewhere(l *snapshot.Live, name routing.ProfileName, symptom snapshot.Symptom) bool {
	id, known := l.Structure.ProfileID(name)
	if !known {
		return false
	}
	all, heard, silent := l.AssessProfile(id), routing.TierOff, routing.TierOff
	for _, n := range w.o.Cluster.Registered() {
		switch a := all[n.Place]; {
		case !n.CanTakeOver():
		case slices.ContainsFunc(w.reports, func(r report) bool { return r.location == n.Place }):
			heard = max(heard, a.Rank)
		case a.Application != snapshot.NoBackends:
			silent = max(silent, a.Rank)
		}
	}
	return silent > heard || silent == heard && silent != routing.TierOff && symptom == snapshot.NoUsableBackend
}

// readReports sets w.reports, and assesses the backends again if their state has changed.
func (w *Watcher) readReports(now time.Time, l *snapshot.Live) {
	var reports []report
	for n, r := range members.InContact(w.o.Cluster, now) {
		if n.CanTakeOver() && r.Hash != "" {
			reports = append(reports, report{&r.Report, n.Place, !l.Assess(n.Place).Disabled()})
		}
	}
	unchanged := w.generation == l.Generation && slices.EqualFunc(reports, w.reports, func(a, b report) bool {
		return a.location == b.location && a.enabled == b.enabled && a.Hash == b.Hash &&
			slices.Equal(a.Unusable, b.Unusable) && slices.Equal(a.MoreUnusable, b.MoreUnusable)
	})
	if w.generation, w.reports = l.Generation, reports; unchanged {
		return
	}
	gateways := make([]gateway, len(reports))
	for i, r := range reports {
		gateways[i] = gateway{r.location, r.enabled, r.UnusableSet(l.Version.Hash, l.Index.Backends)}
	}
	w.backends = assessBackends(l, gateways)
}

// judgeRequests adds the services and locations whose requests do not succeed. A series of failures
// is enough for a location, because steering soon leaves it few requests.
func (w *Watcher) judgeRequests(sums map[snapshot.Deployment]*success.Evidence, out *snapshot.Applications) {
	alarms, streaks := map[snapshot.Deployment]success.Alarm{}, map[snapshot.Deployment]int{}
	for key, e := range sums {
		if incomplete(w.reports, key) && !w.alarms[key].Raised() {
			continue
		}
		if alarms[key] = w.alarms[key].Next(e); e.Failing() && key.Location != "" {
			streaks[key] = w.streaks[key] + 1
		}
		if !alarms[key].Raised() && streaks[key] < success.Confirmations {
			continue
		}
		switch w.wanted[key.Profile] = max(w.wanted[key.Profile], 1); {
		case key.Location != "":
			out.In[key] = max(out.In[key], snapshot.RequestsFail)
		case e.Long.Now.Failed > e.Long.Now.Rejected:
			out.Failing[key.Profile] = snapshot.ServiceFailure{Symptom: snapshot.ServerErrors}
		default:
			out.Failing[key.Profile] = snapshot.ServiceFailure{Symptom: snapshot.Rejections}
		}
	}
	w.alarms, w.streaks = alarms, streaks
}

// judgeUnserved adds the services that have no usable backend, unless their requests succeed anyway.
func (w *Watcher) judgeUnserved(sums map[snapshot.Deployment]*success.Evidence, out *snapshot.Applications) {
	next := map[routing.ProfileName]unserved{}
	for name := range w.backends.unserved {
		u, e := w.unserved[name], cmp.Or(sums[snapshot.Deployment{Profile: name}], &success.Evidence{})
		u.seconds++
		u.refuted = u.refuted && !e.Failing() || e.Succeeding && u.seconds > settleSeconds
		if u.seconds > success.Confirmations && !u.refuted && !e.Succeeding {
			out.Failing[name] = snapshot.ServiceFailure{Symptom: snapshot.NoUsableBackend}
		}
		next[name], w.wanted[name] = u, max(w.wanted[name], 1)
	}
	w.unserved = next
}
