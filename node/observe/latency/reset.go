package latency

import (
	"context"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/base/members/nodereport"
)

// Reset empties the table on all nodes. When it returns, the reachable nodes have the
// empty table. The others get it when they are back, and then discard their samples.
// Clients return to their default locations immediately, regardless of safety.maxShiftPerMinute.
func (s *Service) Reset(ctx context.Context) error {
	now, nodes, own := s.o.Now(), s.nodes(), s.version()
	var clock intent.Clock
	clock.Restore(own.Reset)
	for _, n := range nodes {
		clock.Restore(n.Table.Reset)
	}
	version := nodereport.TableVersion{Reset: clock.Next(now), Number: nodes.nextNumber(own)}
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
