package scaling

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/autoscale"
	"meridian/internal/autoscale/driver"
	"meridian/internal/backoff"
	"meridian/internal/network/outgoing"
	"meridian/internal/text/shorten"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/planhead"
	"meridian/node/base/startup"
	"meridian/node/base/statefile"
	"meridian/node/observe/load"
	"meridian/node/state/snapshot"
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

// Options configures a Scaler.
type Options struct {
	Node     string
	Location routing.LocationName
	Display  string          // the location as the node file spells it
	Config   *driver.Options // nil if this node has no driver
	// OpenDriver creates the driver that Config describes.
	OpenDriver func(*driver.Options, *slog.Logger) (driver.Driver, error)

	// Transport sends the requests to URLs in the plan.
	Transport http.RoundTripper

	Snapshots     snapshot.Source
	Peers         members.Peers
	Heads         *planhead.Table
	Registrations *members.Registrations
	Metrics       *load.Tracker
	// Query runs a Prometheus query. See load.Prometheus.
	Query func(ctx context.Context, s autoscale.Series, window time.Duration, now time.Time) ([]autoscale.Cell, error)
	// Override writes overrides and sends them to the other nodes.
	Override   func(context.Context, []intent.Command, api.ChangeOptions) (api.Change, error)
	SendReport func()      // sends this node's report immediately
	InTouch    func() bool // reports whether this node reaches most locations

	Audit      func(api.AuditEntry) error // nil if the node has no audit log
	Event      func(kind, subject, format string, args ...any)
	Record     func(api.Event) // for events with an author
	Group      *lifecycle.Group
	State      *statefile.Dir
	Startup    *startup.Starter
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Scaler changes the number of units in this node's location, and reports on all
// locations. It implements admin.AutoscaleSource.
type Scaler struct {
	opts    Options
	actions *prometheus.CounterVec

	notifying chan struct{} // a semaphore that limits the notifications in progress

	mu           sync.Mutex
	driver       driver.Driver // nil if this node has no driver
	applied      intent.ID     // the last request that any node executed
	learned      time.Time     // when this node learned of applied; zero if that was in an earlier run
	units        *int          // the number of units that the location is meant to have; nil unless this is the acting node
	driverOutput string        // the driver's output for the last request that it executed
	evaluation   *evaluation   // the last evaluation; nil if there has been none
	attempt      attempt
	hold         hold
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

// New returns a Scaler and opens its driver, if it has one.
func New(o Options) (*Scaler, error) {
	s := &Scaler{
		opts: o, seen: map[routing.LocationName]locationState{},
		notifying: make(chan struct{}, maxNotifying),
		actions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_autoscale_actions_total", Help: "Attempts of this node to change the number of units, by result.",
		}, []string{"result"}),
	}
	for _, result := range []string{resultDone, resultFailed} {
		s.actions.WithLabelValues(result)
	}
	if err := errors.Join(o.Registerer.Register(s.actions), o.Registerer.Register(newGauges(s))); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	callEvaluation.Handle(o.Peers, s.serveEvaluation)
	var was stored
	if s.opts.State.Restore(stateFile, "the last scaling request may be executed a second time", statefile.JSON(&was)) {
		s.applied = was.Applied
	}
	return s, s.openDriver()
}

func (s *Scaler) openDriver() error {
	o := &s.opts
	if o.Config == nil {
		return nil
	}
	o.Group.OnStop("scaling driver", s.close)
	return o.Startup.Start(startup.Component{Subject: "scaling", Consequence: "this node cannot scale its location", Start: func() error {
		d, err := o.OpenDriver(o.Config, o.Logger.With("component", "scaling"))
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.driver = d
		s.mu.Unlock()
		if o.Group.Context().Err() != nil { // the node is stopping, and close may already have run
			return s.close(context.Background())
		}
		return nil
	}})
}

func (s *Scaler) close(ctx context.Context) error {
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
func (s *Scaler) Report(now time.Time) *nodereport.Scaling {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.driver == nil {
		return nil
	}
	out := &nodereport.Scaling{
		Driver: kindOf(s.opts.Config), Applied: s.applied, Units: s.units,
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

// Start starts executing requests and evaluating rules.
func (s *Scaler) Start() {
	s.opts.Group.Every("scaling", time.Second, s.step)
}

// step performs the next action for this node's location, if one is due. It is never
// called concurrently, so there is only one action at a time.
func (s *Scaler) step() {
	l := s.opts.Snapshots.Load()
	s.mu.Lock()
	d, last := s.driver, s.attempt
	s.mu.Unlock()
	if d == nil || l == nil || !l.Declares(s.opts.Location) {
		return
	}
	r := s.roster(time.Now())
	if !s.isActing(&r) {
		s.resetActing()
		return
	}
	order := latestRequest(l, s.opts.Location).id()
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
	case s.opts.Group.Context().Err() != nil:
		return
	case err != nil && ctx.Err() != nil:
		s.opts.Logger.Info("scaling action cancelled", "location", string(s.opts.Location), "reason", context.Cause(ctx))
	default:
		s.recordAttempt(&last, pause, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempt = last
}

// Reasons for cancelling an action.
var (
	errReplaced  = errors.New("a newer scaling request has arrived")
	errSuspended = errors.New("this node was suspended, so another node may have taken over")
)

// actionContext returns the context for an action on a request. It is cancelled when a
// newer request arrives or this node resumes from a suspension.
func (s *Scaler) actionContext(order intent.ID) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancelCause(s.opts.Group.Context())
	since := s.opts.Group.RunningSince(time.Now())
	s.opts.Group.Go(func() {
		for range backoff.Ticks(ctx.Done(), pollEvery) {
			switch {
			case s.opts.Group.RunningSince(time.Now()) != since:
				end(errSuspended)
			case latestRequest(s.opts.Snapshots.Load(), s.opts.Location).id() != order:
				end(errReplaced)
			}
		}
	})
	return ctx, func() { end(nil) }
}

// resetActing discards the state that only the acting node has.
func (s *Scaler) resetActing() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.units, s.evaluation, s.driverOutput, s.attempt = nil, nil, "", attempt{}
}

// recordAttempt records the result of an attempt and schedules the next one.
func (s *Scaler) recordAttempt(a *attempt, pause time.Duration, err error) {
	if err != nil {
		pause = retryDelay(err, a.failed)
		a.failed, a.err = a.failed+1, shorten.To(err.Error(), nodereport.MaxScalingText)
		s.actions.WithLabelValues(resultFailed).Inc()
		s.opts.Logger.Warn("location not scaled, retrying", "location", string(s.opts.Location), "attempts", a.failed, "retry_in", pause, "error", err)
	} else {
		a.failed, a.err = 0, ""
	}
	a.next = time.Now().Add(pause)
}

// retryDelay returns the delay after a failed attempt, given the number of earlier
// failures. It is the delay that the server asked for, if any, and otherwise doubles
// with each failure.
func retryDelay(err error, before int) time.Duration {
	if busy, ok := errors.AsType[*outgoing.Busy](err); ok && busy.After > 0 {
		return min(busy.After, maxRetryAfter)
	}
	return backoff.Delay(minBackoff, maxBackoff, before)
}
