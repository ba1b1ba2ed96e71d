package usage

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/configs/plandiff"
	"meridian/gateway/l4"
	"meridian/internal/network/dnswire"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	window       = time.Hour       // how long something counts as used after its last traffic
	failingFor   = 2 * time.Minute // how long an API counts as failing, unless a request works
	collectEvery = 2 * time.Second
	saveEvery    = 5 * time.Minute // new keys are saved immediately

	stateFile = "usage"

	// callUsed returns those of the given keys that have had traffic. One that is failing now has failingPrefix.
	// One that has had no traffic under the active plan is returned both with and without idlePrefix.
	callUsed rpc.Method[[]plandiff.TrafficKey, []plandiff.TrafficKey] = "used"

	failingPrefix, idlePrefix plandiff.TrafficKey = "failing/", "idle/"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node         string // name of this node
	DNS, Gateway bool   // roles of this node
	Members      members.Peers
	State        *statefile.Dir
	Group        *lifecycle.Group
	Logger       *slog.Logger

	Live      func() *snapshot.Live                               // returns nil until there is a plan
	APIs      func(used func(api, operation string, worked bool)) // reports those used since the last call
	Listeners func() []l4.ListenerStatus
}

// Tracker remembers the traffic of one node.
type Tracker struct {
	opts Options

	collecting sync.Mutex            // held from taking flags until they are recorded
	taken      []plandiff.TrafficKey // the flags that are not recorded yet; guarded by collecting
	replaced   bool                  // a plan was replaced since the last collection; guarded by collecting

	mu          sync.Mutex
	last        map[plandiff.TrafficKey]time.Time
	failed      map[plandiff.TrafficKey]time.Time // when all its requests failed, if none has worked since
	connections map[string]uint64                 // finished connections of each listener at the last collection
	planChanged time.Time                         // the first collection under the active plan
	unsaved     bool                              // keys were added or have expired

	saving sync.Mutex
	saved  time.Time
}

// New returns a Tracker that knows the traffic from before the node's restart.
func New(o Options) *Tracker {
	t := &Tracker{opts: o, last: map[plandiff.TrafficKey]time.Time{}, saved: time.Now(), planChanged: time.Now()}
	t.failed = map[plandiff.TrafficKey]time.Time{}
	var ages map[plandiff.TrafficKey]time.Duration
	o.State.Restore(stateFile, "traffic from before the restart is unknown", statefile.JSON(&ages))
	for key, age := range ages {
		t.last[key] = time.Now().Add(-age)
	}
	callUsed.Handle(o.Members, t.handleUsed)
	return t
}

// Start collects and saves traffic until the node stops.
func (t *Tracker) Start() {
	t.opts.Group.OnStop("traffic on disk", func(context.Context) error {
		t.collectAndSave(0)
		return nil
	})
	t.opts.Group.Every("traffic", collectEvery, func() { t.collectAndSave(saveEvery) })
}

// Follow takes the flags of a plan that has been replaced. Keeping the plan until the next collection would keep
// its client table in memory.
func (t *Tracker) Follow(prev, next *snapshot.Live) {
	if prev != nil && prev.Generation != next.Generation {
		t.collecting.Lock()
		defer t.collecting.Unlock()
		t.takeAnswers(prev)
		t.replaced = true
	}
}

func (t *Tracker) takeAnswers(l *snapshot.Live) {
	l.View.TakeUsed(
		func(name routing.ProfileName) { t.taken = append(t.taken, plandiff.ProfileTraffic(name)) },
		func(name dnswire.Name, rrtype uint16) {
			t.taken = append(t.taken, plandiff.RecordTraffic(name, rrtype))
		},
	)
}

// collect takes the flags of the DNS answers and of the gateway.
func (t *Tracker) collect() {
	t.collecting.Lock()
	defer t.collecting.Unlock()
	l := t.opts.Live()
	if l == nil {
		return
	}
	t.takeAnswers(l)
	keys, replaced := t.taken, t.replaced
	t.taken, t.replaced = nil, false
	var failed []plandiff.TrafficKey
	t.opts.APIs(func(api, operation string, worked bool) {
		list := &failed
		if worked {
			list = &keys
		}
		*list = append(*list, plandiff.APITraffic(api, operation), plandiff.AnyAPITraffic)
	})
	now := time.Now()
	t.record(now, keys, failed, t.opts.Listeners())
	if replaced {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.planChanged = now
	}
}

// record notes keys as used now, along with the listeners that have connections or
// have had new ones, and forgets what has expired.
func (t *Tracker) record(now time.Time, keys, failed []plandiff.TrafficKey, listeners []l4.ListenerStatus) {
	t.mu.Lock()
	defer t.mu.Unlock()
	connections := map[string]uint64{}
	for i := range listeners {
		l := &listeners[i]
		for _, n := range l.Outcomes {
			connections[l.Name] += n
		}
		if l.Open > 0 || connections[l.Name] != t.connections[l.Name] {
			keys = append(keys, plandiff.ListenerTraffic(l.Name))
		}
	}
	t.connections = connections
	before := len(t.last)
	for _, key := range failed {
		t.failed[key] = now
	}
	for _, key := range keys {
		t.last[key] = now
		delete(t.failed, key)
	}
	maps.DeleteFunc(t.failed, func(_ plandiff.TrafficKey, at time.Time) bool { return now.Sub(at) >= failingFor })
	added := len(t.last)
	maps.DeleteFunc(t.last, func(_ plandiff.TrafficKey, at time.Time) bool { return now.Sub(at) >= window })
	t.unsaved = t.unsaved || added != before || added != len(t.last)
}

// collectAndSave saves if the keys have changed, or if the ages on disk are older
// than maxAge.
func (t *Tracker) collectAndSave(maxAge time.Duration) {
	t.saving.Lock()
	defer t.saving.Unlock()
	t.collect()
	t.mu.Lock()
	if !t.unsaved && (len(t.last) == 0 || time.Since(t.saved) < maxAge) {
		t.mu.Unlock()
		return
	}
	ages := make(map[plandiff.TrafficKey]time.Duration, len(t.last))
	for key, at := range t.last {
		ages[key] = time.Since(at)
	}
	t.unsaved, t.saved = false, time.Now()
	t.mu.Unlock()
	if err := t.opts.State.SaveJSON(stateFile, ages); err != nil { // tried again after saveEvery
		t.opts.Logger.Warn("recent traffic not saved", "error", err)
	}
}

// handleUsed handles callUsed.
func (t *Tracker) handleUsed(_ context.Context, _ cluster.NodeID, keys []plandiff.TrafficKey) ([]plandiff.TrafficKey, error) {
	t.collect()
	t.mu.Lock()
	defer t.mu.Unlock()
	var reply []plandiff.TrafficKey
	for _, key := range keys {
		switch last := t.last[key]; {
		case last.IsZero():
		case !t.failed[key].IsZero():
			reply = append(reply, failingPrefix+key)
		case last.After(t.planChanged):
			reply = append(reply, key)
		default:
			reply = append(reply, key, idlePrefix+key)
		}
	}
	return reply, nil
}
