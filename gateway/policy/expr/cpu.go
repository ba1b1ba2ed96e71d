package expr

import (
	parsed "regexp/syntax"
	"time"
)

// lightSteps is the work that a request may do without a turn on the CPU. It takes a few
// milliseconds at most.
const lightSteps = 500

// CPU schedules the evaluations that need much CPU time. Other evaluations never call it.
type CPU interface {
	// Acquire waits for a turn, unless the request has one. It returns false if the request has
	// waited too long.
	Acquire() bool
	// Release ends the turn, if the request has one.
	Release()
	// Waited returns how long the request has waited for turns.
	Waited() time.Duration
}

// CPURefused reports whether an evaluation has failed because it got no turn on the CPU.
func (x *Context) CPURefused() bool { return x.cpuRefused }

// compute counts work, before it is done if its size is known. It waits for a turn on the CPU once
// the request has done more than lightSteps since its last turn.
func (x *Context) compute(steps int) {
	if x != nil && x.metered && x.CPU != nil {
		if x.work += steps; x.work > lightSteps {
			x.acquireCPU()
		}
	}
}

func (x *Context) acquireCPU() {
	if !x.CPU.Acquire() {
		x.cpuRefused = true
		panic(fail(Limit, "The gateway has no CPU time available for this request."))
	}
}

// endComputing ends the turn of an evaluation. uncounted are its last steps, which count towards
// the next evaluation.
func (x *Context) endComputing(uncounted int) {
	if x == nil || x.CPU == nil {
		return
	}
	if x.work > lightSteps {
		x.CPU.Release()
		x.work = 0
	}
	x.work += uncounted
}

func (x *Context) waitedForCPU() time.Duration {
	if x == nil || x.CPU == nil {
		return 0
	}
	return x.CPU.Waited()
}

// Compute counts steps of a template's own work, and may wait for a turn on the CPU. They do not
// count toward the step limit.
func (in Inspector) Compute(steps int) { in.f.x.compute(steps) }

// SearchSteps returns the steps that it takes to search a text for a pattern in Go's syntax.
func SearchSteps(pattern string) func(text string) int {
	instructions := 0
	if tree, err := parsed.Parse(pattern, parsed.Perl); err == nil {
		instructions = sizeOfPattern(tree).instructions
	}
	return func(text string) int { return searchSteps(text, instructions) }
}
