package notify

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/planhead"
	"meridian/node/base/problems"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Timing holds the delays before notifications are sent.
type Timing struct {
	Startup time.Duration // delay after start-up, so that the node's status is complete
	Batch   time.Duration // how long changes are batched after the first one
	Warning time.Duration // how long a warning must persist before it is announced, except for health events
}

// DefaultTiming returns the delays used outside tests.
func DefaultTiming() Timing {
	return Timing{Startup: 15 * time.Second, Batch: 5 * time.Second, Warning: time.Minute}
}

const (
	// pollInterval is how often the sender checks for changes.
	pollInterval = time.Second
	// retryPeriod is how long a message is retried before its outdated notices are dropped.
	retryPeriod = time.Hour
	// lateRetryPeriod replaces retryPeriod for a message that is already older.
	lateRetryPeriod = time.Minute
	// maxQueue limits the messages that wait for one receiver.
	maxQueue = 50
	// requestTimeout is how long a receiver may take to respond.
	requestTimeout = 10 * time.Second
	// failureRetention is how long status shows a receiver's failure after the last
	// attempt.
	failureRetention = 24 * time.Hour
)

// Options are the parameters of New. All are required.
type Options struct {
	Node       string // name of this node
	Location   routing.LocationName
	Timing     Timing
	Records    *replica.Set
	Heads      *planhead.Table
	Members    members.Peers
	Owners     members.Owners
	Group      *lifecycle.Group
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	Event      func(kind, subject, format string, args ...any)

	// Transport sends the requests to URLs in the plan.
	Transport http.RoundTripper

	Serving  func() (*snapshot.Live, error)                  // fails until there is a plan
	Findings func() problems.Findings                        // the problems that this node detects itself
	Causes   func(*snapshot.Live, []api.Problem) []api.Cause // see causes.Finder.Group
	Drills   func(ctx context.Context, limit int) (api.Drills, error)

	LacksMajority func() bool // see causes.Finder.LacksMajority
}

// Notifier sends notifications while this node is the sender. It implements
// admin.NotificationSource.
type Notifier struct {
	opts    Options
	table   *replica.Table[Notices]
	sent    *prometheus.CounterVec
	dropped prometheus.Counter

	changed time.Time            // time of the first change not yet announced, or zero; owned by step
	seen    map[string]time.Time // when this node, as the sender, first saw each problem; owned by step

	fetched  map[cluster.NodeID]fetchedProblems // owned by step
	causes   causeTracker                       // owned by step
	folded   map[string]time.Time               // see foldOutages; owned by step
	rejoined time.Time                          // since when own-view messages have been held, or zero; owned by step

	mu     sync.Mutex // guards state and synced, and is held while the record is written
	state  *record    // complete state; nil unless this node was the last to send
	synced []byte     // the replicated record as it was last read or written for state

	jobsMu    sync.Mutex              // guards busy and reachable
	reachable map[string]reachability // by receiver
	busy      map[string]*job
}

// job is the delivery of a message to a receiver.
type job struct {
	to     configs.Notification
	id     string // of the message
	cancel context.CancelFunc
}

// Results of deliveries.
const resultDone, resultFailed = "done", "failed"

// New returns a Notifier.
func New(o Options) (*Notifier, error) {
	n := &Notifier{
		opts: o, table: declare(o.Records), busy: map[string]*job{}, reachable: map[string]reachability{},
		sent: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_notifications_total", Help: "Number of attempts by this node to notify a receiver, by result.",
		}, []string{"result"}),
		dropped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_notifications_dropped_total", Help: "Messages that this node gave up delivering, counted once per receiver.",
		}),
	}
	for _, result := range []string{resultDone, resultFailed} {
		n.sent.WithLabelValues(result)
	}
	if err := errors.Join(o.Registerer.Register(n.sent), o.Registerer.Register(n.dropped)); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	callProblems.Handle(o.Members, n.serveProblems)
	return n, nil
}

// Start polls for changes until the node stops.
func (n *Notifier) Start() {
	n.opts.Group.Every("notices", pollInterval, n.step)
}

// isSender reports whether this node is the one that sends notifications.
func (n *Notifier) isSender(now time.Time) bool {
	if now.Sub(n.opts.Group.RunningSince(now)) < n.opts.Timing.Startup {
		return false
	}
	able := n.opts.Owners.Candidates(members.WholeCluster, func(_ members.Registration, r members.Report) bool { return r.Notifies })
	return len(able) > 0 && able[0] == n.table.Any.ID()
}

// step polls for changes and delivers the queued messages, if this node is the sender.
func (n *Notifier) step() {
	now := time.Now()
	l, err := n.opts.Serving()
	if err != nil {
		return
	}
	if !n.isSender(now) {
		n.changed, n.seen, n.fetched, n.causes = time.Time{}, nil, nil, causeTracker{}
		n.rejoined = time.Time{}
		n.cancelExcept(nil)
		n.handOver()
		return
	}
	to := l.Service.Notifications
	n.cancelExcept(to)
	switch {
	case len(to) > 0:
		if err := n.poll(l, n.senderState(), now); err != nil {
			n.opts.Logger.Warn("status not read for notifications", "error", err)
		}
		n.deliver(l.Service.Name, to)
	case !n.record().Since.IsZero(): // the plan no longer has receivers
		n.senderState()
		n.update(func(m *record) { *m = record{} })
	}
}

// poll queues a message once changes have been batched for long enough. m is a copy of the state.
func (n *Notifier) poll(l *snapshot.Live, m *record, now time.Time) error {
	s, err := n.snapshot(n.opts.Group.Context(), l, now)
	if err != nil {
		return err
	}
	if m.Since.IsZero() {
		n.update(func(m *record) { m.start(s) })
		return nil
	}
	n.foldOutages(l, s, m.Open)
	s.problems = n.causesOf(l, s, m.Open)
	id, open := rand.Text(), maps.Clone(m.Open)
	switch found := m.compare(s, id); {
	case len(found) == 0 && maps.Equal(open, m.Open):
		n.changed = time.Time{}
	case n.changed.IsZero():
		n.changed = now
	case s.polled.Sub(n.changed) < n.opts.Timing.Batch/2 && now.Sub(n.changed) < 3*n.opts.Timing.Batch:
		// A busy node looks for problems less often. It may have seen only the first signs of a failure.
	case now.Sub(n.changed) >= n.batchTime(l, found):
		n.changed = time.Time{}
		receivers, ownView := l.Service.Notifications, n.ownView()
		n.update(func(m *record) {
			m.enqueue(Message{ID: id, At: now, Notices: m.compare(s, id), OwnView: ownView}, receivers)
			for i := range receivers {
				n.limitQueue(m, &receivers[i])
			}
		})
		if slices.ContainsFunc(found, isCritical) {
			n.retryNow(m.Failing)
		}
	}
	return nil
}
