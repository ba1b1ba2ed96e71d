package timeline

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/storage/segmentlog"
	"meridian/internal/text/shorten"
	"meridian/node/base/history"
	"meridian/node/report/causes"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	maxRecent = 10_000 // records that are also kept in memory
	maxText   = 4096   // bytes
)

// Options are the parameters of New.
type Options struct {
	Node      string
	Clustered bool
	Retention time.Duration
	Store     *history.Store
	Refresh   func(ctx context.Context, name history.Stream, since, until time.Time) (log *segmentlog.Log, complete bool)

	Live            func() *snapshot.Live      // returns nil if there is no plan
	BackendProfiles func(name string) []string // returns nil if any profile may use the backend
	Members         func() []Member            // including this node
	Network         func() Network
	Failure         func(l *snapshot.Live, id healthprobe.TargetID, firstProbe time.Time) causes.Failure
}

// Member is a registered node.
type Member struct {
	Name, Location string
	Unreachable    bool
	Silent         time.Time // its last report, if the next one is overdue
}

// Timeline records and lists events. It is safe for concurrent use.
type Timeline struct {
	opts    Options
	readers chan struct{} // a semaphore
	index   atomic.Pointer[planIndex]

	silences map[routing.LocationName]*silence // by location; owned by FollowContact

	mu       sync.Mutex
	standing standing                         // 0 while this node is in contact with most locations
	recent   []*record                        // immutable and untagged; listed even if the disk fails
	earliest map[segmentlog.Segment]time.Time // the earliest event in each segment that has been read; replaced as a whole
}

// record is the stored form of an event. The scope comes first and Kind next, so that a query can
// skip a record without decoding it.
type record struct {
	scope
	Kind   string    `json:"kind"`
	Text   string    `json:"text"`
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Key    string    `json:"key,omitempty"` // see api.Event
	At     time.Time `json:"at,omitzero"`   // omitted if it is the time of recording
	ID     string    `json:"id,omitempty"`  // in the node's event log

	// These fields describe a target or backend that has gone down, as in api.Event.
	Began    time.Time `json:"began,omitzero"`
	Cause    string    `json:"cause,omitempty"`
	Address  string    `json:"address,omitempty"`
	Services []string  `json:"services,omitempty"`
	Doubted  bool      `json:"doubted,omitempty"` // see causes.Failure
	Planned  bool      `json:"planned,omitempty"`

	Standing standing `json:"standing,omitempty"` // of the node; see contact.go
	// These fields are set in the record of a silence.
	Home  string        `json:"home,omitempty"`  // the node's location
	Quiet time.Duration `json:"quiet,omitempty"` // the time until traffic from the Internet arrived

	node     string
	recorded time.Time
	ownView  bool // set by a query
}

// New returns a Timeline. It calls no function in o before the Store is started.
func New(o Options) *Timeline {
	return &Timeline{opts: o, readers: make(chan struct{}, maxReaders), silences: map[routing.LocationName]*silence{}}
}

// Add records an event without blocking. It needs an ID or a Key. If e.At is zero, it happened now.
func (t *Timeline) Add(now time.Time, e api.Event) {
	r := &record{
		scope: scopeOf(&e), Kind: e.Kind, By: e.By, Key: e.Key, At: e.At.UTC(), ID: e.ID, Planned: e.Planned,
		Text: shorten.WithEllipsis(e.Text, maxText), Reason: shorten.WithEllipsis(e.Reason, maxText),
		node: t.opts.Node, recorded: now.UTC().Truncate(time.Microsecond),
	}
	if now.Sub(r.time()) > t.opts.Retention {
		return
	}
	if e.Began != nil {
		r.Began = e.Began.UTC()
	}
	t.mu.Lock()
	r.Standing = t.standing
	t.recent = append(t.recent[max(0, len(t.recent)+1-maxRecent):], r)
	t.mu.Unlock()
	t.opts.Store.Append(history.Events, now, func(bool) any { return t.tagged(*r) })
}

// time returns when the event happened.
func (r *record) time() time.Time {
	if r.At.IsZero() {
		return r.recorded
	}
	return r.At
}
