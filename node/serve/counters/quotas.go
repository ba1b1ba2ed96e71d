package counters

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/gateway/policy/quota"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
)

const (
	callPush rpc.Method[[]byte, rpc.None] = "quotas-push" // the request has counters
	callPull rpc.Method[rpc.None, []byte] = "quotas-pull" // the response has all counters

	pushInterval   = 200 * time.Millisecond
	pushTimeout    = time.Second
	repairInterval = 5 * time.Second
	repairTimeout  = 20 * time.Second
	// flushTimeout is how long a peer can delay the start or the shutdown of this node.
	flushTimeout   = 2 * time.Second
	expireInterval = time.Minute

	saveInterval = time.Second
	// saveRate limits the bytes written per second, so a large table is saved less often.
	// That begins at about 25,000 entries, and a full table is saved about every 8 s.
	saveRate = 1 << 20
)

// quotaOptions configures a quotaSyncer. All fields are required.
type quotaOptions struct {
	Store   *quota.Store
	Enabled func() bool             // reports whether the active plan uses quotas
	Peers   func() []cluster.NodeID // returns the other gateways that are reachable
	Call    rpc.Transport
	RPC     rpc.Registry
	Save    func([]byte) error
	Logger  *slog.Logger
}

// quotaSyncer keeps a quota.Store on disk and in agreement with those of other gateways.
type quotaSyncer struct {
	o         quotaOptions
	wake      chan struct{}
	tasks     sync.WaitGroup
	saveError atomic.Pointer[error]

	// Only one of CatchUp, tick and Shutdown runs at a time, and uses these.
	peers   map[cluster.NodeID]*replica
	disk    replica
	expired time.Time
}

// replica tracks the copy of the counters at a peer or on disk. While busy is set, the other
// fields belong to the goroutine that updates the copy.
type replica struct {
	busy    atomic.Bool
	due     time.Time
	version uint64 // of the Store when the copy was last updated
	pulled  bool
	failing bool
}

// newQuotaSyncer returns a quotaSyncer that has not started yet.
func newQuotaSyncer(o quotaOptions) *quotaSyncer {
	callPush.Handle(o.RPC, func(_ context.Context, _ cluster.NodeID, data []byte) (rpc.None, error) {
		return rpc.None{}, o.Store.Merge(data, time.Now())
	})
	callPull.Handle(o.RPC, func(context.Context, cluster.NodeID, rpc.None) ([]byte, error) {
		data, _ := o.Store.Since(0)
		return data, nil
	})
	return &quotaSyncer{o: o, wake: make(chan struct{}, 1)}
}

// CatchUp exchanges counters with all reachable peers and waits for the result. It must not
// be called after start.
func (s *quotaSyncer) CatchUp(ctx context.Context) {
	if !s.o.Enabled() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	s.updatePeers()
	for id, p := range s.peers {
		s.tasks.Go(func() { s.repair(ctx, id, p) })
	}
	s.tasks.Wait()
}

// start starts the background task, which sleeps while the plan uses no quotas.
func (s *quotaSyncer) start(g *lifecycle.Group) {
	g.OnSignal("quota exchange", s.wake, pushInterval, func() {
		s.tick(g.Context(), time.Now())
		s.Wake()
	})
	s.Wake()
}

// Wake must be called after the plan has changed.
func (s *quotaSyncer) Wake() {
	if s.o.Enabled() {
		lifecycle.Signal(s.wake)
	}
}

// Shutdown saves and sends the last changes. The background task must have stopped.
func (s *quotaSyncer) Shutdown(ctx context.Context) error {
	s.tasks.Wait()
	if s.disk.version != s.o.Store.Version() {
		s.save()
	}
	s.CatchUp(ctx)
	return s.SaveError()
}

// SaveError returns the error of the latest attempt to save the counters.
func (s *quotaSyncer) SaveError() error {
	if err := s.saveError.Load(); err != nil {
		return *err
	}
	return nil
}

// updatePeers forgets unreachable peers, so all counters are exchanged when they return.
func (s *quotaSyncer) updatePeers() {
	peers := map[cluster.NodeID]*replica{}
	for _, id := range s.o.Peers() {
		if peers[id] = s.peers[id]; peers[id] == nil {
			peers[id] = &replica{}
		}
	}
	s.peers = peers
}

// tick starts the work that is due. It does not wait, so a slow peer or disk delays no other.
func (s *quotaSyncer) tick(ctx context.Context, now time.Time) {
	s.updatePeers()
	recent := s.o.Store.Recent()
	for id, p := range s.peers {
		if recent != nil {
			s.tasks.Go(func() {
				_, _ = callPush.Call(ctx, rpc.WithTimeout(s.o.Call, pushTimeout), id, recent) // repair makes up for a failure
			})
		}
		if p.ready(now) && (!p.pulled || p.version != s.o.Store.Version()) {
			p.due = now.Add(repairInterval)
			s.update(p, func() { s.repair(ctx, id, p) })
		}
	}
	if s.disk.ready(now) && s.disk.version != s.o.Store.Version() {
		s.update(&s.disk, s.save)
	}
	if now.Sub(s.expired) >= expireInterval {
		s.expired = now
		s.o.Store.Expire(now)
	}
}

func (r *replica) ready(now time.Time) bool { return !r.busy.Load() && !now.Before(r.due) }

func (s *quotaSyncer) update(r *replica, task func()) {
	r.busy.Store(true)
	s.tasks.Go(func() {
		defer r.busy.Store(false)
		task()
	})
}

func (s *quotaSyncer) repair(ctx context.Context, id cluster.NodeID, p *replica) {
	err := s.exchange(ctx, id, p)
	if err != nil && !p.failing && ctx.Err() == nil {
		s.o.Logger.Warn("quota counters not exchanged", "peer", id, "error", err)
	}
	p.failing = err != nil
}

func (s *quotaSyncer) exchange(ctx context.Context, id cluster.NodeID, p *replica) error {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	if p.version != s.o.Store.Version() {
		data, version := s.o.Store.Since(p.version)
		if _, err := callPush.Call(ctx, s.o.Call, id, data); err != nil {
			return err
		}
		p.version = version
	}
	if p.pulled {
		return nil
	}
	data, err := callPull.Call(ctx, s.o.Call, id, rpc.None{})
	if err == nil {
		err = s.o.Store.Merge(data, time.Now())
	}
	p.pulled = err == nil
	return err
}

func (s *quotaSyncer) save() {
	data, version := s.o.Store.Since(0)
	s.disk.due = time.Now().Add(max(saveInterval, time.Duration(len(data))*time.Second/saveRate))
	err := s.o.Save(data)
	if err == nil {
		s.disk.version = version
	}
	s.saveError.Store(&err)
}
