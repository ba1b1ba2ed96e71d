package plans

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/intent"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/replica"
)

// proposal is a plan that is to be put into service.
type proposal struct {
	bundle *configs.Bundle
	amend  func(*current.Live) (*configs.Bundle, error) // makes the bundle from what is in service; nil: it is set
	source string
	by     string
	reason string
	bypass []string // rules of dangers that are overridden
	term   uint64   // of a promotion; 0: the present term
}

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

// commit makes a plan the newest of the service. The caller holds the turn to
// load, and this node writes the plan. Everything that can fail is done before
// anything live is touched.
func (pl *Plans) commit(ctx context.Context, before *current.Live, p proposal) (api.AnswerChanges, error) {
	v, err := pl.versionToCommit(p.term)
	if err != nil {
		return api.AnswerChanges{}, err
	}
	g, err := pl.Compiler.Compile(p.bundle, p.source, v, before.Lend())
	if err != nil {
		return api.AnswerChanges{}, err
	}
	held := &HeldPlan{At: time.Now(), Version: g.Version, Dangers: pl.dangers(before, g, p.bypass)}
	if len(held.Dangers) == 0 {
		held.Refusals = pl.askOthers(ctx, g)
	}
	if err := ctx.Err(); err != nil { // refusals may be missing
		return api.AnswerChanges{}, fmt.Errorf("checking the plan at other nodes: %w", err)
	}
	if len(held.Dangers)+len(held.Refusals) > 0 {
		pl.hold(held)
		return api.AnswerChanges{}, held
	}
	if p.source == "api" && len(pl.members.Reachable()) == 0 { // a plan from a file is read again after a restart
		if err := pl.write(g); err != nil {
			return api.AnswerChanges{}, members.NotStored(err)
		}
	}
	pl.held.Store(nil)
	h := replica.Head{
		Term: g.Version.Term, Seq: g.Version.Seq, Hash: g.Version.Hash, Writer: pl.members.Replicas.Id(),
		At: time.Now().UTC(), By: p.by, Reason: p.reason, Source: p.source,
	}
	diff := pl.replace(before, g)
	if after := pl.current.Load(); before != nil && after != nil {
		pl.shifts.Note(h.At, current.Shift(before, after.Snapshot, g))
	}
	pl.record(g, h)
	return diff, pl.announce(h)
}

// hold records a plan that was held, and reports it.
func (pl *Plans) hold(h *HeldPlan) {
	pl.held.Store(h)
	pl.Log.Error("plan held, keeping previous", "serial", h.Version.Seq, "error", h)
	pl.Journal.Event("plan_held", "plan", "plan %d is held, nothing changes: %s", h.Version.Seq, h.Error())
}

// announce sends the head of the plan in service to the other nodes.
func (pl *Plans) announce(h replica.Head) error {
	if !pl.Clustered() {
		return nil
	}
	body, err := json.Marshal(h)
	if err != nil {
		return err
	}
	message, _, err := pl.members.Replicas.Plans.Write(pl.members.Replicas.Self, replica.HeadKey, cluster.Version{Major: h.Term, Minor: h.Seq}, body)
	if err != nil {
		return fmt.Errorf("signing the plan: %w", err)
	}
	_ = pl.members.Store(replica.KindPlan)
	pl.members.Broadcast(replica.KindPlan, message)
	return nil
}

