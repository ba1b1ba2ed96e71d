package plans

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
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
	pl.Refused.Store(nil)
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
