package pipeline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/gateway/membudget"
	"meridian/gateway/policy"
	"meridian/gateway/record"
	"meridian/internal/loglimit"
)

const (
	// maxOneWay is the number of one-way requests that may be in flight.
	maxOneWay = 512
	// oneWayGrace is how long a shutdown waits for one-way requests.
	oneWayGrace = 5 * time.Second
	// maxDiscarded is how much of an unwanted response is read to keep its connection.
	maxDiscarded = 64 << 10
)

// sender sends the requests that policies make themselves.
type sender struct {
	backends *backend.Backends
	memory   *membudget.Budget
	results  *prometheus.CounterVec
	logger   *slog.Logger
	logLimit loglimit.Limiter

	running sync.WaitGroup
	mu      sync.Mutex
	oneWay  map[*http.Request]context.CancelFunc // in flight
	closed  bool
}

func newSender(o Options, backends *backend.Backends) (*sender, error) {
	s := &sender{backends: backends, memory: o.Memory, logger: o.Logger, oneWay: map[*http.Request]context.CancelFunc{}}
	s.results = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meridian_external_requests_total", Help: "Requests that policies made to other servers, by result: responded, failed, cancelled or dropped.",
	}, []string{"result"})
	for _, result := range []string{"responded", "failed", "cancelled", "dropped"} {
		s.results.WithLabelValues(result)
	}
	if o.Registerer == nil {
		return s, nil
	}
	return s, o.Registerer.Register(s.results)
}

// send implements policy.Services.Send.
func (s *sender) send(ctx context.Context, r *http.Request, o policy.SendOptions) (*http.Response, error) {
	// Without the client's record, the request cannot use a connection on which the client
	// has authenticated, and can outlive the client's request.
	r = r.WithContext(record.With(ctx, nil))
	resp, err := s.backends.Live().External(r.URL, o.Proxy).Do(r, &backend.Call{Timeout: o.Timeout, ClientCertificate: o.Certificate})
	if attempt, ok := errors.AsType[*backend.AttemptError](err); ok {
		if err = attempt.Err; attempt.Reason == breaker.Timeout {
			err = fmt.Errorf("%w: %w", context.DeadlineExceeded, err)
		}
	}
	switch {
	case err == nil:
		s.results.WithLabelValues("responded").Inc()
	case errors.Is(ctx.Err(), context.Canceled):
		s.results.WithLabelValues("cancelled").Inc()
	default:
		s.report(r, "failed", err)
	}
	return resp, err
}

// report counts and logs a request without a response. It leaves out the path and query,
// which often contain secrets.
func (s *sender) report(r *http.Request, result string, err error) {
	s.results.WithLabelValues(result).Inc()
	if skipped, ok := s.logLimit.Allow(limitLogLines, limitLogPeriod); ok {
		s.logger.Warn("external request failed", "host", r.URL.Host, "result", result, "error", err, "lines_skipped", skipped)
	}
}

// sendOneWay implements policy.Services.SendOneWay.
// The requests in flight are optional memory, which is limited to a quarter of the budget for bodies.
func (s *sender) sendOneWay(r *http.Request, o policy.SendOptions) {
	size := requestSize(r)
	if !s.memory.TryReserve(size) {
		s.report(r, "dropped", membudget.ErrExhausted)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), o.Timeout)
	if err := s.admit(r, cancel); err != nil {
		cancel()
		s.memory.Release(size)
		s.report(r, "dropped", err)
		return
	}
	go func() {
		defer s.running.Done()
		defer s.memory.Release(size)
		defer cancel()
		if resp, err := s.send(ctx, r, o); err == nil {
			if resp.StatusCode != http.StatusSwitchingProtocols {
				_, _ = io.CopyN(io.Discard, resp.Body, maxDiscarded) // nobody needs the response
			}
			_ = resp.Body.Close()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.oneWay, r)
	}()
}

// requestSize returns about how many bytes a buffered request holds.
func requestSize(r *http.Request) int {
	size := int(r.ContentLength) + len(r.URL.Path) + len(r.URL.RawQuery)
	for name, values := range r.Header {
		for _, value := range values {
			size += len(name) + len(value)
		}
	}
	return size
}

// admit registers a one-way request if there is room for it.
func (s *sender) admit(r *http.Request, cancel context.CancelFunc) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return errors.New("the gateway is shutting down")
	case len(s.oneWay) >= maxOneWay:
		return fmt.Errorf("%d one-way requests are already in flight", maxOneWay)
	}
	s.oneWay[r] = cancel
	s.running.Add(1)
	return nil
}

// shutdown waits briefly for the one-way requests, and cancels those that remain.
func (s *sender) shutdown(ctx context.Context) {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, oneWayGrace)
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, abort := range s.oneWay {
			abort()
		}
	})
	defer stop()
	s.running.Wait()
}
