package playbook

import (
	"cmp"
	"slices"
	"time"

	"meridian/routing"
)

// Status is how far a step has got.
type Status string

// The statuses of an entry.
const (
	Running Status = "running"
	Waiting Status = "waiting" // for an operator
	Done    Status = "done"
	Skipped Status = "skipped"
	Failed  Status = "failed"
	Aborted Status = "aborted"
	// Alarm records that a signal or a service has failed during a drill. It is never the head of a run.
	Alarm Status = "alarm"
)

// Interrupted is the Text of a step that failed because an operator ended it, or because its node shut down.
const Interrupted = "it was interrupted"

// Entry is one attempt at a step, or an operator's decision about it.
type Entry struct {
	Turn   int       `json:"turn"`
	Step   int       `json:"step"` // index in Run.Steps
	Status Status    `json:"status"`
	Node   string    `json:"node"`
	By     string    `json:"by,omitempty"` // set in the first entry of a turn
	Reason string    `json:"reason,omitempty"`
	Began  time.Time `json:"began"`
	Ended  time.Time `json:"ended,omitzero"`
	Text   string    `json:"text,omitempty"` // the result, or what the step is waiting for
	// Open is true if a call may have reached its webhook, which has not responded.
	Open bool `json:"open,omitempty"`
	// Recovery is how long a move took until the clients of its services were served at the destination.
	Recovery time.Duration `json:"recovery,omitempty"`
	// Cached is the part of Recovery in which clients without gateways followed their cached answers.
	Cached time.Duration `json:"cached,omitempty"`
}

// Passed reports whether the run continues after the entry's step.
func (e *Entry) Passed() bool { return e.Status == Done || e.Status == Skipped }

// compare orders entries. Two operators on different nodes can begin the same turn. An abort then wins, and
// otherwise the node with the greater name.
func (e *Entry) compare(o *Entry) int {
	aborts := func(e *Entry) int { return slices.Index([]Status{Aborted}, e.Status) }
	return cmp.Or(e.Turn-o.Turn, aborts(e)-aborts(o), cmp.Compare(e.Node, o.Node), e.Step-o.Step, e.Ended.Compare(o.Ended))
}

// Run is a playbook that has been started. It is not modified after NewRun.
type Run struct {
	Playbook *Playbook
	RealLoss bool
	Steps    []Step
	Log      []Entry // without alarms, with the head last
	Alarms   []Entry // oldest first
}

// NewRun returns the run that the entries of all nodes describe, or nil if none is about one of its steps.
func NewRun(p *Playbook, realLoss bool, entries []Entry) *Run {
	r := &Run{Playbook: p, RealLoss: realLoss, Steps: p.Sequence(realLoss)}
	for _, e := range entries {
		switch {
		case e.Step < 0 || e.Step >= len(r.Steps):
		case e.Status == Alarm:
			r.Alarms = append(r.Alarms, e)
		default:
			r.Log = append(r.Log, e)
		}
	}
	if len(r.Log) == 0 {
		return nil
	}
	slices.SortFunc(r.Log, func(a, b Entry) int { return a.compare(&b) })
	slices.SortFunc(r.Alarms, func(a, b Entry) int { return a.Began.Compare(b.Began) })
	return r
}

// Head returns the entry that decides the state of the run.
func (r *Run) Head() *Entry { return &r.Log[len(r.Log)-1] }

// Position returns the index of the current step, which is len(r.Steps) once all have passed.
func (r *Run) Position() int {
	if r.Head().Passed() {
		return r.Head().Step + 1
	}
	return r.Head().Step
}

// Ended reports whether the run is complete or aborted.
func (r *Run) Ended() bool { return r.Position() == len(r.Steps) || r.Head().Status == Aborted }

// Executing reports whether the node of the head should be executing steps.
func (r *Run) Executing() bool {
	return !r.Ended() && (r.Head().Passed() || r.Head().Status == Running)
}

// Stay returns the index of the step between the way out and the way back.
func (r *Run) Stay() int {
	return slices.IndexFunc(r.Steps, func(s Step) bool { return s.Kind == Stay })
}

// Returning reports whether the way back has begun.
func (r *Run) Returning() bool { return r.Position() > r.Stay() }

// WaysBack returns how often the way back has been started.
func (r *Run) WaysBack() int {
	turns := map[int]bool{}
	for _, e := range r.Log {
		if e.Step == r.Stay() && e.Passed() {
			turns[e.Turn] = true
		}
	}
	return len(turns)
}

