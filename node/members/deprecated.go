package members

import (
	"time"

	"meridian/cluster"
	"meridian/node/replica"
)

// KeepFirst is the old name of Members.Prepare.
func KeepFirst(m *Members, file string, l Ledger, bypass []string, drafts ...Draft) error {
	return m.Prepare(file, l, bypass, drafts...)
}

// Able is the old name of Candidates.
func (m *Members) Able(now time.Time, can func(*replica.Report) bool) []cluster.NodeID {
	return m.Candidates(now, can)
}

// Missing is the old name of AnyUnreachable.
func (m *Members) Missing() bool { return m.AnyUnreachable() }
