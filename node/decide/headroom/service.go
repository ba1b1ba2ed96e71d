package headroom

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/forecast"
	"meridian/routing/steering"
)

const (
	interval = 2 * time.Second
	// idleInterval is the time between calls to the owner while no traffic is known.
	idleInterval   = 30 * time.Second
	callTimeout    = 2 * time.Second
	resultLifetime = 2 * maxAssessPause
	peaksFile      = "peaks"
)

const (
	// callExchange gives a node and the owner the peaks that they lack, and returns the results.
	callExchange rpc.Method[exchange, exchange] = "headroom"
	// callDemand returns the owner's latest measurement, or nil.
	callDemand rpc.Method[rpc.None, *measured] = "headroom-demand"
)

type exchange struct {
	Has    []time.Time    `json:"has,omitempty"`
	Peaks  peaks          `json:"peaks,omitempty"`
	Losses []api.Headroom `json:"losses,omitempty"`
}

type measured struct {
	Demand  demand `json:"demand"`
	Arrived rates  `json:"arrived"`
}

type results struct {
	losses []api.Headroom
	at     time.Time
}

// Options configures a Service.
type Options struct {
	Cluster members.Peers
	Live    func() *snapshot.Live

	// Owner, Measurements and Decisions are those of automatic steering.
	Owner        func() cluster.NodeID
	Measurements func() []steering.Measurement
	Decisions    func() *steering.Decisions
	// Clients returns the recent clients of all name servers.
	Clients func(context.Context, *snapshot.Live) []forecast.Clients
	// After returns the snapshot that would result from a change.
	After func(context.Context, *snapshot.Live, api.Scenario) (*routing.Snapshot, error)
	// MaxUnits returns the size to which autoscaling can grow a location, or 0.
	MaxUnits func(*snapshot.Live, routing.LocationName) int

	Group      *lifecycle.Group
	State      *statefile.Dir
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Service holds the recent peaks, and makes predictions.
type Service struct {
	opts    Options
	latest  atomic.Pointer[measured]
	results atomic.Pointer[results]
	unsaved atomic.Bool

	mu    sync.Mutex
	peaks peaks

	// These fields belong to tick.
	owner    ownerState
	ownerHas []time.Time
}

// New returns a Service with the peaks that this node has saved.
func New(o Options) (*Service, error) {
	s := &Service{opts: o}
	s.results.Store(&results{})
	o.State.Restore(peaksFile, "the recent traffic peaks are lost, unless another node has them", statefile.JSON(&s.peaks))
	callExchange.Handle(o.Cluster, func(_ context.Context, _ cluster.NodeID, in exchange) (exchange, error) {
		all := s.addPeaks(in.Peaks...)
		return exchange{all.times(), all.except(in.Has), s.results.Load().losses}, nil
	})
	callDemand.Handle(o.Cluster, func(context.Context, cluster.NodeID, rpc.None) (*measured, error) { return s.latest.Load(), nil })
	o.Group.OnStop("final save of traffic peaks", func(context.Context) error {
		s.save()
		return nil
	})
	if err := o.Registerer.Register(newGauges(s)); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return s, nil
}

// Start starts the background tasks.
func (s *Service) Start() {
	s.opts.Group.Every("headroom", interval, s.tick)
	s.opts.Group.Every("saving traffic peaks", statefile.SaveInterval, s.save)
}

func (s *Service) save() {
	if all := s.addPeaks(); s.unsaved.Swap(false) {
		s.opts.State.LogSaveError(peaksFile, s.opts.State.SaveJSON(peaksFile, all))
	}
}

// addPeaks considers any candidates, and returns the current peaks.
func (s *Service) addPeaks(candidates ...demand) peaks {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.peaks.with(time.Now(), candidates...)
	if !slices.Equal(next.times(), s.peaks.times()) {
		s.peaks = next
		s.unsaved.Store(true)
	}
	return s.peaks
}

func (s *Service) tick() {
	l, owner := s.opts.Live(), cluster.NodeID("")
	if l != nil && l.HasCapacities() {
		owner = s.opts.Owner()
	}
	if owner == s.opts.Cluster.ID() {
		s.measure(l, time.Now())
		return
	}
	s.owner = ownerState{}
	if s.latest.Store(nil); owner != "" {
		s.fetch(owner)
	}
}

func (s *Service) fetch(owner cluster.NodeID) {
	all := s.addPeaks()
	if len(all)+len(s.opts.Decisions().Profiles) == 0 && time.Since(s.results.Load().at) < idleInterval {
		return
	}
	ctx, cancel := context.WithTimeout(s.opts.Group.Context(), callTimeout)
	defer cancel()
	reply, err := callExchange.Call(ctx, s.opts.Cluster.Call, owner, exchange{Has: all.times(), Peaks: all.except(s.ownerHas)})
	if err != nil {
		s.opts.Logger.Debug("headroom not received", "owner", string(owner), "error", err)
		return
	}
	s.ownerHas = reply.Has
	s.addPeaks(reply.Peaks...)
	s.results.Store(&results{reply.Losses, time.Now()})
}

// Losses says for each location whether the others could absorb its loss at the recent peak. It
// returns nil if there are no others.
func (s *Service) Losses(l *snapshot.Live) (out []api.Headroom) {
	if l == nil || len(l.Service.Regions) < 2 {
		return nil
	}
	why, known := "", s.results.Load()
	if !l.HasCapacities() {
		why = "no location has a unitCapacity"
	} else if len(known.losses) > 0 && time.Since(known.at) > resultLifetime {
		why = "the node that measures the traffic does not respond"
	}
	for i := range l.Service.Regions {
		r := &l.Service.Regions[i]
		h := api.Headroom{Location: string(r.Name), Name: r.Display, Result: api.HeadroomUnknown, Text: cmp.Or(why, "no traffic has been measured yet")}
		if at := slices.IndexFunc(known.losses, func(k api.Headroom) bool { return k.Location == h.Location }); at >= 0 && why == "" {
			h = known.losses[at]
		}
		out = append(out, h)
	}
	return out
}
