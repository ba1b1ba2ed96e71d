package latency

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/random"
	"meridian/node/base/members/rpc"
)

const (
	callGet rpc.Method[rpc.None, []byte] = "latency-get" // returns the node's snapshot
	callPut rpc.Method[[]byte, rpc.None] = "latency-put" // installs a snapshot if it is newer

	// callTimeout limits a call that carries little data.
	callTimeout = 3 * time.Second
	// minTransferRate is the speed, in bytes per second, below which a download is given up.
	minTransferRate = 128 << 10
	// fetchAttempts is how many nodes are tried before the next check.
	fetchAttempts = 3
	// neighbourWait is how long a node waits for another node of its location to
	// download a large table.
	neighbourWait = 10 * time.Second
)

// install puts a snapshot into service and saves it, unless this node has a newer
// one. If the error is not nil, the snapshot is in service but was not saved.
func (s *Service) install(next *snapshot) error {
	s.installing.Lock()
	defer s.installing.Unlock()
	previous := s.version()
	if !next.Version.After(previous) {
		return nil
	}
	s.o.Apply(next.table)
	reset := next.Version.Reset != previous.Reset
	s.collecting.Lock()
	if reset {
		s.o.Samples.Take() // discards the samples from before the reset
	}
	s.current.Store(next)
	s.collecting.Unlock()
	s.o.Announce()
	if reset && (previous.Number > 0 || next.table == nil) { // earlier resets are no news to a new node
		s.o.Event(catalogue.LatencyReset, "latency", "the learned latency table was reset")
	}
	return s.save(next, reset)
}

// save writes a snapshot to the disk. A reset also removes the previous generation
// of the file, which would otherwise be used if the new one were damaged.
func (s *Service) save(next *snapshot, reset bool) (err error) {
	if reset {
		err = s.o.Disk.Remove(stateFile)
	}
	err = errors.Join(err, s.o.Disk.Save(stateFile, next.encoded))
	if err != nil && !s.saveFailed {
		s.o.Logger.Warn("learned latency table not saved", "error", err)
	}
	s.saveFailed = err != nil
	return err
}

// push sends a snapshot to some nodes, and returns how many of them have saved it.
// The others fetch it later.
func (s *Service) push(ctx context.Context, peers nodeList, next *snapshot) (saved int) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, errs := rpc.Each(peers, func(peer Node) (rpc.None, error) { return callPut.Call(ctx, s.o.Cluster.Call, peer.ID, next.encoded) })
	for i, err := range errs {
		if err != nil {
			s.o.Logger.Debug("learned latency table not pushed", "peer", peers[i].Name, "error", err)
			continue
		}
		saved++
	}
	return saved
}

func (s *Service) servePut(_ context.Context, _ cluster.NodeID, body []byte) (rpc.None, error) {
	next, err := parseSnapshot(body)
	if err != nil {
		return rpc.None{}, err
	}
	return rpc.None{}, s.install(next)
}

func (s *Service) serveGet(context.Context, cluster.NodeID, rpc.None) ([]byte, error) {
	return s.current.Load().encoded, nil
}

// follow fetches newer tables until ctx ends.
func (s *Service) follow(ctx context.Context) {
	for range backoff.Polls(ctx.Done(), checkInterval) {
		nodes := s.nodes()
		s.trackLags(nodes)
		if !s.waitsForNeighbour(nodes) {
			s.catchUp(ctx, nodes)
		}
	}
}

// waitsForNeighbour reports whether this node leaves the download of a large table
// to another node of its location, so that it crosses between regions only once.
// Name servers never wait.
func (s *Service) waitsForNeighbour(nodes nodeList) bool {
	self, newest := nodes.find(s.o.Self), nodes.newest()
	lag, behind := (*s.lags.Load())[self.ID]
	if !behind || self.NameServer || newest.Size <= smallTable || time.Since(lag.since) >= neighbourWait {
		return false
	}
	neighbours := slices.DeleteFunc(nodes.peers(self.ID), func(n Node) bool { return n.Location != self.Location })
	return neighbours.newest() != newest && slices.ContainsFunc(neighbours, func(n Node) bool { return n.NameServer || n.ID < self.ID })
}

// CatchUp fetches the newest table that a reachable node has, if this node lacks it.
func (s *Service) CatchUp(ctx context.Context) { s.catchUp(ctx, s.nodes()) }

// catchUp is CatchUp for a list of nodes. It prefers a source in this node's
// location, and reports whether this node now has the newest table.
func (s *Service) catchUp(ctx context.Context, nodes nodeList) bool {
	own, home := s.version(), nodes.find(s.o.Self).Location
	sources := slices.DeleteFunc(nodes.peers(s.o.Self), func(n Node) bool { return !n.Table.After(own) })
	distance := func(n Node) int {
		if n.Location == home {
			return 0
		}
		return 1
	}
	random.Shuffle(s.o.Random, sources)
	slices.SortStableFunc(sources, func(a, b Node) int { return cmp.Or(b.Table.Compare(a.Table), distance(a)-distance(b)) })
	for _, source := range sources[:min(len(sources), fetchAttempts)] {
		if err := s.fetch(ctx, source); err != nil {
			s.o.Logger.Debug("learned latency table not fetched", "peer", source.Name, "error", err)
		}
	}
	return !sources.newest().After(s.version())
}

// fetch downloads and installs the table of a node, unless this node has as new a one.
func (s *Service) fetch(ctx context.Context, source Node) error {
	select {
	case s.fetching <- struct{}{}:
		defer func() { <-s.fetching }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !source.Table.After(s.version()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout+transferTime(source.Table.Size, minTransferRate))
	defer cancel()
	body, err := callGet.Call(ctx, s.o.Cluster.Call, source.ID, rpc.None{})
	if err != nil {
		return err
	}
	next, err := parseSnapshot(body)
	if err != nil {
		return fmt.Errorf("verifying the table: %w", err)
	}
	_ = s.install(next) // a failure to save is logged, and does not keep the table from being used
	return nil
}
