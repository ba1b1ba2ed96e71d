package plans

import (
	"errors"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs/yamldoc"
	"meridian/node/state/safety"
)

// HeldPlan is the error for a plan that compiles on this node but is not applied,
// because it fails a safety check or another node cannot compile it.
type HeldPlan struct {
	At         time.Time
	Version    intent.PlanVersion
	Dangers    []safety.Violation
	Warnings   []api.Finding // they do not hold the plan
	Rejections []api.PlanRefusal
}

// formatProblem formats a problem on one line, with its position if it has one.
func formatProblem(p api.PlanProblem) string {
	if p.File == "" {
		return p.Message
	}
	return yamldoc.Problem{File: p.File, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message, Warning: p.Warning}.String()
}

// Error lists all the reasons why the plan is held.
func (h *HeldPlan) Error() string { return "plan held: " + h.reasons() }

func (h *HeldPlan) reasons() string {
	var parts []string
	for _, d := range h.Dangers {
		parts = append(parts, d.Text+" ("+d.Rule+")")
	}
	for _, r := range h.Rejections {
		for _, p := range r.Problems {
			parts = append(parts, "node "+r.Name+" cannot compile it: "+formatProblem(p))
		}
	}
	return strings.Join(parts, "; ")
}

// isHeldBy reports whether the plan fails any of the given safety checks. h may be nil.
func (h *HeldPlan) isHeldBy(rules ...string) bool {
	return h != nil && slices.ContainsFunc(h.Dangers, func(v safety.Violation) bool { return slices.Contains(rules, v.Rule) })
}

// problemsOf splits a compiler error into individual problems.
func problemsOf(err error) []api.PlanProblem {
	problems, ok := errors.AsType[yamldoc.Problems](err)
	if !ok {
		return []api.PlanProblem{{Message: err.Error()}}
	}
	var out []api.PlanProblem
	for _, p := range problems {
		out = append(out, api.PlanProblem{File: p.File, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message, Warning: p.Warning})
	}
	return out
}

// Reason formats the error of a rejected document, leaving out its warnings.
func Reason(err error) string {
	var problems yamldoc.Problems
	if !errors.As(err, &problems) {
		return err.Error()
	}
	return slices.DeleteFunc(slices.Clone(problems), func(p yamldoc.Problem) bool { return p.Warning }).Error()
}
