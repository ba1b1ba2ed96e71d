package neverpassed

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
)

const (
	stateFile = "passed-checks"
	// settleTime gives other nodes time for their first probes. It is also the interval for asking them.
	settleTime  = 5 * time.Second
	callTimeout = 2 * time.Second
	// maxRemoved limits the checks that are remembered after they leave the plan, in case of a rollback.
	maxRemoved = 10_000
)

// callPassed returns those of the given checks that a node knows to have passed.
const callPassed rpc.Method[[]checkID, []checkID] = "passed-checks"

// Options are the parameters of New. All are required.
type Options struct {
	Live            func() *snapshot.Live
	Targets         func() []healthprobe.Verdict           // the results of this node's prober
	Backends        func() map[string]*healthprobe.Verdict // those of its gateway, by name in lower case
	BackendProblems func(*snapshot.Live) []api.Problem
	Peers           members.Peers
	State           *statefile.Dir
	HadPlan         bool // the node has run before
}

// Watcher records which checks have passed, and reports the others. It is safe for concurrent use.
type Watcher struct {
	o Options

	mu          sync.Mutex
	passed      map[checkID]bool
	unsaved     bool
	historyLost bool // the node has run before without leaving a record, as earlier releases do
	service     *configs.Service
	checks      map[string][]check    // by subject; only subjects with a pending check
	pending     map[checkID]time.Time // when each check that has not passed took effect
	findings    map[string]finding    // by subject
}

// finding is a subject whose checks this node has only seen fail.
type finding struct {
	problem   api.Problem
	since     time.Time
	confirmed bool // all other nodes have replied
}

// New returns a Watcher with the history that the last run saved.
func New(o Options) *Watcher {
	var saved []checkID
	restored := o.State.Restore(stateFile, "the current checks are assumed to have passed", statefile.JSON(&saved))
	w := &Watcher{o: o, passed: map[checkID]bool{}, historyLost: o.HadPlan && !restored}
	w.markPassed(saved...)
	w.unsaved = !restored
	callPassed.Handle(o.Peers, w.servePassed)
	return w
}

// Start begins to follow the probe results.
func (w *Watcher) Start(g *lifecycle.Group) {
	var next time.Time
	g.Every("passed checks", time.Second, func() {
		if start := time.Now(); !start.Before(next) {
			w.update()
			next = time.Now().Add(lifecycle.Cooldown(time.Since(start)))
		}
	})
	g.Every("passed checks of other nodes", settleTime, func() { w.askPeers(g.Context()) })
}

// Problems reports the profiles, pools and backends whose checks have never passed.
func (w *Watcher) Problems() (out []api.Problem) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, subject := range slices.Sorted(maps.Keys(w.findings)) {
		if f := w.findings[subject]; f.confirmed && !w.anyPassed(w.checks[subject]) {
			out = append(out, f.problem)
		}
	}
	return out
}

func (w *Watcher) update() {
	l := w.o.Live()
	if l == nil {
		return
	}
	if w.follow(l) {
		w.evaluate(w.results(l))
	}
	w.save()
}

// follow adopts the checks of a plan, and reports whether there are any to evaluate.
func (w *Watcher) follow(l *snapshot.Live) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.service == l.Service {
		return len(w.checks)+len(w.findings) > 0
	}
	if allPassed := w.service != nil && len(w.checks) == 0; allPassed && sameChecks(w.service, l.Service) {
		w.service = l.Service
		return len(w.findings) > 0
	}
	w.service, w.checks = l.Service, checksOf(l.Service)
	planned, pending := map[checkID]bool{}, map[checkID]time.Time{}
	for _, checks := range w.checks {
		for _, c := range checks {
			planned[c.id] = true
			if since, known := w.pending[c.id]; known {
				pending[c.id] = since
			} else if !w.passed[c.id] {
				pending[c.id] = l.Applied
			}
		}
	}
	w.pending = pending
	if w.historyLost {
		w.historyLost = false
		w.markPassed(slices.Collect(maps.Keys(planned))...)
	}
	if len(w.passed) > len(planned)+maxRemoved {
		maps.DeleteFunc(w.passed, func(id checkID, _ bool) bool { return !planned[id] })
	}
	w.dropPassed()
	return len(w.checks)+len(w.findings) > 0
}

