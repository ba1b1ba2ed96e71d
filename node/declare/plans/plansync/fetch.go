package plansync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
	"meridian/node/state/snapshot"
)

// EntryNamed finds a plan in the history by its version or sequence number. If this
// node does not know the plan, it first copies the other nodes' lists of superseded
// plans.
func (sy *Syncer) EntryNamed(ctx context.Context, name string) (planstore.Entry, error) {
	find := func() (planstore.Entry, bool) {
		for _, p := range slices.Backward(sy.history.Entries()) {
			if planhead.IsNamed(p.Version(), name) {
				return p, true
			}
		}
		return planstore.Entry{}, false
	}
	sy.history.Review()
	if p, found := find(); found {
		return p, nil
	}
	sy.SyncWith(ctx, sy.o.Members.Reachable())
	if p, found := find(); found {
		return p, nil
	}
	return planstore.Entry{}, api.Errorf(api.NotFound,
		"plan %q is not in the history of node %s; run meridian plan history to list the versions", name, sy.o.Node)
}

// Document returns the document of a history entry, from disk or else from
// another node.
func (sy *Syncer) Document(ctx context.Context, p planstore.Entry) (*planstore.Plan, error) {
	kept, diskErr := sy.history.Read(p.Version())
	if diskErr == nil {
		return kept, nil
	}
	b, err := sy.Fetch(ctx, planhead.Head{Term: p.Term, Seq: p.Seq, Hash: p.Hash, Writer: p.WriterID})
	if err != nil {
		return nil, api.Errorf(api.Unavailable, "the document of plan %s, committed by node %s, is not available on any reachable node: %v",
			planhead.ShowVersion(p.Version()).Text, cmp.Or(p.Writer, "(unknown)"), diskErr)
	}
	kept = &planstore.Plan{Version: p.Version(), Source: "cluster", Bundle: b}
	if p.Superseded {
		sy.history.SaveSuperseded(kept)
	}
	return kept, nil
}

// DocumentNamed returns the document of a plan by its version or sequence number.
func (sy *Syncer) DocumentNamed(ctx context.Context, name string) (*planstore.Plan, error) {
	p, err := sy.EntryNamed(ctx, name)
	if err != nil {
		return nil, err
	}
	return sy.Document(ctx, p)
}

// Bundle returns the document of a plan that any node has served, from disk or else from another node.
func (sy *Syncer) Bundle(ctx context.Context, v intent.PlanVersion) (*configs.Bundle, error) {
	if b := sy.bundleWithHash(v.Hash); b != nil {
		return b, nil
	}
	return sy.Fetch(ctx, planhead.Head{Term: v.Term, Seq: v.Seq, Hash: v.Hash})
}

// Fetch returns a plan's bundle from the local history, or else from another node. It
// tries the node that committed the plan first.
func (sy *Syncer) Fetch(ctx context.Context, h planhead.Head) (*configs.Bundle, error) {
	if kept, err := sy.history.Read(h.Version()); err == nil {
		return kept.Bundle, nil
	}
	var sources []cluster.NodeID
	if h.Writer != "" && h.Writer != sy.o.Heads.Any.ID() {
		sources = append(sources, h.Writer)
	}
	for _, p := range append(sy.o.Members.Reachable(), sy.o.Members.Others()...) {
		if !slices.Contains(sources, p.ID) {
			sources = append(sources, p.ID)
		}
	}
	return sy.fetchFromAny(ctx, sources, h)
}

const (
	// hedgeDelay is how long a fetch waits for one node before it also tries the next. A
	// starting node cannot afford to wait until gossip declares a lost primary dead.
	hedgeDelay = 300 * time.Millisecond
	// maxFetches limits the concurrent requests for one plan.
	maxFetches = 4
)

// fetchFromAny requests a plan from the sources in turn, and returns the first bundle
// that arrives.
func (sy *Syncer) fetchFromAny(ctx context.Context, sources []cluster.NodeID, h planhead.Head) (*configs.Bundle, error) {
	type result struct {
		bundle *configs.Bundle
		err    error
	}
	var fetches sync.WaitGroup
	defer fetches.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, len(sources))
	var errs []error
	for started := 0; len(errs) < len(sources); {
		if started < len(sources) && started-len(errs) < maxFetches {
			id := sources[started]
			started++
			fetches.Go(func() {
				b, err := sy.fetchFrom(ctx, id, h)
				if err != nil {
					err = fmt.Errorf("node %s: %w", sy.o.Members.NameOf(id), err)
				}
				results <- result{b, err}
			})
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.bundle, nil
			}
			errs = append(errs, r.err)
		case <-time.After(hedgeDelay):
		}
	}
	// Sorting keeps the message stable, because it is logged whenever it changes.
	slices.SortFunc(errs, func(a, b error) int { return cmp.Compare(a.Error(), b.Error()) })
	return nil, cmp.Or(errors.Join(errs...), errors.New("there is no other node to fetch it from"))
}

// FetchTimeout is how long one node may take to send a plan.
const FetchTimeout = 10 * time.Second

func (sy *Syncer) fetchFrom(ctx context.Context, id cluster.NodeID, h planhead.Head) (*configs.Bundle, error) {
	ctx, cancel := context.WithTimeout(ctx, FetchTimeout)
	defer cancel()
	body, err := callPlan.Call(ctx, sy.o.RPC.CallAlive, id, []byte(h.Hash))
	if err != nil {
		return nil, err
	}
	b, err := configs.DecodeBundle(snapshot.ProposedFile, body)
	if err != nil {
		return nil, err
	}
	if b.Hash != h.Hash {
		return nil, fmt.Errorf("received a plan with hash %.12s instead of %.12s", b.Hash, h.Hash)
	}
	return b, nil
}

// handleFetch handles callPlan. It returns the bundle with the requested hash.
func (sy *Syncer) handleFetch(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	if b := sy.bundleWithHash(string(body)); b != nil {
		return b.Encode()
	}
	return nil, fmt.Errorf("this node does not have the plan with hash %.12s", body)
}

// bundleWithHash returns nil if this node does not have the bundle.
func (sy *Syncer) bundleWithHash(hash string) *configs.Bundle {
	if l := sy.o.Live(); l != nil && l.Version.Hash == hash {
		return l.Bundle
	}
	newest, _ := sy.o.Heads.Newest() // its document is saved before it becomes active
	for _, p := range append([]planstore.Entry{sy.history.EntryFor(newest)}, sy.history.Entries()...) {
		if p.Hash != hash {
			continue
		}
		if kept, err := sy.history.Read(p.Version()); err == nil {
			return kept.Bundle
		}
	}
	return nil
}
