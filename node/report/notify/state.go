package notify

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/replica"
)

// This file keeps the sender's complete state and the replicated record in step.

// editLead is how many versions an edit of the record skips, so that it is not displaced by
// what the sender writes at the same time. The sender loses nothing, because it has its state.
const editLead = 100

// stored returns the encoded record and its version. data is nil if there is no record.
func (n *Notifier) stored() (data []byte, version uint64) {
	for _, e := range n.table.Of(NoticeKey) {
		data, version = e.Value.Data, e.Value.Version.Major
	}
	return data, version
}

// record returns a copy of the replicated record, or an empty record if there is none.
func (n *Notifier) record() *record {
	data, _ := n.stored()
	return n.decode(data)
}

func (n *Notifier) decode(data []byte) *record {
	out := &record{}
	if err := json.Unmarshal(data, out); err != nil && data != nil {
		n.opts.Logger.Warn("notification state damaged, starting empty", "error", err)
		return &record{}
	}
	return out
}

// write broadcasts m as a version that is lead ahead of the current one. It returns the encoded
// record, or nil if it was not written. The caller must hold n.mu.
func (n *Notifier) write(m *record, lead uint64) []byte {
	_, version := n.stored()
	body, err := json.Marshal(m.shortened(time.Now()))
	if err == nil {
		draft := cluster.Draft{Key: NoticeKey, Version: cluster.Version{Major: version + lead}, Body: body}
		batch := replica.Batch{Drafts: []cluster.Draft{draft}, Bypass: []string{catalogue.CheckStored}}
		_, err = n.table.Any.Commit(n.opts.Group.Context(), batch)
	}
	if err != nil {
		n.opts.Logger.Error("notification state not written", "error", err)
		return nil
	}
	return body
}

// save replicates the state. The caller must hold n.mu.
func (n *Notifier) save() {
	n.state.Sender = n.table.Any.ID()
	if body := n.write(n.state, 1); body != nil {
		n.synced = body
	}
}

// senderState returns a copy of the complete state. A node that has just become the sender
// starts from the replicated record.
func (n *Notifier) senderState() *record {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.reconcile(); n.state == nil {
		n.synced, _ = n.stored()
		n.state = n.decode(n.synced)
		n.state.unlistUngrouped()
		n.dropPlaceholders()
	}
	return n.state.clone()
}

// dropPlaceholders reports the messages that the previous sender could not replicate. The
// caller must hold n.mu.
func (n *Notifier) dropPlaceholders() {
	isPlaceholder := func(m Message) bool { return len(m.Notices) == 0 }
	if !slices.ContainsFunc(n.state.Queue, isPlaceholder) {
		return
	}
	for _, m := range n.state.Queue {
		if !isPlaceholder(m) {
			continue
		}
		for _, receiver := range m.To {
			n.drop(n.state, receiver, m.ID, "up to "+api.Counted(m.More, "notice"), "the sending node stopped with a long queue")
		}
	}
	n.state.Queue = slices.DeleteFunc(n.state.Queue, isPlaceholder)
	n.save()
}

// update changes and replicates the state, unless another node has taken over.
func (n *Notifier) update(edit func(*record)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.reconcile(); n.state != nil {
		edit(n.state)
		n.save()
	}
}

// editRecord changes the failures or drops in the replicated record. Any node may call it.
func (n *Notifier) editRecord(edit func(*record)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.record()
	edit(m)
	n.write(m, editLead)
}

// handOver gives up the state once the next sender has written the record.
func (n *Notifier) handOver() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reconcile()
}

// reconcile reacts to a record that was not written from the state. If it is an edit of this
// node's record, the state adopts the edit. If it comes from another sender, the state is
// discarded, and the incidents that only this node knows are left for the sender to close.
// The caller must hold n.mu.
func (n *Notifier) reconcile() {
	data, _ := n.stored()
	if n.state == nil || bytes.Equal(data, n.synced) {
		return
	}
	m := n.decode(data)
	if m.Sender == n.table.Any.ID() {
		n.state.Failing, n.state.Dropped = m.Failing, m.Dropped
		n.state.Unlisted = append(n.state.Unlisted, without(m.Unlisted, n.state.incidents())...)
		n.save()
		return
	}
	lost := without(n.state.incidents(), m.incidents())
	n.state, n.synced = nil, nil
	if len(lost) > 0 {
		m.Unlisted = append(m.Unlisted, lost...)
		n.write(m, editLead)
	}
}

// without returns the elements of list that are not in others.
func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
}