// Latest returns the last entry about a step, or nil. An abort counts only if there is no other.
func (r *Run) Latest(step int) (latest *Entry) {
	for i := range r.Log {
		if e := &r.Log[i]; e.Step == step && (e.Status != Aborted || latest == nil || latest.Ended.IsZero()) {
			latest = e
		}
	}
	return latest
}

// OpenCall returns a call whose webhook may still be working. A timeout does not end that, and neither does the
// failure of a later attempt. A node that is not in contact may have got further than the log shows, even if the
// run has been aborted since.
func (r *Run) OpenCall(inContact []string) (step int, open bool) {
	var last Entry
	for _, e := range r.Log {
		settles := func(o Entry) bool { return o.Step == e.Step && o.Passed() && o.Turn >= e.Turn }
		if e.Open && !slices.ContainsFunc(r.Log, settles) {
			return e.Step, true
		}
		if e.Status != Aborted {
			last = e
		}
	}
	if step = last.Step; last.Passed() {
		step++
	}
	unheard := (last.Passed() || last.Status == Running) && !slices.Contains(inContact, last.Node)
	for ; unheard && step < len(r.Steps) && !r.Steps[step].Waits(); step++ {
		if r.Steps[step].Kind == Call {
			return step, true
		}
	}
	return 0, false
}

// PendingAlarm returns an alarm that no operator has responded to, or nil.
func (r *Run) PendingAlarm() *Entry {
	if i := slices.IndexFunc(r.Alarms, func(a Entry) bool { return a.Turn >= r.Head().Turn }); i >= 0 {
		return &r.Alarms[i]
	}
	return nil
}

// Switched lists the services that a run moves out. The name "" stands for the whole location.
func (r *Run) Switched() []routing.ProfileName {
	if r.RealLoss {
		return append(Moved(r.Playbook.Steps), "")
	}
	return Moved(r.Playbook.Steps)
}

// Away reports whether the run has begun to move one of Switched, and has not moved it back.
func (r *Run) Away(name routing.ProfileName) bool {
	_, begun := r.lastStepOf(name)
	return begun && !r.Returned(name)
}

// Returned reports whether the way back has moved one of Switched.
func (r *Run) Returned(name routing.ProfileName) bool {
	i, begun := r.lastStepOf(name)
	return begun && i > r.Stay() && r.Steps[i].Kind != Pause && r.Latest(i).Status == Done
}

// lastStepOf returns the last step that has begun for one of Switched.
func (r *Run) lastStepOf(name routing.ProfileName) (step int, found bool) {
	for i, s := range slices.Backward(r.Steps) {
		whole := name == "" && (s.Kind == Disable || s.Kind == Enable)
		if (whole || slices.Contains(s.Services, name)) && r.Latest(i) != nil {
			return i, true
		}
	}
	return 0, false
}

// Destination returns where a step moves the services with singleActive.
func (r *Run) Destination(step int) routing.LocationName {
	if step > r.Stay() {
		return r.Playbook.From
	}
	return r.Playbook.To
}

// PausedAt lists the services that should be paused when a step begins.
func (r *Run) PausedAt(step int) []routing.ProfileName {
	var before []Step
	for i, s := range r.Steps[:step] {
		if e := r.Latest(i); s.Kind == Stay {
			before = nil
		} else if s.Kind != Pause || e == nil || e.Status != Skipped {
			before = append(before, s)
		}
	}
	return Paused(before)
}

// Reversible reports whether an abort may undo the moves. That ends with the first step that can involve a
// database, and it never holds in a real loss or on the way back. With unheard, a node may have executed the steps
// up to the next one that waits for an operator, although the log does not show them.
func (r *Run) Reversible(unheard bool) bool {
	last := 0
	for _, e := range r.Log {
		if e.Status != Aborted {
			last = max(last, e.Step)
		}
		if unheard && (e.Passed() || e.Status == Running) {
			rest := append(slices.Clone(r.Steps[e.Step+1:]), Step{Kind: Stay})
			last = max(last, e.Step+slices.IndexFunc(rest, Step.Waits))
		}
	}
	return !r.RealLoss && !r.Returning() && !slices.ContainsFunc(r.Steps[:last+1], func(s Step) bool {
		singleActive, _ := r.Playbook.Split(s.Services)
		return s.Kind == Call || len(singleActive) > 0
	})
}
