package trials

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
	// trialsBlob is the state file with the unfinished trials. Earlier releases ignore it.
	trialsBlob = "plan-trials"
	// MaxCrashes is how often a node may die in a trial before it refuses the plan. The first time
	// may be a coincidence.
	MaxCrashes = 2
	// maxTrials limits the unfinished trials that are remembered.
	maxTrials = 64
	// crashReportTime is how long status reports a crash, unless another plan is applied.
	crashReportTime = 10 * time.Minute
	// noPlanRetryDelay is how long a node that has no plan at all refuses one.
	noPlanRetryDelay = 5 * time.Minute
)

// trial is a step in loading a plan that may kill the process, usually by exhausting its memory.
type trial struct {
	Hash  string `json:"hash"`
	Stage string `json:"stage"`
}

// The stages of a trial, as they appear in messages.
const (
	Compiling = "compiling"
	Applying  = "applying"
)

// unfinishedTrial counts the consecutive times that a trial has begun and not ended.
type unfinishedTrial struct {
	trial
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

// Log notes each trial on disk while it runs, so that the next process knows which plan its
// predecessor died on. It is safe for concurrent use.
type Log struct {
	o Options

	saving sync.Mutex // held while writing, so that status does not wait for the disk

	mu        sync.Mutex
	crashes   map[trial]unfinishedTrial // from earlier processes
	running   map[trial]int
	dismissed bool // the crashes are no longer reported
}

// Open reads the trials that earlier processes did not finish.
func Open(o Options) *Log {
	t := &Log{o: o, crashes: map[trial]unfinishedTrial{}, running: map[trial]int{}}
	var saved []unfinishedTrial
	if g, err := o.Disk.Load(trialsBlob); err == nil && json.Unmarshal(g.Data, &saved) == nil { // a power loss may damage it
		slices.SortFunc(saved, func(a, b unfinishedTrial) int { return b.At.Compare(a.At) })
		for _, u := range saved[:min(len(saved), maxTrials)] {
			t.crashes[u.trial] = u
		}
	}
	return t
}

// run runs a trial. If do panics, the trial stays unfinished.
func (t *Log) run(k trial, do func()) {
	t.update(func() { t.running[k]++ })
	do()
	t.update(func() {
		delete(t.crashes, k)
		if t.running[k]--; t.running[k] == 0 {
			delete(t.running, k)
		}
	})
}

// update makes a change and saves the result.
func (t *Log) update(change func()) {
	t.saving.Lock()
	defer t.saving.Unlock()
	t.mu.Lock()
	change()
	unfinished := maps.Clone(t.crashes)
	for k := range t.running {
		unfinished[k] = unfinishedTrial{trial: k, Count: unfinished[k].Count + 1, At: time.Now().UTC()}
	}
	t.mu.Unlock()
	if err := t.save(slices.Collect(maps.Values(unfinished))); err != nil { // a bad disk must not block plans
		t.o.Logger.Debug("plan trials not saved", "error", err)
	}
}

func (t *Log) save(unfinished []unfinishedTrial) error {
	if len(unfinished) == 0 {
		return t.o.Disk.Remove(trialsBlob)
	}
	data, err := json.Marshal(unfinished)
	if err != nil {
		return err
	}
	return t.o.Disk.SaveUnsynced(trialsBlob, data)
}

// crashError is the error for a plan that is not compiled because the node has died on it.
type crashError struct{ error }

func (e crashError) Unwrap() error { return e.error }

// IsCrash reports whether err is from Guard refusing a plan.
func IsCrash(err error) bool {
	_, is := errors.AsType[crashError](err)
	return is
}

// refusal returns an error if the node has died on a plan too often.
func (t *Log) refusal(hash string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, stage := range []string{Compiling, Applying} {
		if u := t.crashes[trial{hash, stage}]; u.Count >= MaxCrashes {
			return crashError{api.Errorf(api.Conflict, "the node died %d times while %s the plan with hash %.12s, "+
				"probably for lack of memory. Apply a smaller plan, or give the node more memory and restart it", u.Count, stage, hash)}
		}
	}
	return nil
}

// AllowRetry gives each refused plan one more trial, and reports whether there was any.
// Each clean restart of the node allows one.
func (t *Log) AllowRetry() bool {
	refused := slices.DeleteFunc(t.list(), func(u unfinishedTrial) bool { return u.Count < MaxCrashes })
	for _, u := range refused {
		u.Count = MaxCrashes - 1
		t.update(func() { t.crashes[u.trial] = u })
	}
	return len(refused) > 0
}

// list returns the crashes, newest first.
func (t *Log) list() []unfinishedTrial {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.SortedFunc(maps.Values(t.crashes), func(a, b unfinishedTrial) int { return b.At.Compare(a.At) })
}

// recentCrash returns the crash to report, if there is one.
func (t *Log) recentCrash() (unfinishedTrial, bool) {
	all := t.list()
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(all) == 0 || t.dismissed || time.Since(all[0].At) > crashReportTime {
		return unfinishedTrial{}, false
	}
	return all[0], true
}

// Dismiss stops reporting the crashes.
func (t *Log) Dismiss() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dismissed = true
}

// Guard is the compiler's Guard. The active plan needs no trial, because it has passed one.
func (t *Log) Guard(hash string, compile func()) error {
	l := t.o.Live()
	if l != nil && l.Version.Hash == hash {
		compile()
		return nil
	}
	if l == nil && time.Since(t.o.Group.Started()) > noPlanRetryDelay {
		t.AllowRetry()
	}
	if err := t.refusal(hash); err != nil {
		return err
	}
	t.run(trial{hash, Compiling}, compile)
	return nil
}

// Apply runs apply, which makes the plan with the given hash active, as a trial.
func (t *Log) Apply(hash string, apply func()) { t.run(trial{hash, Applying}, apply) }

const crashFormat = "this node died while %s the plan with hash %.12s. Check whether it ran out of memory"

// AnnounceCrash records an event if the last process died in a trial.
func (t *Log) AnnounceCrash() {
	if u, ok := t.recentCrash(); ok {
		t.o.Logger.Error("node died while loading a plan", "stage", u.Stage, "hash", u.Hash, "times", u.Count)
		t.o.Event(catalogue.PlanCrashed, "plan", crashFormat, u.Stage, u.Hash)
	}
}

// ReportCrash reports a recent crash as a problem.
func (t *Log) ReportCrash(add problems.Add) {
	if u, ok := t.recentCrash(); ok {
		add(catalogue.PlanCrashed, "plan", crashFormat, u.Stage, u.Hash)
	}
}
