package scaling

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/autoscale/driver"
	"meridian/internal/network/outgoing"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/load"
	"meridian/node/members"
	"meridian/node/overrides"
	"meridian/node/replica"
	"meridian/routing"
)

const (
	// evaluateEvery is how often rules are evaluated.
	evaluateEvery = 5 * time.Second
	// firstPause and longestPause bound the time between two attempts.
	firstPause, longestPause = time.Second, 5 * time.Minute
	// longestWait bounds it where the other side says when to try again.
	longestWait = time.Hour
)

// Scaling changes the number of units of this node's location, and shows that of
// all locations. It implements admin.AutoscaleSource.
type Scaling struct {
	*base.Base
	members *members.Members
	current *current.Publisher
	orders  *overrides.Orders
	load    *load.Load
	spread  func()
	inTouch func() bool
	actions *prometheus.CounterVec

	notifying chan struct{} // holds one for each notification that is under way

	Audit func(api.AuditEntry) error // writes to the audit log; nil: there is none

	mu      sync.Mutex
	driver  driver.Driver // nil: this node changes no units
	applied intent.ID     // order that was carried out last, by whichever node
	learned time.Time     // when this node learned that; the zero time: in an earlier run
	units   *int          // that the location is meant to have; nil: this node does not act
	answer  string        // of the driver to the last order that it carried out
	found   *found        // at the last evaluation; nil: there was none
	attempt attempt
	off     time.Time // when this location was last seen disabled

	seen map[routing.LocationName]state // by Watch, which owns it
}

// attempt is what this node did last.
type attempt struct {
	order  intent.ID // the latest one then
	failed int       // attempts since the last success
	err    string
	next   time.Time // when to look again, unless there is another order by then
	begun  intent.ID // order that the driver was given and has not carried out; the zero id: none
}

// unfinished reports whether the driver has begun another order than this one: the
// number of units may still change by that, whatever the driver counts now.
func (a *attempt) unfinished(order intent.ID) bool { return a.begun != intent.ID{} && a.begun != order }

// stateBlob is the state file with what this node knows to be carried out.
const stateBlob = "scaling"

// stored is the content of the state file.
type stored struct {
	Applied intent.ID `json:"applied,omitzero"`
}

// New makes the part of a node that scales, without a driver. spread sends this
// node's report to the others; inTouch reports whether those of most locations arrive.
func New(
	m *members.Members, c *current.Publisher, o *overrides.Orders, l *load.Load, spread func(), inTouch func() bool,
) (*Scaling, error) {
	s := &Scaling{
		Base: m.Base, members: m, current: c, orders: o, load: l, spread: spread, inTouch: inTouch, seen: map[routing.LocationName]state{},
		notifying: make(chan struct{}, maxNotifying),
		actions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_autoscale_actions_total", Help: "Attempts of this node to change the number of units, by result.",
		}, []string{"result"}),
	}
	m.Handle(callEvaluation, s.evaluationAsked)
	for _, result := range []string{resultDone, resultFailed} {
		s.actions.WithLabelValues(result)
	}
	if err := errors.Join(s.Registry.Register(s.actions), s.Registry.Register(newGauges(s))); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	var was stored
	if s.Restore(stateBlob, "an order for units may be carried out once more", base.Into(&was)) {
		s.applied = was.Applied
	}
	return s, nil
}

// Open makes the driver that the node file describes.
func (s *Scaling) Open(open func(*driver.Options, *slog.Logger) (driver.Driver, error)) error {
	if s.Config.Scaling == nil {
		return nil
	}
	s.OnStop("scaling driver", s.close)
	return s.Spare(base.Part{Subject: "scaling", Without: "this node does not change the number of units", Get: func() error {
		d, err := open(s.Config.Scaling, s.Component("scaling"))
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.driver = d
		s.mu.Unlock()
		if s.Running().Err() != nil { // it is stopping, and close may have run already
			return s.close(context.Background())
		}
		return nil
	}})
}

