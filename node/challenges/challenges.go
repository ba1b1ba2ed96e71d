package challenges

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/node/replica"
)

// Limits of all records together, and their defaults.
const (
	MaxRecords = 1000
	MaxPerName = 20

	DefaultLife = time.Hour
	DefaultTTL  = time.Minute
	// ChallengeTTL is that of records made for a certificate authority: nobody
	// keeps an old one.
	ChallengeTTL = 5 * time.Second
)

// Challenges holds the TXT records that live for a while.
type Challenges struct {
	*base.Base
	members  *members.Members
	delivery *delivery.Delivery
	current  *current.Publisher

	Audit func(api.AuditEntry) error // writes to the audit log; nil: there is none

	changing sync.Mutex // one change at a time, so that the limits hold
}

// New makes the challenges of a node.
func New(d *delivery.Delivery, c *current.Publisher) *Challenges {
	return &Challenges{Base: d.Base, members: d.Members, delivery: d, current: c}
}

// Edit sets a text at a name, or deletes it there.
type Edit struct {
	Name   dnswire.Name
	Text   string
	TTL    time.Duration // whole seconds
	Life   time.Duration
	Delete bool
}

// Set has all name servers answer a text at a name until a time. It returns when
// all reachable ones do, else an error that names those that do not: they may
// still do so later. Several texts at one name are answered together.
func (c *Challenges) Set(ctx context.Context, name dnswire.Name, text string, until time.Time) error {
	return c.await(ctx, Edit{Name: name, Text: text, TTL: ChallengeTTL, Life: time.Until(until)})
}

// Delete has no name server answer a text at a name any more. It is no error if
// none does.
func (c *Challenges) Delete(ctx context.Context, name dnswire.Name, text string) error {
	return c.await(ctx, Edit{Name: name, Text: text, Delete: true})
}

// publishTimeout is how long Set and Delete wait for name servers.
const publishTimeout = 10 * time.Second

func (c *Challenges) await(ctx context.Context, e Edit) error {
	out, err := c.Change(ctx, []Edit{e}, api.Terms{By: "node:" + c.Config.Name, Wait: api.WaitReachable, Timeout: publishTimeout})
	if err == nil {
		err = Unanswered(out)
	}
	return err
}

// Unanswered returns an error that names the reachable name servers that do not
// have a change in service; nil: there are none.
func Unanswered(change api.Change) error {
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
		return fmt.Errorf("%s: no node has stored it", change.Object)
	}
	return fmt.Errorf("%s: not yet in service at %s", change.Object, strings.Join(slow, ", "))
}

// Change makes edits together, and waits as the terms say. Nothing has changed
// after an error.
func (c *Challenges) Change(ctx context.Context, edits []Edit, t api.Terms) (api.Change, error) {
	out := api.Change{
		Kind: "record", Object: "record/" + shown(edits[0].Name), At: time.Now().UTC(), By: t.By, Reason: t.Reason,
		Node: c.Config.Name, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	if !edits[0].Delete {
		out.Value, out.Until = edits[0].Text, api.Instant(out.At.Add(edits[0].Life))
	}
	messages, err := c.write(edits, t, &out)
	if err != nil || len(messages) == 0 {
		return out, err
	}
	c.Publish()
	err = c.members.Store(replica.KindChallenge)
	c.members.Broadcast(replica.KindChallenge, messages...)
	change, err := c.delivery.Deliver(replica.KindChallenge, messages, out, err == nil)
	if err != nil {
		return out, err
	}
	return change.Await(ctx, t.Wait, t.Timeout), nil
}

// write checks edits and adds their records to those of this node. It returns
// them as messages for the others; none: nothing has to change.
func (c *Challenges) write(edits []Edit, t api.Terms, out *api.Change) (messages [][]byte, err error) {
	c.changing.Lock()
	defer c.changing.Unlock()
	held := c.held()
	if err := c.check(edits, held); err != nil {
		return nil, err
	}
	var drafts []members.Draft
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
	r := c.members.Replicas
	if err := members.KeepFirst(c.members, replica.ChallengeBlob, r.Challenges, t.Bypass, drafts...); err != nil {
		return nil, err
	}
	for _, e := range edits {
		if e.Delete {
			c.Journal.Event("record_deleted", out.Object, "TXT record %q at %s deleted by %s", e.Text, e.Name, t.By)
		} else {
			c.Journal.Event("record_set", out.Object, "TXT record %q at %s set for %v by %s", e.Text, e.Name, e.Life.Round(time.Second), t.By)
		}
	}
	for _, d := range drafts {
		message, _, err := r.Challenges.Write(r.Self, d.Key, d.Version, d.Body)
		if err != nil {
			return nil, fmt.Errorf("writing a TXT record: %w", err)
		}
		messages = append(messages, message)
	}
	return messages, nil
}

// check refuses edits that no name server could answer, and those beyond the
// limits.
func (c *Challenges) check(edits []Edit, held map[string]cluster.Entry[replica.Challenge]) error {
	l, err := c.current.Serving()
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
		if e.Life < time.Second || e.Life > replica.MaxChallengeLife {
			return api.Errorf(api.Invalid, "TXT record at %q for %v: want 1s .. %v", e.Name, e.Life, replica.MaxChallengeLife)
		}
	}
	return checkLimits(edits, held)
}

