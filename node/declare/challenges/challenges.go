package challenges

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/dnsserver"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
)

// Limits and defaults for temporary records.
const (
	MaxRecords = 1000
	MaxPerName = 20

	DefaultLife = time.Hour
	DefaultTTL  = time.Minute
	// ChallengeTTL is the TTL of records for a certificate authority. It is short so that
	// resolvers do not cache an old challenge.
	ChallengeTTL = 5 * time.Second
)

// Options are the parameters of New. All are required, except where noted.
type Options struct {
	Node      string // name of this node
	Records   *replica.Set
	Tick      func(now time.Time) intent.Time // reads the logical clock
	Publisher snapshot.Republisher
	Logger    *slog.Logger
	Audit     func(api.AuditEntry) error // nil if the node has no audit log
	Event     func(kind, subject, format string, args ...any)
}

// Challenges manages temporary TXT records.
type Challenges struct {
	opts  Options
	table *replica.Table[Challenge]

	mu sync.Mutex // serializes changes, so that the limits cannot be exceeded
}

// New returns the Challenges of a node.
func New(o Options) *Challenges {
	c := &Challenges{opts: o, table: declare(o.Records)}
	c.table.Any.Watch(replica.Watcher{Changed: func() { c.opts.Publisher.Republish() }, Applied: func(context.Context) error {
		c.opts.Publisher.Flush()
		_, err := c.opts.Publisher.Serving()
		return err
	}})
	return c
}

// Edit adds or deletes one TXT record.
type Edit struct {
	Name   dnswire.Name
	Text   string
	TTL    time.Duration // whole seconds
	Life   time.Duration
	Delete bool
}

// Set publishes a TXT record on all name servers until the given time, alongside any
// others at the same name. It waits for all reachable name servers. If some do not
// confirm in time, the error names them, and they may still publish the record later.
func (c *Challenges) Set(ctx context.Context, name dnswire.Name, text string, until time.Time) error {
	return c.await(ctx, Edit{Name: name, Text: text, TTL: ChallengeTTL, Life: time.Until(until)})
}

// Delete removes a TXT record from all name servers. It is not an error if the record
// does not exist.
func (c *Challenges) Delete(ctx context.Context, name dnswire.Name, text string) error {
	return c.await(ctx, Edit{Name: name, Text: text, Delete: true})
}

// publishTimeout is how long Set and Delete wait for name servers.
const publishTimeout = 10 * time.Second

func (c *Challenges) await(ctx context.Context, e Edit) error {
	out, err := c.Change(ctx, []Edit{e}, api.ChangeOptions{By: "node:" + c.opts.Node, Wait: api.WaitReachable, Timeout: publishTimeout})
	if err == nil {
		err = deliveryError(out)
	}
	return err
}

// deliveryError returns an error that names the reachable name servers that have not
// applied a change, or nil if all have.
func deliveryError(change api.Change) error {
	if change.Reached {
		return nil
	}
	var slow []string
	for _, m := range change.Missing {
		if m.Reachable {
			slow = append(slow, fmt.Sprintf("%s (%s)", m.Name, m.Reason))
		}
	}
	if len(slow) == 0 {
		return fmt.Errorf("%s could not be saved on any node", change.Object)
	}
	return fmt.Errorf("%s has not been applied yet on %s", change.Object, strings.Join(slow, ", "))
}

// Change applies edits as one change, and waits for the nodes that t asks for. If the
// edits are rejected, nothing has changed.
func (c *Challenges) Change(ctx context.Context, edits []Edit, t api.ChangeOptions) (api.Change, error) {
	out := t.NewChange("record", "record/"+displayName(edits[0].Name), c.opts.Node)
	if !edits[0].Delete {
		out.Value, out.Until = edits[0].Text, api.Instant(out.At.Add(edits[0].Life))
	}
	change, err := c.commit(ctx, edits, t, &out)
	if change == nil {
		return out, err
	}
	return change.Await(ctx, t.Wait, t.Timeout), nil
}

// commit checks and commits edits. The result is nil if nothing changes.
func (c *Challenges) commit(ctx context.Context, edits []Edit, t api.ChangeOptions, out *api.Change) (*replica.Change, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	held := c.allRecords()
	if err := c.check(edits, held); err != nil {
		return nil, err
	}
	var drafts []cluster.Draft
	for _, e := range edits {
		d, needed, err := c.draft(e, held, t.By)
		if err != nil {
			return nil, api.Errorf(api.Invalid, "TXT record at %q: %v", e.Name, err)
		}
		if needed {
			drafts = append(drafts, d)
		}
	}
	out.Noop = len(drafts) == 0
	if t.DryRun || out.Noop {
		return nil, nil
	}
	out.ID = fmt.Sprintf("record-%.12s-%d", drafts[0].Key, drafts[0].Version.Major)
	change, err := c.table.Any.Commit(ctx, replica.Batch{Drafts: drafts, Bypass: t.Bypass, Change: out})
	if err != nil {
		return nil, err
	}
	for _, e := range edits {
		if e.Delete {
			c.opts.Event(catalogue.RecordDeleted, out.Object, "TXT record %q at %s deleted by %s", e.Text, e.Name, api.DescribeCaller(t.By))
		} else {
			c.opts.Event(catalogue.RecordSet, out.Object, "TXT record %q at %s set for %v by %s", e.Text, e.Name, e.Life.Round(time.Second), api.DescribeCaller(t.By))
		}
	}
	return change, nil
}

