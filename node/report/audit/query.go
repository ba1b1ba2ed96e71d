package audit

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/node/base/history"
)

// Query returns the newest matching entries, and verifies the chains. q.Limit must be positive.
// Entries are ordered by the clocks of the nodes that wrote them.
func (c *Copies) Query(ctx context.Context, q api.AuditQuery) (api.ClusterAudit, error) {
	p, err := newPage(q)
	if err == nil {
		err = c.checkDisk(ctx)
	}
	if err != nil {
		return api.ClusterAudit{}, err
	}
	return history.Detach(ctx, c.queries, func() (api.ClusterAudit, error) { return c.query(ctx, p) })
}

// checkDisk fails if a write hangs, which would block a query until its client gives up.
func (c *Copies) checkDisk(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	c.opts.Store.Flush(waiting)
	_, err := history.Detach(waiting, c.probes, func() (int64, error) { return c.index.log.Size(), nil })
	if err != nil && ctx.Err() == nil {
		return api.Errorf(api.Unavailable, "the disk of node %s is not responding; ask another node", c.opts.Node)
	}
	return err
}

func (c *Copies) query(ctx context.Context, p *page) (out api.ClusterAudit, _ error) {
	if c.opts.Log != nil {
		out.Head = c.opts.Log.Head()
	}
	// An entry can be copied long after it was written, so the end of the period does not apply.
	failed := c.opts.Replicator.Pull(ctx, history.Audit, p.query.Since, time.Time{})
	summaries, err := c.index.summaries(ctx, p.query.Node)
	if err != nil {
		return out, err
	}
	if err := p.fill(ctx, c.index, summaries); err != nil {
		return out, err
	}
	all := chainsOf(summaries)
	out.Entries, out.Older = p.result(all)
	out.Nodes = c.nodes(all, p.query.Node)
	for _, n := range out.Nodes {
		if reason := c.incomplete(n, out.Head, failed); reason != "" {
			out.Notes = append(out.Notes, fmt.Sprintf("node %s %s", n.Name, reason))
		}
	}
	out.Notes = append(out.Notes, c.skipNotes(p, summaries, out.Head)...)
	if len(out.Nodes) == 0 {
		out.Notes = append(out.Notes, fmt.Sprintf("no current or former node has the name %q", p.query.Node))
	}
	if !c.index.log.Writable() {
		out.Notes = append(out.Notes,
			fmt.Sprintf("node %s cannot store new copies on its disk; ask another node", c.opts.Node))
	}
	return out, nil
}

// skipNotes counts the rejected requests that were not logged in the period that a page covers. Their
// callers and operations are unknown, so those filters do not apply.
func (c *Copies) skipNotes(p *page, summaries []*summary, own api.AuditHead) (notes []string) {
	counts := map[string]uint64{}
	if own.Skipped > 0 && p.covers(time.Now()) && slices.Contains([]string{"", c.opts.Node}, p.query.Node) {
		counts[c.opts.Node] = own.Skipped
	}
	for _, s := range summaries {
		for _, k := range s.skips {
			if p.covers(k.at) {
				counts[s.segment.Author] += k.count
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(counts)) {
		notes = append(notes, fmt.Sprintf("node %s skipped %s in this period because of rate limiting",
			node, api.Counted(counts[node], "rejected request")))
	}
	return notes
}

// nodes lists the known nodes and those that have a chain. If only is set, it omits the others.
func (c *Copies) nodes(all chains, only string) (out []api.AuditNode) {
	states := c.opts.States()
	results := map[string][]api.AuditChain{}
	for key, copied := range all {
		result := copied.verify()
		result.ID = key.id
		results[key.node] = append(results[key.node], result)
		states[key.node] = cmp.Or(states[key.node], api.AuditNodeGone)
	}
	for _, name := range slices.Sorted(maps.Keys(states)) {
		slices.SortFunc(results[name], func(a, b api.AuditChain) int {
			return cmp.Or(a.LastAt.Compare(b.LastAt), cmp.Compare(a.ID, b.ID))
		})
		if only == "" || name == only {
			out = append(out, api.AuditNode{Name: name, State: states[name], Chains: results[name]})
		}
	}
	return out
}

// incomplete returns the reason why entries of a node may be missing, or "".
func (c *Copies) incomplete(n api.AuditNode, own api.AuditHead, failed []string) string {
	upToDate := func(chain api.AuditChain) bool { return chain.ID == c.opts.Chain && chain.Head.Seq >= own.Seq }
	switch {
	case n.State == api.AuditNodeUnreachable:
		return "is unreachable, so its latest entries may be missing"
	case slices.Contains(failed, n.Name) && c.index.log.Writable():
		return "did not send its entries in time, so some may be missing"
	case n.Name == c.opts.Node && own.Seq > 0 && !slices.ContainsFunc(n.Chains, upToDate):
		return `has entries that are only in its own files; list them with "meridian audit list"`
	}
	return ""
}

// page collects the newest entries that match a query.
type page struct {
	query   api.AuditQuery
	before  *api.AuditEntry // position of the cursor; nil for the first page
	entries []copiedEntry   // newest first; one more than the limit if there are older ones
}

func newPage(q api.AuditQuery) (*page, error) {
	q.Operation = strings.ToLower(q.Operation)
	if !q.Until.IsZero() && q.Since.After(q.Until) {
		return nil, api.Errorf(api.Invalid, "since (%s) must not be after until (%s)",
			q.Since.Format(time.RFC3339), q.Until.Format(time.RFC3339))
	}
	if q.Before == "" {
		return &page{query: q}, nil
	}
	var e api.AuditEntry
	at, rest, _ := strings.Cut(q.Before, "_")
	if _, err := fmt.Sscanf(rest, "%d-%s", &e.Seq, &e.Hash); err != nil || e.At.UnmarshalText([]byte(at)) != nil {
		return nil, api.Errorf(api.Invalid, "invalid cursor %q: must be one that an earlier page returned", q.Before)
	}
	if q.Until.IsZero() || e.At.Before(q.Until) {
		q.Until = e.At
	}
	return &page{query: q, before: &e}, nil
}

// cursor encodes the position of an entry. A prefix of the hash sorts directly before the hash.
func cursor(e *api.AuditEntry) string {
	return fmt.Sprintf("%s_%d-%.16s", e.At.UTC().Format(time.RFC3339Nano), e.Seq, e.Hash)
}

func compareEntries(a, b *api.AuditEntry) int {
	return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Seq, b.Seq), cmp.Compare(a.Hash, b.Hash))
}

