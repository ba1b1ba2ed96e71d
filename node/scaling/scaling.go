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
	// minBackoff and maxBackoff bound the delay between two attempts.
	minBackoff, maxBackoff = time.Second, 5 * time.Minute
	// maxRetryAfter bounds the delay if the server specifies one.
	maxRetryAfter = time.Hour
)

// Scaler changes the number of units in this node's location, and reports on all
// locations. It implements admin.AutoscaleSource.
type Scaling struct {
	*base.Base
	members *members.Members
	current *current.Publisher
	orders  *overrides.Orders
	load    *load.Load
	spread  func()
	inTouch func() bool
	actions *prometheus.CounterVec

	notifying chan struct{} // a semaphore that limits the notifications in progress

	Audit func(api.AuditEntry) error // writes to the audit log; nil: there is none

	mu           sync.Mutex
	driver       driver.Driver // nil if this node has no driver
	applied      intent.ID     // the last request that any node executed
	learned      time.Time     // when this node learned of applied; zero if that was in an earlier run
	units        *int          // the number of units that the location is meant to have; nil unless this is the acting node
	driverOutput string        // the driver's output for the last request that it executed
	evaluation   *evaluation   // the last evaluation; nil if there has been none
	attempt      attempt
	disabledAt   time.Time // when this location was last seen disabled

	seen map[routing.LocationName]locationState // only Watch uses it
}

// attempt describes this node's last action.
type attempt struct {
	request intent.ID // the latest request at that time
	failed  int       // the number of consecutive failures
	err     string
	next    time.Time // when to act again, unless a new request arrives first
	begun   intent.ID // a request that the driver has started but not finished; zero if there is none
}

// unfinished reports whether the driver has started, but not finished, a request other
// than this one. That request may still change the number of units, whatever the driver
// counts now.
func (a *attempt) unfinished(order intent.ID) bool { return a.begun != intent.ID{} && a.begun != order }

// stateFile stores the ID of the last request that is known to have been executed.
const stateFile = "scaling"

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
		Base: m.Base, members: m, current: c, orders: o, load: l, spread: spread, inTouch: inTouch, seen: map[routing.LocationName]locationState{},
		notifying: make(chan struct{}, maxNotifying),
		actions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_autoscale_actions_total", Help: "Attempts of this node to change the number of units, by result.",
		}, []string{"result"}),
	}
	m.Handle(callEvaluation, s.serveEvaluation)
	for _, result := range []string{resultDone, resultFailed} {
		s.actions.WithLabelValues(result)
	}
	if err := errors.Join(s.Registry.Register(s.actions), s.Registry.Register(newGauges(s))); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	var was stored
	if s.Restore(stateFile, "the last scaling request may be executed a second time", base.Into(&was)) {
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
	return s.Spare(base.Part{Subject: "scaling", Without: "this node cannot scale its location", Get: func() error {
		d, err := open(s.Config.Scaling, s.Component("scaling"))
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.driver = d
		s.mu.Unlock()
		if s.Running().Err() != nil { // the node is stopping, and close may already have run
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

// Report returns the scaling section of this node's report, or nil if the node has no
// driver.
func (s *Scaling) Report(now time.Time) *replica.Scaling {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.driver == nil {
		return nil
	}
	out := &replica.Scaling{
		Driver: kindOf(s.Config.Scaling), Applied: s.applied, Units: s.units,
		Answer: s.driverOutput, Missing: s.evaluation.metricMissing(now), Full: s.evaluation.atMaximum(),
	}
	if a := &s.attempt; a.failed > 0 {
		out.Attempts, out.Order, out.Error, out.RetryMs = a.failed, a.request, a.err, max(0, a.next.Sub(now).Milliseconds())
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

// Step performs the next action for this node's location, if one is due. It must be
// called every second and never concurrently, so that there is only one action at a
// time.
func (s *Scaling) Step() {
	l := s.current.Load()
	s.mu.Lock()
	d, last := s.driver, s.attempt
	s.mu.Unlock()
	if d == nil || l == nil || !l.Declares(s.Config.Location) {
		return
	}
	r := s.roster(time.Now())
	if !s.isActing(&r) {
		s.resetActing()
		return
	}
	order := latestRequest(l, s.Config.Location).id()
	if order != last.request {
		last = attempt{request: order, begun: last.begun}
	}
	if r.now.Before(last.next) {
		return
	}
	ctx, release := s.actionContext(order)
	defer release()
	pause, err := s.act(ctx, d, l, &r, &last)
	switch {
	case s.Running().Err() != nil:
	case err != nil && ctx.Err() != nil:
		s.Log.Info("scaling action cancelled", "location", string(s.Config.Location), "reason", context.Cause(ctx))
		s.setAttempt(last)
	default:
		s.recordAttempt(last, pause, err)
	}
}

// Reasons for cancelling an action.
var (
	errReplaced  = errors.New("a newer scaling request has arrived")
	errSuspended = errors.New("this node was suspended, so another node may have taken over")
)

// actionContext returns the context for an action on a request. It is cancelled when a
// newer request arrives or this node resumes from a suspension.
func (s *Scaling) actionContext(order intent.ID) (context.Context, context.CancelFunc) {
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
			case latestRequest(s.current.Load(), s.Config.Location).id() != order:
				end(errReplaced)
			}
		}
	})
	return ctx, func() { end(nil) }
}

// resetActing discards the state that only the acting node has.
func (s *Scaling) resetActing() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.units, s.evaluation, s.driverOutput, s.attempt = nil, nil, "", attempt{}
}

// recordAttempt records the result of an attempt and schedules the next one.
func (s *Scaling) recordAttempt(a attempt, pause time.Duration, err error) {
	if err != nil {
		pause = backoff(err, a.failed)
		a.failed, a.err = a.failed+1, replica.Cut(err.Error(), replica.MaxScalingText)
		s.actions.WithLabelValues(resultFailed).Inc()
		s.Log.Warn("location not scaled, retrying", "location", string(s.Config.Location), "attempts", a.failed, "retry_in", pause, "error", err)
	} else {
		a.failed, a.err = 0, ""
	}
	a.next = time.Now().Add(pause)
	s.setAttempt(a)
}

// backoff returns the delay after a failed attempt, given the number of earlier
// failures. It is the delay that the server asked for, if any, and otherwise doubles
// with each failure.
func backoff(err error, before int) time.Duration {
	if busy, ok := errors.AsType[*outgoing.Busy](err); ok && busy.After > 0 {
		return min(busy.After, maxRetryAfter)
	}
	return min(minBackoff<<min(before, 10), maxBackoff)
}

// setAttempt stores an attempt for the next step.
func (s *Scaling) setAttempt(a attempt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempt = a
}