// check rejects edits that the name servers could not serve or that exceed the limits.
func (c *Challenges) check(edits []Edit, held map[string]cluster.Entry[Challenge]) error {
	l, err := c.opts.Publisher.Serving()
	if err != nil {
		return err
	}
	for _, e := range edits {
		if e.Delete {
			continue
		}
		if err := l.View.CheckText(e.Name); err != nil {
			return api.Errorf(api.Conflict, "%v", err)
		}
		if e.Life < time.Second || e.Life > MaxChallengeLife {
			return api.Errorf(api.Invalid, "the TXT record at %q cannot be set for %v; the lifetime must be between 1s and %v", e.Name, e.Life, MaxChallengeLife)
		}
	}
	return checkLimits(edits, held)
}

// checkLimits rejects edits that would result in too many records.
func checkLimits(edits []Edit, held map[string]cluster.Entry[Challenge]) error {
	texts, stored := map[string]dnswire.Name{}, len(held)
	for key, e := range held {
		if isLive(e) {
			texts[key] = e.Value.Name
		}
	}
	for _, e := range edits {
		key := ChallengeKey(e.Name, e.Text)
		if e.Delete {
			delete(texts, key)
			continue
		}
		texts[key] = e.Name
		if _, known := held[key]; !known {
			stored++
		}
	}
	counts := map[dnswire.Name]int{}
	for _, name := range texts {
		counts[name]++
	}
	for _, e := range edits {
		switch {
		case e.Delete:
		case stored > MaxChallenges:
			return api.Errorf(api.Unavailable, "this would store %d TXT records, and the limit is %d. Deleted records count until they would have expired, so try again later", stored, MaxChallenges)
		case counts[e.Name] > MaxPerName:
			return api.Errorf(api.Conflict, "%q would have %d TXT records, and the limit is %d per name; delete some first", e.Name, counts[e.Name], MaxPerName)
		case len(texts) > MaxRecords:
			return api.Errorf(api.Conflict, "adding the TXT record at %q would make %d temporary records, and the limit is %d; delete some first", e.Name, len(texts), MaxRecords)
		}
	}
	return nil
}

// tombstoneMargin is how much longer a deletion is stored than the record would have
// lived, because nodes may disagree about the record's age.
const tombstoneMargin = time.Minute

// draft builds the replicated record for an edit. needed is false if the edit deletes a
// record that does not exist.
func (c *Challenges) draft(e Edit, held map[string]cluster.Entry[Challenge], by string) (d cluster.Draft, needed bool, err error) {
	key := ChallengeKey(e.Name, e.Text)
	old, known := held[key]
	if e.Delete {
		if !known || !isLive(old) {
			return d, false, nil
		}
		e.Life, e.TTL = old.Value.Lifetime()-old.Record.Age+tombstoneMargin, 0
	}
	record := Challenge{Name: e.Name, Text: e.Text, TTL: uint32(e.TTL / time.Second), LifeMs: e.Life.Milliseconds(), By: by, Deleted: e.Delete}
	body, err := record.Encode()
	version := max(uint64(c.opts.Tick(time.Now())), old.Record.Version.Major+1)
	return cluster.Draft{Key: key, Version: cluster.Version{Major: version}, Body: body}, true, err
}

// isLive reports whether a record is neither deleted nor expired.
func isLive(e cluster.Entry[Challenge]) bool {
	return !e.Value.Deleted && e.Record.Age < e.Value.Lifetime()
}

// allRecords returns all records by key, including deleted and expired ones.
func (c *Challenges) allRecords() map[string]cluster.Entry[Challenge] {
	out := map[string]cluster.Entry[Challenge]{}
	for _, e := range c.table.Entries() {
		out[e.Record.Key] = e
	}
	return out
}

// Texts lists the records that the DNS server should serve.
func (c *Challenges) Texts() []dnsserver.Text {
	var out []dnsserver.Text
	for _, e := range c.table.Entries() {
		if isLive(e) {
			out = append(out, dnsserver.Text{Name: e.Value.Name, Text: e.Value.Text, TTL: e.Value.TTL})
		}
	}
	return out
}

// Expire stops serving the records that have expired.
func (c *Challenges) Expire() {
	c.table.Any.Sweep()
	if l := c.opts.Publisher.Load(); l != nil && !slices.Equal(l.Texts, c.Texts()) {
		c.opts.Publisher.Republish()
	}
}
