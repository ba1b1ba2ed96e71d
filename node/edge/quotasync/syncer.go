package quotasync

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/gateway/policy/quota"
	"meridian/node/support/lifecycle"
)

const (
	callPush = "quotas-push" // the request has counters
	callPull = "quotas-pull" // the response has all counters

	pushInterval   = 200 * time.Millisecond
	pushTimeout    = time.Second
	repairInterval = 5 * time.Second
	repairTimeout  = 20 * time.Second
	// flushTimeout is how long a peer can delay the start or the shutdown of this node.
	flushTimeout   = 2 * time.Second
	expireInterval = time.Minute

	saveInterval = time.Second
	// saveRate limits the bytes written per second, so a large table is saved less often.
	saveRate = 1 << 20
)

// Options configures a Syncer. All fields are required.
type Options struct {
	Store   *quota.Store
	Enabled func() bool             // reports whether the active plan uses quotas
	Peers   func() []cluster.NodeID // returns the other gateways that are reachable
	Call    func(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error)
	Save    func([]byte) error
	Logger  *slog.Logger
}

// Syncer keeps a quota.Store on disk and in agreement with those of other gateways.
type Syncer struct {
	o         Options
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

// New returns a Syncer that has not started yet.
func New(o Options) *Syncer {
	return &Syncer{o: o, wake: make(chan struct{}, 1)}
}

// Handlers returns the RPC methods that other gateways call.
func (s *Syncer) Handlers() map[string]cluster.Handler {
	return map[string]cluster.Handler{
		callPush: func(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
			return nil, s.o.Store.Merge(body, time.Now())
		},
		callPull: func(context.Context, cluster.NodeID, []byte) ([]byte, error) {
			data, _ := s.o.Store.Since(0)
			return data, nil
		},
	}
}

// CatchUp exchanges counters with all reachable peers and waits for the result. It must not
// be called after Start.
func (s *Syncer) CatchUp(ctx context.Context) {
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

// Start starts the background task, which sleeps while the plan uses no quotas.
func (s *Syncer) Start(g *lifecycle.Group) {
	g.OnSignal("quota exchange", s.wake, pushInterval, func() {
		s.tick(g.Context(), time.Now())
		s.Wake()
	})
	s.Wake()
}

// Wake must be called after the plan has changed.
func (s *Syncer) Wake() {
	if !s.o.Enabled() {
		return
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Shutdown saves and sends the last changes. The background task must have stopped.
func (s *Syncer) Shutdown(ctx context.Context) error {
	s.tasks.Wait()
	if s.disk.version != s.o.Store.Version() {
		s.save()
	}
	s.CatchUp(ctx)
	return s.SaveError()
}

// SaveError returns the error of the latest attempt to save the counters.
func (s *Syncer) SaveError() error {
	if err := s.saveError.Load(); err != nil {
		return *err
	}
	return nil
}

// updatePeers forgets unreachable peers, so all counters are exchanged when they return.
func (s *Syncer) updatePeers() {
	peers := map[cluster.NodeID]*replica{}
	for _, id := range s.o.Peers() {
		if peers[id] = s.peers[id]; peers[id] == nil {
			peers[id] = &replica{}
		}
	}
	s.peers = peers
}

// tick starts the work that is due. It does not wait, so a slow peer or disk delays no other.
func (s *Syncer) tick(ctx context.Context, now time.Time) {
	s.updatePeers()
	recent := s.o.Store.Recent()
	for id, p := range s.peers {
		if recent != nil {
			s.tasks.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, pushTimeout)
				defer cancel()
				_, _ = s.o.Call(ctx, id, callPush, recent) // repair makes up for a failure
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

func (s *Syncer) update(r *replica, task func()) {
	r.busy.Store(true)
	s.tasks.Go(func() {
		defer r.busy.Store(false)
		task()
	})
}

func (s *Syncer) repair(ctx context.Context, id cluster.NodeID, p *replica) {
	err := s.exchange(ctx, id, p)
	if err != nil && !p.failing && ctx.Err() == nil {
		s.o.Logger.Warn("quota counters not exchanged", "peer", id, "error", err)
	}
	p.failing = err != nil
}

func (s *Syncer) exchange(ctx context.Context, id cluster.NodeID, p *replica) error {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	if p.version != s.o.Store.Version() {
		data, version := s.o.Store.Since(p.version)
		if _, err := s.o.Call(ctx, id, callPush, data); err != nil {
			return err
		}
		p.version = version
	}
	if p.pulled {
		return nil
	}
	data, err := s.o.Call(ctx, id, callPull, nil)
	if err == nil {
		err = s.o.Store.Merge(data, time.Now())
	}
	p.pulled = err == nil
	return err
}

func (s *Syncer) save() {
	data, version := s.o.Store.Since(0)
	s.disk.due = time.Now().Add(max(saveInterval, time.Duration(len(data))*time.Second/saveRate))
	err := s.o.Save(data)
	if err == nil {
		s.disk.version = version
	}
	s.saveError.Store(&err)
}
