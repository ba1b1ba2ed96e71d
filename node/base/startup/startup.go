package startup

import (
	"cmp"
	"log/slog"
	"time"

	"meridian/admin/api"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/node/base/lifecycle"
	"meridian/node/base/problems"
)

// retryInterval is how often a failed component is retried.
const retryInterval = time.Second

// Options are the parameters of New. All are required.
type Options struct {
	HadPlan  bool // whether the node had a plan in an earlier run
	Group    *lifecycle.Group
	Logger   *slog.Logger
	Problems *problems.List
	Event    func(kind, subject, format string, args ...any)
}

// Starter starts components and retries those that fail.
type Starter struct{ o Options }

// New returns a Starter.
func New(o Options) *Starter { return &Starter{o} }

// HadPlan reports whether the node had a plan in an earlier run, and therefore
// starts even if components fail.
func (s *Starter) HadPlan() bool { return s.o.HadPlan }

// Component is a part of a node that the node can run without.
type Component struct {
	Code        string       // code of the status problem; defaults to catalogue.PartMissing
	Subject     string       // subject of the status problem
	Consequence string       // tells the operator what does not work without the component
	Start       func() error // called until it succeeds
}

// Start starts a component. If that fails on the node's first start, it returns
// the error. Otherwise it reports the failure, retries in the background and
// returns nil.
func (s *Starter) Start(c Component) error {
	err := c.Start()
	if err == nil || !s.o.HadPlan {
		return err
	}
	s.report(c, retrying, err)
	s.o.Group.Go(func() { s.retry(c, err) })
	return nil
}

// ContinueWithout handles the error of a component that cannot be retried. On the
// node's first start it returns err. Otherwise it reports the failure and returns
// nil. It does nothing if err is nil.
func (s *Starter) ContinueWithout(subject, consequence string, err error) error {
	if err == nil || !s.o.HadPlan {
		return err
	}
	s.report(Component{Subject: subject, Consequence: consequence}, "restart the node after fixing this", err)
	return nil
}

const retrying = "retrying every second"

// report records a failure in the log, the events and the status.
func (s *Starter) report(c Component, advice string, err error) {
	code := cmp.Or(c.Code, catalogue.PartMissing)
	s.o.Logger.Error("part failed to start", "part", c.Subject, "consequence", c.Consequence, "error", err)
	s.o.Event(code, c.Subject, "%s: %v", c.Consequence, err)
	s.o.Problems.Put(api.NewProblem(code, c.Subject, "%s: %v; %s", c.Consequence, err, advice).
		From(api.Instant(s.o.Group.Started())))
}

// retry calls c.Start until it succeeds or the node stops. It reports a failure
// again only if the error has changed.
func (s *Starter) retry(c Component, last error) {
	for range backoff.Ticks(s.o.Group.Context().Done(), retryInterval) {
		switch err := c.Start(); {
		case err == nil:
			s.o.Problems.Drop(c.Subject)
			s.o.Logger.Info("part recovered", "part", c.Subject)
			s.o.Event(catalogue.PartFound, c.Subject, "%s has recovered", c.Subject)
			return
		case err.Error() != last.Error():
			s.report(c, retrying, err)
			last = err
		}
	}
}