// overlaps reports whether a period overlaps that of the query.
func (p *page) overlaps(from, to time.Time) bool {
	return !to.Before(p.query.Since) && (p.query.Until.IsZero() || !from.After(p.query.Until))
}

// covers reports whether a time is in the period of the query, and not in that of an older page.
func (p *page) covers(at time.Time) bool {
	older := len(p.entries) > p.query.Limit && at.Before(p.entries[p.query.Limit-1].At)
	return !older && p.overlaps(at, at) && (p.before == nil || at.Before(p.before.At))
}

// fill reads the segments that can contribute to the page, and updates their summaries.
func (p *page) fill(ctx context.Context, x *index, summaries []*summary) (err error) {
	var candidates []int
	for i, s := range summaries {
		byOperation := p.query.Operation == "" || s.operations[p.query.Operation]
		if p.overlaps(s.oldest, s.newest) && s.callers[p.query.Caller] && byOperation {
			candidates = append(candidates, i)
		}
	}
	slices.SortStableFunc(candidates, func(a, b int) int { return summaries[b].newest.Compare(summaries[a].newest) })
	for _, i := range candidates {
		if limit := p.query.Limit; len(p.entries) > limit && summaries[i].newest.Before(p.entries[limit].At) {
			break
		}
		if summaries[i], err = x.read(ctx, summaries[i].segment, p.add); err != nil {
			return err
		}
		slices.SortStableFunc(p.entries, func(a, b copiedEntry) int {
			return compareEntries(b.AuditEntry, a.AuditEntry)
		})
		p.entries = slices.CompactFunc(p.entries, sameEntry)
		p.entries = p.entries[:min(len(p.entries), p.query.Limit+1)]
	}
	return nil
}

// sameEntry also recognizes an entry that was copied without a number before a slow disk wrote it.
func sameEntry(a, b copiedEntry) bool {
	if a.Hash == b.Hash || a.Seq > 0 && b.Seq > 0 {
		return a.Hash == b.Hash
	}
	renumbered := *a.AuditEntry
	renumbered.Seq, renumbered.Prev, renumbered.Hash = b.Seq, b.Prev, b.Hash
	return reflect.DeepEqual(&renumbered, b.AuditEntry)
}

func (p *page) add(e copiedEntry) {
	byCaller := slices.Contains(callerNames(e.AuditEntry), p.query.Caller)
	byOperation := p.query.Operation == "" || strings.EqualFold(e.Operation, p.query.Operation)
	beforeCursor := p.before == nil || compareEntries(e.AuditEntry, p.before) < 0
	if byCaller && byOperation && beforeCursor && p.overlaps(e.At, e.At) {
		p.entries = append(p.entries, e)
	}
}

// result returns the entries, oldest first, and the cursor for older ones.
func (p *page) result(all chains) (out []api.ClusterAuditEntry, older string) {
	for _, e := range slices.Backward(p.entries[:min(len(p.entries), p.query.Limit)]) {
		out = append(out, api.ClusterAuditEntry{
			AuditEntry: *e.AuditEntry, Chain: e.chain.id, Conflict: all[e.chain].conflicts(e.AuditEntry),
		})
	}
	if len(p.entries) > len(out) {
		older = cursor(&out[0].AuditEntry)
	}
	return out, older
}
