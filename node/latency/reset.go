package latency

import (
	"context"

	"meridian/admin/api"
	"meridian/node/replica"
)

// Reset empties the table on all nodes. When it returns, the reachable nodes have the
// empty table. The others get it when they are back, and then discard their samples.
func (s *Service) Reset(ctx context.Context) error {
	now, nodes, own := s.o.Now(), s.nodes(), s.version()
	// The time ranks this reset above earlier ones that this node has not heard of.
	version := replica.TableVersion{Reset: max(uint64(max(now.UnixMilli(), 0)), own.Reset+1), Number: nodes.nextNumber(own)}
	for _, n := range nodes {
		version.Reset = max(version.Reset, n.Table.Reset+1)
	}
	empty, err := newSnapshot(snapshotHeader{Version: version, Published: now.UTC()}, nil)
	if err != nil {
		return err
	}
	err = s.install(empty)
	if saved := s.push(ctx, nodes.peers(s.o.Self), empty); err != nil && saved == 0 {
		return api.Errorf(api.Unavailable, "the learned table was emptied, but a restart may bring it back because no node could save the change: %v", err)
	}
	return nil
}
