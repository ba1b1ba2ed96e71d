package members

import (
	"errors"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
)

// RuleStored refuses a change that would be lost after a restart.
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

// Prepare prepares records for Ledger.Write. It refuses them if the ledger
// would not accept all of them, so that a change never takes effect in part. If
// MustStore is true it also writes them to disk.
func (m *Members) Prepare(blob string, l Ledger, bypass []string, drafts ...Draft) error {
	var messages [][]byte
	for _, d := range drafts {
		message, err := l.Sign(m.Replicas.Self, d.Key, d.Version, d.Body)
		if err != nil {
			return api.Errorf(api.Invalid, "nothing has changed: %v", err)
		}
		messages = append(messages, message)
	}
	switch err := l.Check(messages...); {
	case errors.Is(err, cluster.ErrSuperseded):
		return api.Errorf(api.Conflict, "nothing has changed because a newer change has just arrived; check it and try again (%v)", err)
	case errors.Is(err, cluster.ErrFull):
		return api.Errorf(api.Conflict, "nothing has changed: %v", err)
	case err != nil:
		return api.Errorf(api.Invalid, "nothing has changed: %v", err)
	case !m.MustStore(bypass):
		return nil
	}
	if err := m.Disk.Save(blob, l.ExportWith(messages...)); err != nil {
		_ = m.Disk.Save(blob, l.Export()) // a save that fails at its last step leaves the refused records in place
		return NotStored(err)
	}
	return nil
}

// MustStore reports whether a change has to be on this node's disk before it
// takes effect. An accepted change must survive a restart, but if another node
// is alive it stores the change too. A node that gossip suspects may be gone.
func (m *Members) MustStore(bypass []string) bool {
	if slices.Contains(bypass, RuleStored) {
		return false
	}
	gossip := m.Gossip()
	return !slices.ContainsFunc(m.Others(), func(r Registration) bool { return gossip[r.ID].State == cluster.Alive })
}

// NotStored is the refusal of a change that this node cannot write to its disk.
func NotStored(err error) error {
	return api.Errorf(api.Unavailable, "nothing has changed: no other node is reachable and this node cannot store the change, so a restart would lose it (%v). "+
		"Free space in node.dataDir. An override or a promotion can be applied anyway with --bypass %s and a reason", err, RuleStored)
}