// announceAgain sends it again at start: this node may have written the plan
// and stopped before it could announce it.
func (pl *Plans) announceAgain(ctx context.Context) {
	h, known := pl.members.Replicas.Newest()
	l := pl.current.Load()
	if !known || l == nil || h.Writer != pl.members.Replicas.Id() || l.Version.Compare(h.Version()) <= 0 || pl.take(ctx) != nil {
		return
	}
	defer pl.give()
	h, _ = pl.members.Replicas.Newest()
	if l = pl.current.Load(); l.Version.Compare(h.Version()) <= 0 {
		return
	}
	next := replica.Head{
		Term: l.Version.Term, Seq: l.Version.Seq, Hash: l.Version.Hash, Writer: h.Writer, At: time.Now().UTC(), By: "restart", Source: l.Source,
	}
	pl.record(l.Generation, next)
	if err := pl.announce(next); err != nil {
		pl.Log.Error("plan not announced to peers", "error", err)
	}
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

// TakeUp puts the newest known plan into service, unless it is already.
func (pl *Plans) TakeUp(ctx context.Context) error {
	if lesser := pl.members.Replicas.Fork.Swap(nil); lesser != nil {
		pl.forkSeen(lesser.Version(), lesser.Writer)
	}
	h, known := pl.members.Replicas.Newest()
	if !known || pl.serves(h.Version()) {
		return nil
	}
	if err := pl.recentFailure(h); err != nil {
		return err
	}
	if err := pl.take(ctx); err != nil {
		return err
	}
	defer pl.give()
	if h, _ = pl.members.Replicas.Newest(); pl.serves(h.Version()) {
		return nil
	}
	before := pl.current.Load()
	g, err := pl.fetched(ctx, h, before)
	if err == nil {
		err = pl.locksOut(g, h.Writer)
	}
	if err != nil {
		pl.refuse(h, err)
		return err
	}
	pl.Refused.Store(nil)
	pl.replace(before, g)
	pl.record(g, h)
	_ = pl.members.Store(replica.KindPlan)
	return nil
}

// dangers lists what a plan would do now that must not happen by accident.
func (pl *Plans) dangers(before *current.Live, g *current.Generation, bypass []string) []current.Danger {
	return current.Dangers(before, g, pl.members.Replicas.Held(), pl.shifts.Lately(time.Now()), bypass)
}

// retryCompile is how long after a failure to compile a plan here it is tried
// again: secrets or files that it needs may have arrived.
const retryCompile = 15 * time.Second

// recentFailure returns why a plan failed to compile here a moment ago; nil: it was
// not tried.
func (pl *Plans) recentFailure(h replica.Head) error {
	r := pl.Refused.Load()
	if r == nil || !r.wrong || r.version != h.Version() || time.Since(r.at) > retryCompile {
		return nil
	}
	return errors.New(r.why)
}

// serves reports whether a plan, or a newer one, is in service.
func (pl *Plans) serves(v intent.PlanVersion) bool {
	l := pl.current.Load()
	return l != nil && l.Version.Compare(v) >= 0
}

// refusedPlan is a plan that this node cannot serve.
type refusedPlan struct {
	version intent.PlanVersion
	why     string
	wrong   bool // it does not compile; else it could not be fetched
	at      time.Time
}

// refuse keeps the present plan in service and reports why.
func (pl *Plans) refuse(h replica.Head, err error) {
	var problems configs.Problems
	if !errors.As(err, &problems) && pl.members.Replicas.NewestAge() < fetchTime { // this node may not know yet which nodes have the plan
		pl.Log.Info("newest plan not fetched yet", "serial", h.Seq, "error", err)
		return
	}
	before := pl.Refused.Swap(&refusedPlan{version: h.Version(), why: Reason(err), wrong: errors.As(err, &problems), at: time.Now()})
	if before == nil || before.version != h.Version() || before.why != Reason(err) {
		pl.Log.Error("newest plan not applied, keeping previous", "serial", h.Seq, "error", err)
		pl.Journal.Event("plan_refused", "plan", "plan %d cannot be served here, the last one stays: %s", h.Seq, Reason(err))
	}
}

// fetched returns the newest plan compiled: as it was compiled for its writer,
// from the history on disk, or from another node.
func (pl *Plans) fetched(ctx context.Context, h replica.Head, before *current.Live) (*current.Generation, error) {
	if g := pl.tried.Swap(nil); g != nil && g.Version.Hash == h.Hash && g.Current() && pl.Compiler.Lists(g) {
		return g.As(h.Version(), "cluster"), nil
	}
	if before != nil && before.Version.Hash == h.Hash {
		return before.As(h.Version(), before.Source), nil
	}
	b, err := pl.fetch(ctx, h)
	if err != nil {
		return nil, fmt.Errorf("fetching plan %d: %w", h.Seq, err)
	}
	return pl.Compiler.Compile(b, "cluster", h.Version(), before.Lend())
}

// fetch gets a plan's bundle from a node that has it, its writer first.
func (pl *Plans) fetch(ctx context.Context, h replica.Head) (*configs.Bundle, error) {
	if kept, err := pl.past(h.Version()); err == nil && kept.bundle.Hash == h.Hash {
		return kept.bundle, nil
	}
	var errs []error
	sources := []cluster.NodeID{h.Writer}
	for _, p := range append(pl.members.Reachable(), pl.members.Others()...) {
		if !slices.Contains(sources, p.ID) {
			sources = append(sources, p.ID)
		}
	}
	for _, id := range sources {
		b, err := pl.fetchFrom(ctx, id, h)
		if err == nil {
			return b, nil
		}
		errs = append(errs, fmt.Errorf("node %s: %w", pl.members.NameOf(id), err))
	}
	return nil, errors.Join(errs...)
}

// fetchTime is how long one node may take to send a plan.
const fetchTime = 10 * time.Second

func (pl *Plans) fetchFrom(ctx context.Context, id cluster.NodeID, h replica.Head) (*configs.Bundle, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	body, err := pl.members.CallAlive(ctx, id, callPlan, []byte(h.Hash))
	if err != nil {
		return nil, err
	}
	b, err := configs.DecodeBundle(sentPlan, body)
	if err != nil {
		return nil, err
	}
	if b.Hash != h.Hash {
		return nil, fmt.Errorf("plan with hash %.12s: want %.12s", b.Hash, h.Hash)
	}
	return b, nil
}

// handOver sends a plan's bundle to a node that requests it by its hash.
func (pl *Plans) handOver(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	hash := string(body)
	if l := pl.current.Load(); l != nil && l.Version.Hash == hash {
		return l.Bundle.Encode()
	}
	for _, p := range pl.history() {
		if p.Hash == hash {
			kept, err := pl.past(p.version())
			if err != nil {
				return nil, err
			}
			return kept.bundle.Encode()
		}
	}
	return nil, fmt.Errorf("plan with hash %.12s: not here", hash)
}

// Methods that nodes call at each other about plans.
const (
	callCompile = "compile" // compile a plan
	callPlan    = "plan"    // send a plan, by its hash
	callWrite   = "write"   // change the plan, as its writer
)
