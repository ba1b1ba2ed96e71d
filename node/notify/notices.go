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

// Pace says how fast a node acts.
type Pace struct {
	Settle time.Duration // after its start, until it knows what is wrong
	Gather time.Duration // from the first change until the message with all changes is queued
	Last   time.Duration // how long a warning lasts until it counts, unless it is about verdicts
}

// UsualPace is that of nodes outside of tests.
func UsualPace() Pace {
	return Pace{Settle: 15 * time.Second, Gather: 5 * time.Second, Last: time.Minute}
}

const (
	// pollEvery is how often the acting node looks for changes.
	pollEvery = time.Second
	// pauseFactor is the pause after a poll, in multiples of the time that it took,
	// and longestPause its limit.
	pauseFactor, longestPause = 20, 10 * time.Second
	// keepTime is how long a message is repeated that a receiver does not take.
	keepTime = time.Hour
	// maxQueue is how many messages wait at most, and maxQueued how many bytes.
	maxQueue, maxQueued = 50, 128 << 10
	// requestTimeout is how long a receiver may take to answer.
	requestTimeout = 10 * time.Second
	// shownFor is how long status has the failure of a receiver after its last attempt.
	shownFor = 24 * time.Hour
)

// Sources are what notices take from other parts of the node.
type Sources struct {
	Status func(context.Context) (api.Status, error)
	Drills interface {
		Drills(ctx context.Context, limit int) (api.Drills, error)
	}
}

// Notices sends notifications when it is this node's turn. It implements
// admin.NotificationSource.
type Notices struct {
	*base.Base
	members *members.Members
	current *current.Publisher
	sources Sources
	pace    Pace
	via     http.RoundTripper
	sent    *prometheus.CounterVec
	dropped prometheus.Counter

	changed     time.Time            // when the present first differed from the record; zero: it does not. Owned by Step
	pausedUntil time.Time            // no poll before then. Owned by Step
	seen        map[string]time.Time // since when this node, while it acts, sees each problem. Owned by Step
	own         atomic.Pointer[[]replica.OwnProblem]

	mu   sync.Mutex // held while the record is changed
	jobs sync.Mutex // held to read or write the next field
	busy map[string]*job
}

// job is the delivery of a message to a receiver.
type job struct {
	to     configs.Notification
	cancel context.CancelFunc
}

// Results of deliveries.
const resultDone, resultFailed = "done", "failed"

// New makes the notices of a node.
func New(m *members.Members, c *current.Publisher, from Sources, pace Pace) (*Notices, error) {
	n := &Notices{
		Base: m.Base, members: m, current: c, sources: from, pace: pace, via: outgoing.NewTransport(), busy: map[string]*job{},
		sent: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_notifications_total", Help: "Attempts of this node to notify a receiver, by result.",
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

// Start looks for changes until the node stops.
func (n *Notices) Start() { n.Every("notices", pollEvery, n.Step) }

// acts reports whether this node acts for the service.
func (n *Notices) acts(now time.Time) bool {
	if now.Sub(n.Since(now)) < n.pace.Settle {
		return false
	}
	able := n.members.Able(now, func(r *replica.Report) bool { return r.Notifies })
	return len(able) > 0 && able[0] == n.members.Replicas.Id()
}

// Step looks for changes and sends what is due, when it is this node's turn.
func (n *Notices) Step() {
	now, l := time.Now(), n.current.Load()
	if l == nil {
		return
	}
	to, acts := l.Service.Notifications, n.acts(now)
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
	case !n.record().Since.IsZero(): // no receivers are left: the record is cleared
		n.change(func(m *record) { *m = record{} })
	}
}

// pauseAfter keeps polls to a small share of a processor. The limit is for those that
// were slow without working: they waited for other nodes, or the process was suspended.
func pauseAfter(took time.Duration) time.Duration { return min(pauseFactor*took, longestPause) }

// poll reads what is wrong. If this node acts, it puts a message into the queue when
// something has changed for a while.
func (n *Notices) poll(l *current.Live, m *record, now time.Time, acts bool) error {
	ctx, cancel := context.WithTimeout(n.Running(), statusTimeout)
	defer cancel()
	status, err := n.sources.Status(ctx)
	if err != nil {
		return err
	}
	var ordered []string
	if c := l.Service.Certificates; c != nil {
		ordered = c.Hosts
	}
	own, shared := divide(status.Problems, ordered)
	n.own.Store(&own)
	if !acts {
		return nil
	}
	s, err := n.snapshot(ctx, l, now, shared)
	if err != nil {
		return err
	}
	if m.Since.IsZero() {
		n.change(func(m *record) { m.start(s) })
		return nil
	}
	id := rand.Text()
	switch found := m.compare(s, id); {
	case len(found) == 0:
		n.changed = time.Time{}
	case n.changed.IsZero():
		n.changed = now
	case now.Sub(n.changed) >= n.pace.Gather:
		n.changed = time.Time{}
		n.change(func(m *record) {
			m.enqueue(id, now, m.compare(s, id), l.Service.Notifications)
			for len(m.Queue) > maxQueue || len(m.Queue) > 1 && sizeOf(m.Queue) > maxQueued {
				n.dropOldest(m, l.Service.Notifications)
			}
		})
	}
	return nil
}

// record returns the replicated record; its zero value if there is none.
func (n *Notices) record() *record {
	out := &record{}
	for _, e := range n.members.Replicas.Notices.Of(replica.NoticeKey) {
		if err := json.Unmarshal(e.Value.Data, out); err != nil {
			n.Log.Warn("notification state damaged, starting empty", "error", err)
			return &record{}
		}
	}
	return out
}

// change writes a new version of the record, for all nodes.
func (n *Notices) change(edit func(*record)) {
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
