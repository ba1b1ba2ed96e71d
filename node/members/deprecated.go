package members

import (
	"context"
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

// AskAll is the old name of CallAll.
func AskAll[T any](ctx context.Context, m Caller, nodes []Registration, method string, body []byte, timeout time.Duration, local cluster.Handler) (map[string]T, map[string]error) {
	return CallAll[T](ctx, m, nodes, method, body, timeout, local)
}
