package plans

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/current/safety"
)

// HeldPlan is the error for a plan that compiles on this node but is not applied,
// because it fails a safety check or another node cannot compile it.
type HeldPlan struct {
	At         time.Time
	Version    intent.PlanVersion
	Dangers    []safety.Violation
	Rejections []peerRejection
}

// peerRejection lists the problems that another node found in a plan.
type peerRejection struct {
	Node     cluster.NodeID    `json:"node"`
	Name     string            `json:"name"`
	Problems []documentProblem `json:"problems"`
}

// documentProblem is one error or warning in a service document.
type documentProblem struct {
	File    string `json:"file,omitempty"`
	Line    int    `json:"line,omitempty"`
	Column  int    `json:"column,omitempty"`
	Path    string `json:"path,omitempty"`
	Message string `json:"message"`
	Warning bool   `json:"warning,omitempty"`
}

// String formats the problem on one line, with its position if it has one.
func (p documentProblem) String() string {
	if p.File == "" {
		return p.Message
	}
	return configs.Problem{File: p.File, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message, Warning: p.Warning}.String()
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
			parts = append(parts, "node "+r.Name+" cannot compile it: "+p.String())
		}
	}
	return strings.Join(parts, "; ")
}

// problemsOf splits a compiler error into individual problems.
func problemsOf(err error) []documentProblem {
	var problems configs.Problems
	if !errors.As(err, &problems) {
		return []documentProblem{{Message: err.Error()}}
	}
	var out []documentProblem
	for _, p := range problems {
		out = append(out, documentProblem{File: p.File, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message, Warning: p.Warning})
	}
	return out
}

// hold records a plan that was held, and reports it unless it is already held for the same
// reasons.
func (pl *Plans) hold(h *HeldPlan) {
	if last := pl.held.Load(); last != nil && last.Version == h.Version && last.reasons() == h.reasons() {
		return
	}
	pl.held.Store(h)
	pl.log.Error("plan held, keeping previous", "serial", h.Version.Seq, "error", h)
	pl.event(catalogue.PlanHeld, "plan", "plan %d was held, and the active plan is unchanged: %s", h.Version.Seq, h.reasons())
}

// runSafetyChecks returns the checks that hold g, except those in bypass. If there are none
// and dryRun is false, it also creates the DNSSEC keys that g needs.
func (pl *Plans) runSafetyChecks(ctx context.Context, before *current.Live, g *current.Generation, bypass []string, dryRun bool) []safety.Violation {
	dangers := append(pl.checkRefused(before, g, bypass), pl.checkEffectOnTraffic(before, g, bypass, dryRun)...)
	return append(dangers, pl.checkDNSSEC(ctx, before.GenerationOrNil(), g, bypass, dryRun || len(dangers) > 0)...)
}

// isHeldBy reports whether the plan fails any of the given safety checks. h may be nil.
func (h *HeldPlan) isHeldBy(rules ...string) bool {
	return h != nil && slices.ContainsFunc(h.Dangers, func(v safety.Violation) bool { return slices.Contains(rules, v.Rule) })
}

// checkEffectOnTraffic runs the safety checks that do not concern DNSSEC.
func (pl *Plans) checkEffectOnTraffic(before *current.Live, g *current.Generation, bypass []string, dryRun bool) []safety.Violation {
	dangers := safety.Check(before, g, pl.opts.Held(), pl.shifts.LastMinute(time.Now()), bypass)
	if before == nil {
		return dangers
	}
	if before.Provisional() {
		bypass = append(slices.Clip(bypass), catalogue.CheckLiveTraffic)
	}
	return append(dangers, pl.checkLiveTraffic(before.Generation, g, bypass, dryRun)...)
}

// checkLiveTraffic runs the safety checks that protect whatever has recently had traffic.
func (pl *Plans) checkLiveTraffic(before, g *current.Generation, bypass []string, dryRun bool) (dangers []safety.Violation) {
	if !slices.Contains(bypass, catalogue.CheckLiveTraffic) {
		dangers = pl.opts.CheckTraffic(pl.group.Context(), before, g)
	}
	// A plan that is held for its dependencies is retried. A removal must not be, because it would
	// pass after an hour without traffic.
	if len(dangers) == 0 && !slices.Contains(bypass, catalogue.CheckDependencies) {
		dangers = pl.opts.CheckDependencies(pl.group.Context(), before, g, dryRun)
	}
	return dangers
}

// holdAtStart holds the document that a node starts with if it breaks something that had
// traffic under the saved plan, or fails a DNSSEC check. saved may be nil.
func (pl *Plans) holdAtStart(saved, g *current.Generation) error {
	ctx := pl.group.Context()
	var dangers []safety.Violation
	switch {
	case pl.opts.Clustered: // the other checks run when the primary commits the document
		dangers = pl.opts.DNSSEC.CheckUnsigning(ctx, saved, g, nil)
	case saved == nil: // there is no plan to fall back to, and importing a key needs a running node
		for _, d := range pl.checkDNSSEC(ctx, nil, g, nil, false) {
			pl.log.Error("dnssec keys not created", "reason", d.Text)
		}
	default:
		dangers = pl.checkLiveTraffic(saved, g, nil, false)
		dangers = append(dangers, pl.checkDNSSEC(ctx, saved, g, nil, len(dangers) > 0)...)
	}
	return pl.holdFor(g, dangers)
}

// holdFor holds g and returns a *HeldPlan, unless dangers is empty.
func (pl *Plans) holdFor(g *current.Generation, dangers []safety.Violation) error {
	if len(dangers) == 0 {
		return nil
	}
	held := &HeldPlan{At: time.Now(), Version: g.Version, Dangers: dangers}
	pl.hold(held)
	return held
}
