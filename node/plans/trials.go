package plans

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
	"meridian/node/current"
	"meridian/node/support/problems"
)

const (
	// trialsBlob is the state file with the unfinished trials. Earlier releases ignore it.
	trialsBlob = "plan-trials"
	// maxCrashes is how often a node may die in a trial before it refuses the plan. The first time
	// may be a coincidence.
	maxCrashes = 2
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
	compiling = "compiling"
	applying  = "applying"
)

// unfinishedTrial counts the consecutive times that a trial has begun and not ended.
type unfinishedTrial struct {
	trial
	Count int       `json:"count"`
	At    time.Time `json:"at"` // when it last began
}

// trialLog notes each trial on disk while it runs, so that the next process knows which plan its
// predecessor died on. It is safe for concurrent use.
type trialLog struct {
	disk *store.Store
	log  *slog.Logger

	saving sync.Mutex // held while writing, so that status does not wait for the disk

	mu        sync.Mutex
	crashes   map[trial]unfinishedTrial // from earlier processes
	running   map[trial]int
	dismissed bool // the crashes are no longer reported
}

func openTrialLog(disk *store.Store, log *slog.Logger) *trialLog {
	t := &trialLog{disk: disk, log: log, crashes: map[trial]unfinishedTrial{}, running: map[trial]int{}}
	var saved []unfinishedTrial
	if g, err := disk.Load(trialsBlob); err == nil && json.Unmarshal(g.Data, &saved) == nil { // a power loss may damage it
		slices.SortFunc(saved, func(a, b unfinishedTrial) int { return b.At.Compare(a.At) })
		for _, u := range saved[:min(len(saved), maxTrials)] {
			t.crashes[u.trial] = u
		}
	}
	return t
}

// run runs a trial. If do panics, the trial stays unfinished.
func (t *trialLog) run(k trial, do func()) {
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
func (t *trialLog) update(change func()) {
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
		t.log.Debug("plan trials not saved", "error", err)
	}
}

func (t *trialLog) save(unfinished []unfinishedTrial) error {
	if len(unfinished) == 0 {
		return t.disk.Remove(trialsBlob)
	}
	data, err := json.Marshal(unfinished)
	if err != nil {
		return err
	}
	return t.disk.SaveUnsynced(trialsBlob, data)
}

// crashError is the error for a plan that is not compiled because the node has died on it.
type crashError struct{ error }

func (e crashError) Unwrap() error { return e.error }

func isCrashError(err error) bool {
	_, is := errors.AsType[crashError](err)
	return is
}

// refusal returns an error if the node has died on a plan too often.
func (t *trialLog) refusal(hash string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, stage := range []string{compiling, applying} {
		if u := t.crashes[trial{hash, stage}]; u.Count >= maxCrashes {
			return crashError{api.Errorf(api.Conflict, "the node died %d times while %s the plan with hash %.12s, "+
				"probably for lack of memory. Apply a smaller plan, or give the node more memory and restart it", u.Count, stage, hash)}
		}
	}
	return nil
}

// allowRetry gives each refused plan one more trial, and reports whether there was any.
func (t *trialLog) allowRetry() bool {
	refused := slices.DeleteFunc(t.list(), func(u unfinishedTrial) bool { return u.Count < maxCrashes })
	for _, u := range refused {
		u.Count = maxCrashes - 1
		t.update(func() { t.crashes[u.trial] = u })
	}
	return len(refused) > 0
}

// list returns the crashes, newest first.
func (t *trialLog) list() []unfinishedTrial {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.SortedFunc(maps.Values(t.crashes), func(a, b unfinishedTrial) int { return b.At.Compare(a.At) })
}

// recentCrash returns the crash to report, if there is one.
func (t *trialLog) recentCrash() (unfinishedTrial, bool) {
	all := t.list()
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(all) == 0 || t.dismissed || time.Since(all[0].At) > crashReportTime {
		return unfinishedTrial{}, false
	}
	return all[0], true
}

func (t *trialLog) dismiss() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.dismissed = true
}

// tryCompile is the compiler's Guard. The active plan needs no trial, because it has passed one.
func (pl *Plans) tryCompile(hash string, compile func()) error {
	l := pl.current.Load()
	if l != nil && l.Version.Hash == hash {
		compile()
		return nil
	}
	if l == nil && time.Since(pl.group.Started()) > noPlanRetryDelay {
		pl.trials.allowRetry()
	}
	if err := pl.trials.refusal(hash); err != nil {
		return err
	}
	pl.trials.run(trial{hash, compiling}, compile)
	return nil
}

// Serve calls Options.Serve for a plan that this process has not served yet.
func (pl *Plans) Serve(g *current.Generation, durable bool, rejected string) {
	pl.trials.run(trial{g.Version.Hash, applying}, func() {
		pl.opts.Serve(g, durable, rejected)
		pl.current.Flush() // waits for the gateway
	})
}

const crashFormat = "this node died while %s the plan with hash %.12s. Check whether it ran out of memory"

// announceCrash records an event if the last process died in a trial.
func (pl *Plans) announceCrash() {
	if u, ok := pl.trials.recentCrash(); ok {
		pl.log.Error("node died while loading a plan", "stage", u.Stage, "hash", u.Hash, "times", u.Count)
		pl.event(catalogue.PlanCrashed, "plan", crashFormat, u.Stage, u.Hash)
	}
}

func (pl *Plans) reportCrash(add problems.Add) {
	if u, ok := pl.trials.recentCrash(); ok {
		add(catalogue.PlanCrashed, "plan", crashFormat, u.Stage, u.Hash)
	}
}
