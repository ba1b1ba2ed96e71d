package notify

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/network/outgoing"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/replica"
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
	// After a poll, the node pauses for pauseFactor times as long as the poll took, up to
	// longestPause.
	pauseFactor, longestPause = 20, 10 * time.Second
	// retryPeriod is how long a message is retried before it is dropped.
	retryPeriod = time.Hour
	// maxQueue and maxQueueBytes limit the number and total size of queued messages.
	maxQueue, maxQueueBytes = 50, 128 << 10
	// requestTimeout is how long a receiver may take to respond.
	requestTimeout = 10 * time.Second
	// failureRetention is how long status shows a receiver's failure after the last
	// attempt.
	failureRetention = 24 * time.Hour
)

// Sources are what notices take from other parts of the node.
type Sources struct {
	Status func(context.Context) (api.Status, error)
	Drills interface {
		Drills(ctx context.Context, limit int) (api.Drills, error)
	}
}

// Notifier sends notifications while this node is the sender. It implements
// admin.NotificationSource.
type Notifier struct {
	*base.Base
	members   *members.Members
	current   *current.Publisher
	sources   Sources
	pace      Timing
	transport http.RoundTripper
	sent      *prometheus.CounterVec
	dropped   prometheus.Counter

	changed     time.Time            // time of the first change not yet announced, or zero; owned by Step
	pausedUntil time.Time            // earliest time of the next poll; owned by Step
	seen        map[string]time.Time // when this node, as the sender, first saw each problem; owned by Step
	local       atomic.Pointer[[]replica.OwnProblem]

	mu     sync.Mutex // held while the record is changed
	jobsMu sync.Mutex // guards busy
	busy   map[string]*job
}

// job is the delivery of a message to a receiver.
type job struct {
	to     configs.Notification
	cancel context.CancelFunc
}

// Results of deliveries.
const resultDone, resultFailed = "done", "failed"

// New makes the notices of a node.
func New(m *members.Members, c *current.Publisher, from Sources, pace Timing) (*Notifier, error) {
	n := &Notifier{
		Base: m.Base, members: m, current: c, sources: from, pace: pace, transport: outgoing.NewTransport(), busy: map[string]*job{},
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
	if err := errors.Join(m.Registry.Register(n.sent), m.Registry.Register(n.dropped)); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return n, nil
}

// Start polls for changes until the node stops.
func (n *Notifier) Start() { n.Every("notices", pollInterval, n.Step) }

// isSender reports whether this node is the one that sends notifications.
func (n *Notifier) isSender(now time.Time) bool {
	if now.Sub(n.Since(now)) < n.pace.Startup {
		return false
	}
	able := n.members.Able(now, func(r *replica.Report) bool { return r.Notifies })
	return len(able) > 0 && able[0] == n.members.Replicas.Id()
}

// Step polls for changes and, if this node is the sender, delivers the queued messages.
func (n *Notifier) Step() {
	now, l := time.Now(), n.current.Load()
	if l == nil {
		return
	}
	to, acts := l.Service.Notifications, n.isSender(now)
	if !acts {
		n.changed, n.seen = time.Time{}, nil
		n.cancelExcept(nil)
	} else {
		n.cancelExcept(to)
	}
	if len(to) > 0 && !now.Before(n.pausedUntil) {
		if err := n.poll(l, n.record(), now, acts); err != nil {
			n.Log.Warn("status not read for notifications", "error", err)
		}
		n.pausedUntil = time.Now().Add(pauseAfter(time.Since(now)))
	}
	switch {
	case !acts:
	case len(to) > 0:
		n.deliver(l.Service.Name, to)
	case !n.record().Since.IsZero(): // the plan no longer has receivers
		n.update(func(m *record) { *m = record{} })
	}
}

// pauseAfter limits polling to a small share of one CPU. The upper bound is for polls
// that were slow without using the CPU, because they waited for other nodes or the
// process was suspended.
func pauseAfter(took time.Duration) time.Duration { return min(pauseFactor*took, longestPause) }

// poll reads this node's status. On the sender, it also queues a message once changes
// have been batched for long enough.
func (n *Notifier) poll(l *current.Live, m *record, now time.Time, acts bool) error {
	ctx, cancel := context.WithTimeout(n.Running(), statusTimeout)
	defer cancel()
	status, err := n.sources.Status(ctx)
	if err != nil {
		return err
	}
	var acmeHosts []string
	if c := l.Service.Certificates; c != nil {
		acmeHosts = c.Hosts
	}
	own, shared := splitProblems(status.Problems, acmeHosts)
	n.local.Store(&own)
	if !acts {
		return nil
	}
	s, err := n.snapshot(ctx, l, now, shared)
	if err != nil {
		return err
	}
	if m.Since.IsZero() {
		n.update(func(m *record) { m.start(s) })
		return nil
	}
	id := rand.Text()
	switch found := m.compare(s, id); {
	case len(found) == 0:
		n.changed = time.Time{}
	case n.changed.IsZero():
		n.changed = now
	case now.Sub(n.changed) >= n.pace.Batch:
		n.changed = time.Time{}
		n.update(func(m *record) {
			m.enqueue(id, now, m.compare(s, id), l.Service.Notifications)
			for len(m.Queue) > maxQueue || len(m.Queue) > 1 && sizeOf(m.Queue) > maxQueueBytes {
				n.dropOldest(m, l.Service.Notifications)
			}
		})
	}
	return nil
}

// record returns a copy of the replicated record, or an empty record if there is none.
func (n *Notifier) record() *record {
	out := &record{}
	for _, e := range n.members.Replicas.Notices.Of(replica.NoticeKey) {
		if err := json.Unmarshal(e.Value.Data, out); err != nil {
			n.Log.Warn("notification state damaged, starting empty", "error", err)
			return &record{}
		}
	}
	return out
}

// update writes and broadcasts a new version of the record.
func (n *Notifier) update(edit func(*record)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	m, r := n.record(), n.members.Replicas
	edit(m)
	version := uint64(1)
	for _, e := range r.Notices.Of(replica.NoticeKey) {
		version = e.Value.Version.Major + 1
	}
	body, err := json.Marshal(m)
	var message []byte
	if err == nil {
		message, _, err = r.Notices.Write(r.Self, replica.NoticeKey, cluster.Version{Major: version}, body)
	}
	if err != nil {
		n.Log.Error("notification state not written", "error", err)
		return
	}
	n.members.Broadcast(replica.KindNotice, message)
	n.members.StoreLater(replica.KindNotice)
}
