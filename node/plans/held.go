package plans

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/current"
	"meridian/node/usage"
)

// HeldPlan is the error of a plan that compiles here and is still not put into
// service.
type HeldPlan struct {
	At       time.Time
	Version  intent.PlanVersion
	Dangers  []current.Danger
	Refusals []refusal
}

// refusal are the problems that another node finds in a plan.
type refusal struct {
	Node     cluster.NodeID `json:"node"`
	Name     string         `json:"name"`
	Problems []problemLine  `json:"problems"`
}

// problemLine is one finding about a document.
type problemLine struct {
	File    string `json:"file,omitempty"`
	Line    int    `json:"line,omitempty"`
	Column  int    `json:"column,omitempty"`
	Path    string `json:"path,omitempty"`
	Message string `json:"message"`
	Warning bool   `json:"warning,omitempty"`
}

// String returns it on one line, with its place if it has one.
func (p problemLine) String() string {
	if p.File == "" {
		return p.Message
	}
	return configs.Problem{File: p.File, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message, Warning: p.Warning}.String()
}

// Error lists everything that holds the plan.
func (h *HeldPlan) Error() string {
	var parts []string
	for _, d := range h.Dangers {
		parts = append(parts, d.Text+" ("+d.Rule+")")
	}
	for _, r := range h.Refusals {
		for _, p := range r.Problems {
			parts = append(parts, "node "+r.Name+" cannot compile it: "+p.String())
		}
	}
	return "plan held: " + strings.Join(parts, "; ")
}

// problemsOf splits an error of the compiler into its problems.
func problemsOf(err error) []problemLine {
	var problems configs.Problems
	if !errors.As(err, &problems) {
		return []problemLine{{Message: err.Error()}}
	}
	var out []problemLine
	for _, p := range problems {
		out = append(out, problemLine{File: p.File, Line: p.Line, Column: p.Column, Path: p.Path, Message: p.Message, Warning: p.Warning})
	}
	return out
}

// hold records a plan that was held, and reports it.
func (pl *Plans) hold(h *HeldPlan) {
	pl.held.Store(h)
	pl.Log.Error("plan held, keeping previous", "serial", h.Version.Seq, "error", h)
	pl.Journal.Event("plan_held", "plan", "plan %d is held, nothing changes: %s", h.Version.Seq, h.Error())
}

// dangers lists what a plan would do now that must not happen by accident.
func (pl *Plans) dangers(before *current.Live, g *current.Generation, bypass []string) []current.Danger {
	dangers := current.Dangers(before, g, pl.members.Replicas.Held(), pl.shifts.Lately(time.Now()), bypass)
	if before == nil || before.Provisional() || slices.Contains(bypass, current.RuleTraffic) {
		return dangers
	}
	return append(dangers, usage.Check(pl.Running(), pl.members, before.Generation, g)...)
}

// holdAtStart holds the document that a node without a cluster starts with, if it
// removes something that had traffic under the saved plan. saved may be nil.
func (pl *Plans) holdAtStart(saved, g *current.Generation) error {
	if saved == nil || pl.Clustered() { // a cluster checks the document when its primary commits it
		return nil
	}
	dangers := usage.Check(pl.Running(), pl.members, saved, g)
	if len(dangers) == 0 {
		return nil
	}
	held := &HeldPlan{At: time.Now(), Version: g.Version, Dangers: dangers}
	pl.hold(held)
	return held
}

// askOthers has every reachable node compile a plan, and returns the problems
// of those that cannot. Nodes keep the compiled plan, so that applying it is
// quick.
func (pl *Plans) askOthers(ctx context.Context, g *current.Generation) []refusal {
	peers := pl.members.Reachable()
	if len(peers) == 0 {
		return nil
	}
	body, err := g.Bundle.Encode()
	if err != nil {
		return []refusal{{Node: pl.members.Replicas.Id(), Name: pl.Config.Name, Problems: problemsOf(err)}}
	}
	ctx, cancel := context.WithTimeout(ctx, compileTime)
	defer cancel()
	var mu sync.Mutex
	var out []refusal
	var asked sync.WaitGroup
	for _, peer := range peers {
		asked.Go(func() {
			answer, err := pl.members.CallAlive(ctx, peer.ID, callCompile, body)
			var r refusal
			if err == nil {
				err = json.Unmarshal(answer, &r)
			}
			if err != nil { // the peer compiles the plan on receipt
				pl.Log.Warn("plan not checked by peer", "serial", g.Version.Seq, "peer", peer.Name, "error", err)
				return
			}
			if len(r.Problems) == 0 {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			r.Node, r.Name = peer.ID, peer.Name
			place(r.Problems, g.Bundle)
			out = append(out, r)
		})
	}
	asked.Wait()
	return out
}

// place gives problems that another node found in a plan their place in the
// author's files: that node has only the canonical form.
func place(found []problemLine, plan *configs.Bundle) {
	for i := range found {
		if p := &found[i]; p.File == sentPlan {
			p.File, p.Line, p.Column = plan.Place(p.Path)
		}
	}
}

// sentPlan is the file name under which a plan from another node is compiled.
const sentPlan = "plan"

// compileTime is how long other nodes may take to compile a plan.
const compileTime = 20 * time.Second

// compileAsked compiles a plan for its writer, and keeps it until it is
// announced.
func (pl *Plans) compileAsked(_ context.Context, writer cluster.NodeID, body []byte) ([]byte, error) {
	b, err := configs.DecodeBundle(sentPlan, body)
	var g *current.Generation
	if err == nil {
		g, err = pl.Compiler.Compile(b, "cluster", intent.PlanVersion{}, pl.current.Load().Lend())
	}
	if err == nil {
		err = pl.locksOut(g, writer)
	}
	if err != nil {
		return json.Marshal(refusal{Problems: problemsOf(err)})
	}
	pl.tried.Store(g)
	return json.Marshal(refusal{})
}