// checkLimits refuses edits after which there would be too many records.
func checkLimits(edits []Edit, held map[string]cluster.Entry[replica.Challenge]) error {
	texts, stored := map[string]dnswire.Name{}, len(held)
	for key, e := range held {
		if lives(e) {
			texts[key] = e.Value.Name
		}
	}
	for _, e := range edits {
		key := replica.ChallengeKey(e.Name, e.Text)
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
		case stored > replica.MaxChallenges:
			return api.Errorf(api.Unavailable, "%d TXT records with deleted ones, which are kept until their lives would have been over: want at most %d", stored, replica.MaxChallenges)
		case counts[e.Name] > MaxPerName:
			return api.Errorf(api.Conflict, "TXT record at %q: would be number %d there: want at most %d at a name", e.Name, counts[e.Name], MaxPerName)
		case len(texts) > MaxRecords:
			return api.Errorf(api.Conflict, "TXT record at %q: would be number %d: want at most %d", e.Name, len(texts), MaxRecords)
		}
	}
	return nil
}

// deletedLonger is how much longer than a record the note is kept that it was
// deleted: its age may differ from node to node.
const deletedLonger = time.Minute

// draft makes the record of an edit. It is not needed where there is nothing to
// delete.
func (c *Challenges) draft(e Edit, held map[string]cluster.Entry[replica.Challenge], by string) (d members.Draft, needed bool, err error) {
	key := replica.ChallengeKey(e.Name, e.Text)
	old, known := held[key]
	if e.Delete {
		if !known || !lives(old) {
			return d, false, nil
		}
		e.Life, e.TTL = old.Value.Lifetime()-old.Record.Age+deletedLonger, 0
	}
	record := replica.Challenge{Name: e.Name, Text: e.Text, TTL: uint32(e.TTL / time.Second), LifeMs: e.Life.Milliseconds(), By: by, Deleted: e.Delete}
	body, err := record.Encode()
	version := max(uint64(c.members.Tick(time.Now())), old.Record.Version.Major+1)
	return members.Draft{Key: key, Version: cluster.Version{Major: version}, Body: body}, true, err
}

// lives reports whether a record is to be answered.
func lives(e cluster.Entry[replica.Challenge]) bool {
	return !e.Value.Deleted && e.Record.Age < e.Value.Lifetime()
}

// held returns all records by key, deleted and expired ones included.
func (c *Challenges) held() map[string]cluster.Entry[replica.Challenge] {
	out := map[string]cluster.Entry[replica.Challenge]{}
	for _, e := range c.members.Replicas.Challenges.Entries() {
		out[e.Record.Key] = e
	}
	return out
}

// Texts lists the records to be answered.
func (c *Challenges) Texts() []dnsserver.Text {
	var out []dnsserver.Text
	for _, e := range c.members.Replicas.Challenges.Entries() {
		if lives(e) {
			out = append(out, dnsserver.Text{Name: e.Value.Name, Text: e.Value.Text, TTL: e.Value.TTL})
		}
	}
	return out
}

// Publish returns when the present records are answered by this node.
func (c *Challenges) Publish() { c.current.Wait((*current.Publisher).TextsChanged) }

// Expire stops answering records whose lives are over.
func (c *Challenges) Expire() {
	if c.members.Replicas.Challenges.Expire() {
		c.members.StoreLater(replica.KindChallenge)
	}
	if l := c.current.Load(); l != nil && !slices.Equal(l.Texts, c.Texts()) {
		c.current.Do((*current.Publisher).TextsChanged)
	}
}
