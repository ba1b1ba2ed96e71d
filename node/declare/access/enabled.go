package access

import (
	"context"

	"meridian/cluster"
	"meridian/node/base/replica"
)

// declareEnabled declares the record which says that a plan has had a provider. The admin API may have been
// exposed through a proxy since, so removing the provider must not open it to callers on loopback again.
func declareEnabled(s *replica.Set) *replica.Table[cluster.NodeID] {
	return replica.Declare(s, replica.Spec[cluster.NodeID]{
		Records: cluster.RecordType[cluster.NodeID]{
			Kind: "access", MaxKeys: replica.MaxNodes, MaxPerKey: 1,
			Parse:     func(r cluster.Record) (cluster.NodeID, error) { return cluster.IDOf(r.Author), nil },
			Displaces: func(a, b cluster.NodeID) bool { return a > b },
		},
		Policy: replica.Policy{File: "access-enabled"},
	})
}

func (s *Service) markEnabled() {
	if s.enabled.Ledger.Len() == 0 {
		draft := cluster.Draft{Key: "enabled", Version: cluster.Version{Major: 1}, Body: []byte("{}")}
		_, _ = s.enabled.Any.Commit(context.Background(), replica.Batch{Drafts: []cluster.Draft{draft}}) // Refresh tries again
	}
}
