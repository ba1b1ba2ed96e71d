package members

import (
	"errors"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
)

// RuleStored is the safety check that rejects a change if a restart would lose it.
const RuleStored = "stored"

// Draft is a record that is about to be written.
type Draft struct {
	Key     string
	Version cluster.Version
	Body    []byte
}

// Ledger is the part of a cluster.Ledger that Prepare uses.
type Ledger interface {
	Sign(self *cluster.Identity, key string, v cluster.Version, body []byte) ([]byte, error)
	Check(messages ...[]byte) error
	Export() []byte
	ExportWith(messages ...[]byte) []byte
}

// Prepare checks records before the caller writes them to the ledger. It rejects all of
// them if the ledger would reject any, so that a change is never applied in part. If
// MustStore is true, it also saves them to the given state file.
func (m *Members) Prepare(file string, l Ledger, bypass []string, drafts ...Draft) error {
	var messages [][]byte
	for _, d := range drafts {
		message, err := l.Sign(m.tables.Self, d.Key, d.Version, d.Body)
		if err != nil {
			return api.Errorf(api.Invalid, "the change was not applied: %v", err)
		}
		messages = append(messages, message)
	}
	switch err := l.Check(messages...); {
	case errors.Is(err, cluster.ErrSuperseded):
		return api.Errorf(api.Conflict, "the change was not applied because a newer change has just arrived; review that change and try again (%v)", err)
	case errors.Is(err, cluster.ErrFull):
		return api.Errorf(api.Conflict, "the change was not applied: %v", err)
	case err != nil:
		return api.Errorf(api.Invalid, "the change was not applied: %v", err)
	case !m.MustStore(bypass):
		return nil
	}
	if err := m.o.State.Disk().Save(file, l.ExportWith(messages...)); err != nil {
		_ = m.o.State.Disk().Save(file, l.Export()) // a save that fails in its last step may have left the rejected records on disk
		return NotStored(err)
	}
	return nil
}

// MustStore reports whether a change must be on this node's disk before it takes
// effect. An accepted change must survive a restart, so this is necessary unless
// another node is alive to store it. A suspected node does not count as alive.
func (m *Members) MustStore(bypass []string) bool {
	if slices.Contains(bypass, RuleStored) {
		return false
	}
	gossip := m.Gossip()
	return !slices.ContainsFunc(m.Others(), func(r Registration) bool { return gossip[r.ID].State == cluster.Alive })
}

// NotStored returns the error for a change that must be stored but could not be
// written.
func NotStored(err error) error {
	return api.Errorf(api.Unavailable, "the change was not applied because this node cannot write it to disk and no other node is reachable, so a restart would lose it (%v). "+
		"Free up space in node.dataDir. To apply an override or a promotion anyway, use --bypass %s and give a reason", err, RuleStored)
}