// dropPassed stops following the subjects whose checks have all passed. The lock is held.
func (w *Watcher) dropPassed() {
	for subject, checks := range w.checks {
		if !slices.ContainsFunc(checks, func(c check) bool { return !w.passed[c.id] }) {
			delete(w.checks, subject)
			delete(w.findings, subject)
		}
	}
}

// evaluate records the checks that pass, and replaces the findings.
func (w *Watcher) evaluate(r *results) {
	w.mu.Lock()
	defer w.mu.Unlock()
	findings := map[string]finding{}
	for subject, checks := range w.checks {
		example, failure := w.observe(checks, r)
		if failure != nil && !w.anyPassed(checks) {
			f, known := w.findings[subject]
			if !known {
				f.since = time.Now()
			}
			f.problem = example.problem(subject, failure)
			findings[subject] = f
		}
	}
	w.findings = findings
	w.dropPassed()
}

// observe records the checks that pass, and returns the most informative failure, if any. The lock is held.
func (w *Watcher) observe(checks []check, r *results) (example check, failure *healthprobe.Result) {
	for _, c := range checks {
		since, pending := w.pending[c.id]
		switch v := r.of(c); {
		case !pending, v == nil, v.Last.At.Before(since): // a changed check inherits the old one's last result
		case v.Last.OK():
			w.markPassed(c.id)
		case r.isDown(c, v) && (failure == nil || failure.Status == 0 && v.Last.Status != 0):
			example, failure = c, &v.Last
		}
	}
	return example, failure
}

// markPassed records that checks have passed. The lock is held.
func (w *Watcher) markPassed(ids ...checkID) {
	for _, id := range ids {
		w.passed[id], w.unsaved = true, true
		delete(w.pending, id)
	}
}

// anyPassed reports whether one of the checks has passed. The lock is held.
func (w *Watcher) anyPassed(checks []check) bool {
	return slices.ContainsFunc(checks, func(c check) bool { return w.passed[c.id] })
}

func (w *Watcher) save() {
	w.mu.Lock()
	if !w.unsaved {
		w.mu.Unlock()
		return
	}
	ids := slices.Sorted(maps.Keys(w.passed))
	w.unsaved = false
	w.mu.Unlock()
	if w.o.State.SaveJSON(stateFile, ids) != nil { // the status reports a disk that cannot be written
		w.mu.Lock()
		defer w.mu.Unlock()
		w.unsaved = true
	}
}

// askPeers asks all other nodes about the checks of the findings.
func (w *Watcher) askPeers(ctx context.Context) {
	var ids []checkID
	settled := time.Now().Add(-settleTime)
	w.mu.Lock()
	for subject := range w.findings {
		for _, c := range w.checks[subject] {
			ids = append(ids, c.id)
		}
	}
	w.mu.Unlock()
	if ids = slices.Compact(ids); len(ids) == 0 {
		return
	}
	replies, failed := members.CallAll(ctx, w.o.Peers, w.o.Peers.Others(), callPassed, ids, callTimeout, nil)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, passed := range replies {
		w.markPassed(passed[:min(len(passed), len(ids))]...)
	}
	for subject, f := range w.findings {
		f.confirmed = f.confirmed || len(failed) == 0 && !f.since.After(settled)
		w.findings[subject] = f
	}
}

func (w *Watcher) servePassed(_ context.Context, _ cluster.NodeID, ids []checkID) ([]checkID, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(ids, func(id checkID) bool { return !w.passed[id] && !w.historyLost }), nil
}