func (s *Scaling) close(ctx context.Context) error {
	s.mu.Lock()
	d := s.driver
	s.driver = nil
	s.mu.Unlock()
	if d == nil {
		return nil
	}
	return d.Shutdown(ctx)
}

// Report is this node's part in its report; nil without a driver.
func (s *Scaling) Report(now time.Time) *replica.Scaling {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.driver == nil {
		return nil
	}
	out := &replica.Scaling{
		Driver: kindOf(s.Config.Scaling), Applied: s.applied, Units: s.units,
		Answer: s.answer, Missing: s.found.lacks(now), Full: s.found.full(),
	}
	if a := &s.attempt; a.failed > 0 {
		out.Attempts, out.Order, out.Error, out.RetryMs = a.failed, a.order, a.err, max(0, a.next.Sub(now).Milliseconds())
	}
	return out
}

// kindOf names the driver that options describe.
func kindOf(o *driver.Options) string {
	switch {
	case o.Kubernetes != nil:
		return "kubernetes"
	case o.Webhook != nil:
		return "webhook"
	case o.Command != nil:
		return "command"
	}
	return "process"
}

// Step does what is due for this node's location. It is called every second, and
// only again when it has returned: there is one action at a time.
func (s *Scaling) Step() {
	l := s.current.Load()
	s.mu.Lock()
	d, last := s.driver, s.attempt
	s.mu.Unlock()
	if d == nil || l == nil || !l.Declares(s.Config.Location) {
		return
	}
	r := s.roster(time.Now())
	if !s.acts(&r) {
		s.rest()
		return
	}
	order := orderFor(l, s.Config.Location).id()
	if order != last.order {
		last = attempt{order: order, begun: last.begun}
	}
	if r.now.Before(last.next) {
		return
	}
	ctx, release := s.during(order)
	defer release()
	pause, err := s.act(ctx, d, l, &r, &last)
	switch {
	case s.Running().Err() != nil:
	case err != nil && ctx.Err() != nil:
		s.Log.Info("scaling action cancelled", "location", string(s.Config.Location), "reason", context.Cause(ctx))
		s.remember(last)
	default:
		s.note(last, pause, err)
	}
}

// Why an action ends before it is done.
var (
	errReplaced  = errors.New("there is a newer order")
	errSuspended = errors.New("this node was suspended: another one may have acted in its place")
)

// during returns a context for what is done while an order is the latest for this
// node's location. It ends when there is another one, or this node was suspended.
func (s *Scaling) during(order intent.ID) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancelCause(s.Running())
	since := s.Since(time.Now())
	s.Spawn(func() {
		ticker := time.NewTicker(pollEvery)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
			switch {
			case s.Since(time.Now()) != since:
				end(errSuspended)
			case orderFor(s.current.Load(), s.Config.Location).id() != order:
				end(errReplaced)
			}
		}
	})
	return ctx, func() { end(nil) }
}

// rest forgets what this node found while it acted.
func (s *Scaling) rest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.units, s.found, s.answer, s.attempt = nil, nil, "", attempt{}
}

// note records how an attempt ended, and when to look again.
func (s *Scaling) note(a attempt, pause time.Duration, err error) {
	if err != nil {
		pause = pauseAfter(err, a.failed)
		a.failed, a.err = a.failed+1, replica.Cut(err.Error(), replica.MaxScalingText)
		s.actions.WithLabelValues(resultFailed).Inc()
		s.Log.Warn("location not scaled, retrying", "location", string(s.Config.Location), "attempts", a.failed, "retry_in", pause, "error", err)
	} else {
		a.failed, a.err = 0, ""
	}
	a.next = time.Now().Add(pause)
	s.remember(a)
}

// pauseAfter returns the time until the next attempt, after one that failed like some
// before it: what the other side asks for, else more each time.
func pauseAfter(err error, before int) time.Duration {
	if busy, ok := errors.AsType[*outgoing.Busy](err); ok && busy.After > 0 {
		return min(busy.After, longestWait)
	}
	return min(firstPause<<min(before, 10), longestPause)
}

// remember keeps an attempt for the next step.
func (s *Scaling) remember(a attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempt = a
}
