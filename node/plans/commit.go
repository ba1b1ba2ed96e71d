package plans

import (
	"context"
	"encoding/json"
	"strings"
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

	fileHash string        // of this node's file, to be remembered with the plan; may be empty
	dismiss  *replica.Span // superseded plans that are dismissed
}

// byFile is the author of plans that were read from the primary's file.
const byFile = "file"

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
		return api.AnswerChanges{}, api.Errorf(api.Unavailable, "nothing has changed: checking the plan at other nodes: %v", err)
	}
	if len(held.Dangers)+len(held.Refusals) > 0 {
		pl.hold(held)
		return api.AnswerChanges{}, held
	}
	previous, _ := pl.members.Replicas.Newest()
	h := pl.headFor(g, before, previous, p)
	if p.term != 0 && p.fileHash != "" { // first, so that a crash cannot leave a primary without this record
		pl.rememberFile(p.fileHash, p.term)
	}
	if err := pl.writeHead(g, h, p); err != nil {
		return api.AnswerChanges{}, err
	}
	pl.held.Store(nil)
	pl.Refused.Store(nil)
	if p.term != 0 {
		pl.proposed.Store(true) // the promotion has looked at the file
	}
	pl.record(g, h)
	if pl.Clustered() && previous.Version().Compare(h.Parent) > 0 { // this node could not serve it
		pl.recordSuperseded(pl.entryFor(previous))
	}
	diff := pl.replace(before, g)
	if after := pl.current.Load(); before != nil && after != nil {
		pl.shifts.Note(h.At, current.Shift(before, after.Snapshot, g))
	}
	pl.noteFile(p.fileHash, g)
	pl.members.Broadcast(replica.KindPlan, pl.headMessages()...)
	return diff, nil
}

// noteFile remembers the content of this node's file after a commit, and reports
// it if it differs from the new plan.
func (pl *Plans) noteFile(hash string, g *current.Generation) {
	switch {
	case hash == g.Version.Hash:
		pl.rememberFile(hash, g.Version.Term)
		pl.ignored.Store(nil)
	case hash != "" && hash == pl.known.Hash:
		pl.ignore(hash)
	}
}

// headFor makes the head of g, which replaces the plan before. previous is the
// newest head so far.
func (pl *Plans) headFor(g *current.Generation, before *current.Live, previous replica.Head, p proposal) replica.Head {
	h := replica.Head{
		Term: g.Version.Term, Seq: g.Version.Seq, Hash: g.Version.Hash, Writer: pl.members.Replicas.Id(), At: time.Now().UTC(),
		By: headText(p.by), Reason: headText(p.reason), Source: headText(p.source), Resolved: pl.resolvedBy(previous, p),
	}
	if before != nil && !before.Provisional() {
		h.Parent = before.Version
		parent := previous
		if parent.Version() != h.Parent {
			entry, _ := pl.entryOf(h.Parent)
			parent = replica.Head{Term: h.Parent.Term, Seq: h.Parent.Seq, Writer: entry.WriterID, Lineage: entry.Lineage}
		}
		h.Lineage = parent.Ancestry()
	}
	h.Lineage = h.Lineage.With(replica.Span{Term: h.Term, Writer: h.Writer, First: h.Seq, Last: h.Seq})
	return h
}

// headText makes a text fit into a head.
func headText(s string) string {
	return replica.Cut(strings.ToValidUTF8(s, "\uFFFD"), replica.MaxHeadText)
}

// checkReason refuses a reason that does not fit into a head.
func checkReason(reason string) error {
	if len(reason) > replica.MaxHeadText {
		return api.Errorf(api.Invalid, "reason %.20q…: has %d bytes in UTF-8, must have at most %d", reason, len(reason), replica.MaxHeadText)
	}
	return nil
}

// writeHead makes h the newest head, which commits the plan g. If it fails,
// nothing has changed. The document is saved first, so that a node that crashes
// afterwards finds it by the head.
func (pl *Plans) writeHead(g *current.Generation, h replica.Head, p proposal) error {
	if !pl.Clustered() {
		return nil
	}
	body, err := json.Marshal(h)
	if err != nil {
		return err
	}
	bypass := p.bypass
	if p.by == byFile { // the file is read again after a restart
		bypass = []string{members.RuleStored}
	}
	if err := pl.archive(g); err != nil && pl.members.MustStore(bypass) {
		return members.NotStored(err)
	}
	r := pl.members.Replicas
	draft := members.Draft{Key: replica.HeadKey, Version: cluster.Version{Major: h.Term, Minor: h.Seq}, Body: body}
	if err := members.KeepFirst(pl.members, replica.HeadBlob, r.Plans, bypass, draft); err != nil {
		return err
	}
	_, _, err = r.Plans.Write(r.Self, draft.Key, draft.Version, draft.Body)
	_ = pl.members.Store(replica.KindPlan) // after an error, this removes the draft from disk
	if err != nil {
		return api.Errorf(api.Conflict, "nothing has changed because another node was promoted meanwhile; try again (%v)", err)
	}
	return nil
}

// announceAgain writes the head of the plan in service if this node wrote that
// plan and its head is not on disk.
func (pl *Plans) announceAgain(ctx context.Context) {
	if _, _, missing := pl.headMissing(); !missing || pl.take(ctx) != nil {
		return
	}
	defer pl.give()
	previous, l, missing := pl.headMissing()
	if !missing {
		return
	}
	p := proposal{bundle: l.Bundle, source: l.Source, by: "restart", bypass: []string{members.RuleStored}}
	h := pl.headFor(l.Generation, nil, previous, p)
	h.Parent = previous.Version()
	h.Lineage = previous.Ancestry().With(replica.Span{Term: h.Term, Writer: h.Writer, First: previous.Seq + 1, Last: h.Seq})
	if err := pl.writeHead(l.Generation, h, p); err != nil {
		pl.Log.Error("plan not announced to peers", "error", err)
		return
	}
	pl.record(l.Generation, h)
	pl.members.Broadcast(replica.KindPlan, pl.headMessages()...)
}

// headMissing reports whether the plan in service is newer than the newest head
// and belongs to this node's term as primary.
func (pl *Plans) headMissing() (h replica.Head, l *current.Live, missing bool) {
	l = pl.current.Load() // before the head, which a commit writes first
	h, known := pl.members.Replicas.Newest()
	return h, l, known && l != nil && h.Writer == pl.members.Replicas.Id() && l.Version.Term == h.Term && l.Version.Seq > h.Seq
}
