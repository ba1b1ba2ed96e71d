package replica

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/node/base/members/rpc"
)

const (
	// incompleteFile exists while Complete is false, so that a restart does not change that.
	incompleteFile = "incomplete"
	// methodComplete returns a node's Complete.
	methodComplete rpc.Method[rpc.None, bool] = "records.complete"
	// completeTimeout allows for a TLS handshake on a busy node, because each retry begins a new one.
	completeTimeout = 5 * time.Second
	// maxSources is the number of nodes that a starting node fetches whole tables from.
	maxSources = 3
	// maxRefusals is how often a fetch is repeated because some of its records were refused. A
	// new node may not have the plan that lists their author yet.
	maxRefusals = 10
)

// Complete reports whether this node has had a full copy of the cluster's records. It is
// false on a new or rebuilt node, and after a state file was damaged, until the records have
// been fetched. It also stays false as long as the node has never met another one. A
// restored node is complete unless it finds nodes that have survived.
func (s *Set) Complete() bool { return s.Standalone() || !s.incomplete.Load() && !s.behindSurvivor() }

func (s *Set) handleComplete(context.Context, cluster.NodeID, rpc.None) (bool, error) {
	return s.Complete(), nil
}

func (s *Set) markIncomplete() {
	if s.o.Label != "" && !s.incomplete.Swap(true) {
		s.o.State.LogSaveError(incompleteFile, s.o.State.Disk().Save(incompleteFile, nil))
	}
}

// fetchAll fetches all stored tables, oldest node first. This node is complete once it has
// the records of a complete node. In a new cluster there is none, so the records of the
// oldest nodes are enough too.
func (s *Set) fetchAll(ctx context.Context, refusals *int) {
	peers := s.peers()
	slices.SortFunc(peers, func(a, b peer) int { return cmp.Compare(a.Registered, b.Registered) })
	tried, oldest := 0, 0
	for i, p := range peers {
		if !p.gossip.State.Live() || tried == maxSources {
			continue
		}
		tried++
		complete, err := s.fetchFrom(ctx, p)
		refused := errors.Is(err, cluster.ErrRefused)
		if refused {
			*refusals++
		}
		if err != nil && (!refused || *refusals < maxRefusals) {
			s.o.Logger.Debug("records not fetched", "peer", p.Name, "error", err)
			continue
		}
		if i == oldest {
			oldest++
		}
		if complete || oldest == min(len(peers), maxSources) {
			s.markComplete()
			return
		}
	}
}

// fetchFrom fetches all stored tables from a node, and reports whether that node was complete.
func (s *Set) fetchFrom(ctx context.Context, p peer) (complete bool, err error) {
	call, cancel := context.WithTimeout(ctx, completeTimeout)
	defer cancel()
	complete, err = methodComplete.Call(call, s.network.Load().cluster.Call, p.id, rpc.None{})
	if err != nil {
		return false, err
	}
	return complete, s.fetch(ctx, p, s.kinds(func(t *AnyTable) bool { return t.saver != nil }))
}

// fetch fetches tables from a node. It returns cluster.ErrRefused only if it got all of them.
func (s *Set) fetch(ctx context.Context, p peer, kinds []cluster.Kind) (refused error) {
	for _, kind := range kinds {
		switch err := s.network.Load().cluster.Fetch(ctx, p.id, kind); {
		case err == nil:
		case !errors.Is(err, cluster.ErrRefused):
			return err
		case !s.table(kind).DropWithAuthor:
			refused = err
		}
	}
	return refused
}

func (s *Set) markComplete() {
	s.incomplete.Store(false)
	s.restoredAt.Store(nil)
	if !slices.ContainsFunc(s.tables, func(t *AnyTable) bool { return t.saver.start(false).wait(time.Minute) != nil }) {
		s.o.State.LogSaveError(incompleteFile, errors.Join(s.o.State.Disk().Remove(incompleteFile), s.o.State.Disk().Remove(restoredFile)))
	}
}
