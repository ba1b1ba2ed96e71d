package replica

import (
	"context"
	"errors"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/members/rpc"
)

// Batch is a change of one or more records, which takes effect entirely or not at all.
type Batch struct {
	Drafts []cluster.Draft
	Bypass []string // safety checks to skip; see catalogue.CheckStored
	// SaveFirst is true if the records must be on this node's disk before they apply, even if other nodes are alive.
	SaveFirst bool

	// Change describes the batch to operators. If it is nil, nobody waits for the other
	// nodes, and they get the records by gossip alone.
	Change *api.Change
	// Apply, if it is set, is called instead of the table's watchers, before the records are
	// sent. It is for callers that hold a lock which the watchers need, and may complete Change.
	Apply func() error
}

// Commit signs and checks records, applies them on this node, and starts to send and save
// them. If it fails, nothing has changed. The result tracks the delivery, and is nil if
// b.Change is.
func (t *AnyTable) Commit(ctx context.Context, b Batch) (*Change, error) {
	messages, err := t.add(b)
	if err != nil {
		return nil, err
	}
	if b.Apply != nil {
		err = b.Apply()
	} else {
		t.notify()
	}
	c := t.send(messages, b.Change)
	saving := t.saver.start(false)
	if b.Apply == nil {
		err = t.applied(ctx)
	}
	if c != nil {
		t.set.trackLocal(c, saving, err)
		for id := range c.nodes {
			if _, skipped := rpc.SkipList(ctx).Load(id); skipped { // delivery continues, but only api.WaitAll waits for it
				c.record(id, Reply{}, rpc.ErrSkipped)
			}
		}
	}
	return c, nil
}

// add adds the records of a batch to the ledger, and returns them as messages.
func (t *AnyTable) add(b Batch) (messages [][]byte, err error) {
	t.commitMu.Lock()
	defer t.commitMu.Unlock()
	p, err := t.ledger.Prepare(t.set.self, b.Drafts...)
	if err != nil {
		return nil, refusal(err)
	}
	saveFirst := b.SaveFirst && !slices.Contains(b.Bypass, catalogue.CheckStored)
	if t.saver != nil && (saveFirst || t.MustStore(b.Bypass)) {
		t.staged.Store(p)
		defer func() {
			t.staged.Store(nil)
			if err != nil { // the records may be on disk, and a restart must not find them
				_ = t.saver.start(true).wait(t.set.diskPatience(saveGrace))
			}
		}()
		if err := t.saver.start(true).wait(t.set.diskPatience(saveTimeout)); err != nil {
			return nil, NotStored(err)
		}
	}
	return p.Messages, refusal(t.ledger.Add(p))
}

// refusal converts an error of the ledger for the admin API.
func refusal(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cluster.ErrSuperseded):
		return api.Errorf(api.Conflict, "the change was not applied because a newer change has just arrived; review that change and try again (%v)", err)
	case errors.Is(err, cluster.ErrFull):
		return api.Errorf(api.Conflict, "the change was not applied: %v", err)
	}
	return api.Errorf(api.Invalid, "the change was not applied: %v", err)
}

// MustStore reports whether a change must be on this node's disk before it takes
// effect. An accepted change must survive a restart, so this is necessary unless
// another node is alive to store it. A suspected node does not count as alive.
func (t *AnyTable) MustStore(bypass []string) bool {
	return !slices.Contains(bypass, catalogue.CheckStored) &&
		!slices.ContainsFunc(t.set.peers(), func(p peer) bool { return p.gossip.State == cluster.Alive })
}

// NotStored returns the error for a change that must be stored but could not be
// written.
func NotStored(err error) error {
	return api.Errorf(api.Unavailable, "the change was not applied because this node cannot write it to disk, so a restart could lose it (%v). "+
		"Free up space in node.dataDir, or repair its disk. To apply an override or a promotion anyway, use --bypass %s and give a reason", err, catalogue.CheckStored)
}
