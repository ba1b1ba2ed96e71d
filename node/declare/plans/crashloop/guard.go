package crashloop

import (
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/storage/store"
	"meridian/node/base/lifecycle"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
)

const (
	// stateBlob is the state file with the unfinished steps. The name is part of the stored format.
	stateBlob = "plan-trials"
	// MaxCrashes is how often a node may die in a step before it refuses the plan. The first time
	// may be a coincidence.
	MaxCrashes = 2
	// maxSteps limits the unfinished steps that are remembered.
	maxSteps = 64
	// crashReportTime is how long status reports a crash, unless another plan is applied.
	crashReportTime = 10 * time.Minute
	// noPlanRetryDelay is how long a node that has no plan at all refuses one.
	noPlanRetryDelay = 5 * time.Minute
)

// step is a part of loading a plan that may kill the process, usually by exhausting its memory.
type step struct {
	Hash  string `json:"hash"`
	Stage string `json:"stage"`
}

// The stages of a step, as they appear in messages.
const (
	Compiling = "compiling"
	Applying  = "applying"
)

// unfinishedStep counts the consecutive times that a step has begun and not ended.
type unfinishedStep struct {
	step
	Count int       `json:"count"`
	At    time.Time `json:"at"` // when it last began
}

// Options are the parameters of Open.
type Options struct {
	Disk   *store.Store
	Live   func() *snapshot.Live
	Group  *lifecycle.Group
	Logger *slog.Logger
	Event  func(kind, subject, format string, args ...any)
}

// Guard records each step on disk while it runs, so that the next process knows which plan its
// predecessor died on. It is safe for concurrent use.
type Guard struct {
	o Options

	saving sync.Mutex // held while writing, so that status does not wait for the disk

	mu        sync.Mutex
	crashes   map[step]unfinishedStep // from earlier processes
	running   map[step]int
	dismissed bool // the crashes are no longer reported
}

// Open reads the steps that earlier processes did not finish.
func Open(o Options) *Guard {
	g := &Guard{o: o, crashes: map[step]unfinishedStep{}, running: map[step]int{}}
	var saved []unfinishedStep
	// A power loss may damage the file.
	if blob, err := o.Disk.Load(stateBlob); err == nil && json.Unmarshal(blob.Data, &saved) == nil {
		slices.SortFunc(saved, func(a, b unfinishedStep) int { return b.At.Compare(a.At) })
		for _, u := range saved[:min(len(saved), maxSteps)] {
			g.crashes[u.step] = u
		}
	}
	return g
}

// run runs a step. If do panics, the step stays unfinished.
func (g *Guard) run(k step, do func()) {
	g.update(func() { g.running[k]++ })
	do()
	g.update(func() {
		delete(g.crashes, k)
		if g.running[k]--; g.running[k] == 0 {
			delete(g.running, k)
		}
	})
}

// update makes a change and saves the result.
func (g *Guard) update(change func()) {
	g.saving.Lock()
	defer g.saving.Unlock()
	g.mu.Lock()
	change()
	unfinished := maps.Clone(g.crashes)
	for k := range g.running {
		unfinished[k] = unfinishedStep{step: k, Count: unfinished[k].Count + 1, At: time.Now().UTC()}
	}
	g.mu.Unlock()
	if err := g.save(slices.Collect(maps.Values(unfinished))); err != nil { // a bad disk must not block plans
		g.o.Logger.Debug("crash loop state not saved", "error", err)
	}
}

func (g *Guard) save(unfinished []unfinishedStep) error {
	if len(unfinished) == 0 {
		return g.o.Disk.Remove(stateBlob)
	}
	data, err := json.Marshal(unfinished)
	if err != nil {
		return err
	}
	return g.o.Disk.SaveUnsynced(stateBlob, data)
}

// crashError is the error for a plan that is not compiled because the node has died on it.
type crashError struct{ error }

func (e crashError) Unwrap() error { return e.error }

// IsCrash reports whether err is from Compile refusing a plan.
func IsCrash(err error) bool {
	_, is := errors.AsType[crashError](err)
	return is
}

// refusal returns an error if the node has died on a plan too often.
func (g *Guard) refusal(hash string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, stage := range []string{Compiling, Applying} {
		if u := g.crashes[step{hash, stage}]; u.Count >= MaxCrashes {
			return crashError{api.Errorf(api.Conflict, "the node died %d times while %s the plan with hash %.12s, "+
				"probably for lack of memory. Apply a smaller plan, or give the node more memory and restart it", u.Count, stage, hash)}
		}
	}
	return nil
}

// AllowRetry gives each refused plan one more attempt, and reports whether there was any.
// Each clean restart of the node allows one.
func (g *Guard) AllowRetry() bool {
	refused := slices.DeleteFunc(g.list(), func(u unfinishedStep) bool { return u.Count < MaxCrashes })
	for _, u := range refused {
		u.Count = MaxCrashes - 1
		g.update(func() { g.crashes[u.step] = u })
	}
	return len(refused) > 0
}

// list returns the crashes, newest first.
func (g *Guard) list() []unfinishedStep {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.SortedFunc(maps.Values(g.crashes), func(a, b unfinishedStep) int { return b.At.Compare(a.At) })
}

// recentCrash returns the crash to report, if there is one.
func (g *Guard) recentCrash() (unfinishedStep, bool) {
	all := g.list()
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(all) == 0 || g.dismissed || time.Since(all[0].At) > crashReportTime {
		return unfinishedStep{}, false
	}
	return all[0], true
}

// Dismiss stops reporting the crashes.
func (g *Guard) Dismiss() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.dismissed = true
}

// Compile runs compile, unless the node has died on the plan too often. The active plan is not
// guarded, because the node has already loaded it.
func (g *Guard) Compile(hash string, compile func()) error {
	l := g.o.Live()
	if l != nil && l.Version.Hash == hash {
		compile()
		return nil
	}
	if l == nil && time.Since(g.o.Group.Started()) > noPlanRetryDelay {
		g.AllowRetry()
	}
	if err := g.refusal(hash); err != nil {
		return err
	}
	g.run(step{hash, Compiling}, compile)
	return nil
}

// Apply runs apply, which makes the plan with the given hash active, as a guarded step.
func (g *Guard) Apply(hash string, apply func()) { g.run(step{hash, Applying}, apply) }

const crashFormat = "this node died while %s the plan with hash %.12s. Check whether it ran out of memory"

// AnnounceCrash records an event if the last process died in a step.
func (g *Guard) AnnounceCrash() {
	if u, ok := g.recentCrash(); ok {
		g.o.Logger.Error("node died while loading a plan", "stage", u.Stage, "hash", u.Hash, "times", u.Count)
		g.o.Event(catalogue.PlanCrashed, "plan", crashFormat, u.Stage, u.Hash)
	}
}

// ReportCrash reports a recent crash as a problem.
func (g *Guard) ReportCrash(add problems.Add) {
	if u, ok := g.recentCrash(); ok {
		add(catalogue.PlanCrashed, "plan", crashFormat, u.Stage, u.Hash)
	}
}
