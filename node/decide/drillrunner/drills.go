package drillrunner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway/stats"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/storage/segmentlog"
	"meridian/node/base/history"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// afterDrill is how long measuring continues after a drill has ended.
	afterDrill = 90 * time.Second
	// maxDrills is the number of drills that a node retains.
	maxDrills = 100
	// StartGrace is how long after its start a node does not end drills because other
	// locations appear to be down. Its probes have no results yet.
	StartGrace = 15 * time.Second
	// drillSaveEvery is how often measurements are written to disk.
	drillSaveEvery = 15 * time.Second
)

// Options configures a Runner.
type Options struct {
	Node     string
	Location routing.LocationName
	Roles    nodefile.Roles

	// Transport sends the requests to URLs in the plan.
	Transport http.RoundTripper

	Snapshots snapshot.Source
	Peers     members.Peers
	Owners    members.Owners
	Primary   func() cluster.NodeID // returns the primary, which starts scheduled drills
	// Override writes overrides and sends them to the other nodes.
	Override func(context.Context, []intent.Command, api.ChangeOptions) (api.Change, error)

	// GatewayCounts returns the counters of this node's gateway. It is called only if the
	// node has the gateway role.
	GatewayCounts func() stats.Counts
	// Counters returns the gateway's live counters, which are empty if there is no gateway.
	Counters func() *stats.Recorder
	// Arrivals adds up the requests that arrive at the gateways of a location.
	Arrivals func(context.Context, *snapshot.Live, routing.LocationName) *api.Arrivals
	// ClientRates returns the current requests per second of each location.
	ClientRates func() map[routing.LocationName]float64
	// Forecast predicts the loads during a drill, after scaling if scale is set. It may return nil.
	Forecast func(ctx context.Context, l *snapshot.Live, spec *drill.Spec, scale bool) *drill.Forecast
	// Obstacle returns why a real loss would not move the clients of a location or profile, or "". It may be nil.
	Obstacle func(routing.LocationName, routing.ProfileName) string
	// Playbooks lists the running playbooks that affect a profile, or any if it is "". It may be nil.
	Playbooks func(routing.ProfileName) []drill.Spec
	// Gateways counts the healthy gateways of a location.
	Gateways func(*snapshot.Live, routing.LocationName) int
	// Reserve requests gateways for a drill that will start within the given time.
	Reserve func(context.Context, *drill.Spec, drill.Scaling, time.Duration) error
	// Gatherer provides the metrics that signals can refer to.
	Gatherer prometheus.Gatherer

	// History carries the stored reports to the other nodes, and Refresh gets their latest records.
	History *history.Store
	Refresh func(ctx context.Context, s history.Stream, since, until time.Time) (log *segmentlog.Log, complete bool)

	// Events queries the timeline of the cluster.
	Events func(context.Context, api.EventQuery) (api.Events, error)

	Record     func(api.Event)
	Group      *lifecycle.Group
	State      *statefile.Dir
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Runner starts and ends drills, and holds this node's measurements and stored reports.
type Runner struct {
	opts    Options
	watcher *drill.Watcher
	before  counters // the counters just before the active snapshot was published; only the publisher's goroutine uses them

	latencyBounds, lateBounds []float64 // of the histograms in a log

	maintaining atomic.Bool   // maintainReports is running
	exchanging  chan struct{} // a semaphore for exchangeReports

	starting  sync.Map   // has the IDs of the scheduled drills that this node is starting
	admitting sync.Mutex // held while a drill starts that has waited for gateways

	saving sync.Mutex // held while state files are accessed, and taken before mu

	mu      sync.Mutex
	runs    []*drillRun        // oldest first
	evicted []string           // IDs of drills whose files have yet to be removed
	tried   map[string]attempt // the last attempt to start each schedule's drill

	read map[segmentlog.Segment]bool // the segments of the history whose reports have been considered

	baselines map[routing.ProfileName]*drill.Baseline // "" stands for all profiles together
}

// drillRun is one drill as this node sees it.
type drillRun struct {
	savedState
	spec     drill.Spec
	applied  time.Time // when the drill took effect, by this node's clock; zero after a restart
	recorder *drill.Recorder
	yielding bool
	saved    time.Time
	settled  bool                     // measuring has finished and the log is saved
	readings map[string]drill.Reading // the latest reading of each abort signal
	detected bool                     // in outage mode, whether this node considers the location unhealthy
	leaving  bool                     // whether a profile is still answered with it

	// These are set while the drill is running.
	live     *snapshot.Live        // the latest snapshot with the drill
	before   counters              // at its start
	results  []drill.ProfileResult // without request counts
	examined uint64                // the number of the snapshot that results describe
	check    recoveryCheck

	unsaved    []byte // the stored record, if it could not be written to disk; guarded by Runner.saving
	shared     bool   // the stored record is in the history
	rebuild    rebuildSchedule
	refreshing chan struct{} // a semaphore for refresh
}

// New returns a Runner with the drills that this node has saved.
func New(o Options) (*Runner, error) {
	d := &Runner{
		opts: o, tried: map[string]attempt{}, baselines: map[routing.ProfileName]*drill.Baseline{"": {}},
		exchanging: make(chan struct{}, 1), read: map[segmentlog.Segment]bool{},
	}
	d.latencyBounds = coarseBounds(stats.Histogram{}, stats.Buckets)
	d.lateBounds = coarseBounds(stats.Histogram{Even: true}, stats.EvenBuckets)
	var err error
	d.watcher, err = drill.NewWatcher(drill.WatcherOptions{
		Reader: d.SignalReader(),
		Abort: func(id string, r drill.Reading) {
			d.opts.Group.Go(func() { d.endDrill(id, drill.Aborted, drill.SignalBy(r.Signal), r.Text) })
		},
		Read:   d.signalRead,
		Logger: o.Logger.With("component", "drill"), Registerer: o.Registerer,
	})
	if err != nil {
		return nil, err
	}
	o.Group.OnStop("drill signals", d.watcher.Shutdown)
	o.Group.OnStop("final save of drill measurements", d.saveUnsettled)
	o.Group.OnStop("exchange of drill reports", d.awaitExchange)
	d.loadDrills()
	callDrill.Handle(o.Peers, d.serveLog)
	return d, nil
}

// SignalReader returns the reader for the block and abort signals of drills.
func (d *Runner) SignalReader() drill.Reader {
	return drill.Reader{Fetcher: signalFetcher{d.opts.Transport}, Metrics: signalMetrics{d.opts.Gatherer}}
}

// find returns the newest run of a drill, or nil. The caller must hold d.mu.
func (d *Runner) find(id string) *drillRun {
	for _, r := range slices.Backward(d.runs) {
		if r.spec.ID == id {
			return r
		}
	}
	return nil
}

// findLocking is like find, but takes the lock itself.
func (d *Runner) findLocking(id string) *drillRun {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.find(id)
}

// add inserts a run in order of start time. If there are too many, it evicts the oldest
// one that has ended. The caller must hold d.mu.
func (d *Runner) add(r *drillRun) {
	r.refreshing = make(chan struct{}, 1)
	at := len(d.runs)
	for !r.Ended.IsZero() && at > 0 && d.runs[at-1].Began.After(r.Began) {
		at--
	}
	d.runs = slices.Insert(d.runs, at, r)
	if oldest := slices.IndexFunc(d.runs, func(r *drillRun) bool { return !r.Ended.IsZero() }); len(d.runs) > maxDrills && oldest >= 0 {
		d.evicted = append(d.evicted, d.runs[oldest].spec.ID)
		d.runs = slices.Delete(d.runs, oldest, oldest+1)
	}
}

// CountBefore reads the counters just before a snapshot is published, so that a drill's
// report includes every request that the snapshot affects. The publisher calls it.
func (d *Runner) CountBefore(next *intent.Outcome) {
	if l, drills := d.opts.Snapshots.Load(), runningSpecs(next); l != nil && len(drills) > 0 {
		d.before = d.readCounters(l, drills...)
	}
}

// runningSpecs lists the drills that overrides have started.
func runningSpecs(o *intent.Outcome) (out []drill.Spec) {
	for _, h := range snapshot.Drills(o) {
		if s, err := drill.DecodeSpec(h.Detail); err == nil {
			out = append(out, s)
		}
	}
	return out
}

// Follow records the drills that have started or ended in a new snapshot. The publisher
// calls it after each publish.
func (d *Runner) Follow(next *snapshot.Live) {
	now := time.Now()
	is := snapshot.Drills(next.Outcome)
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, h := range is {
		if r := d.find(id); r == nil || !r.Ended.IsZero() {
			d.beginDrill(h, next, now)
		}
	}
	for _, r := range d.runs {
		if _, on := is[r.spec.ID]; !on && r.Ended.IsZero() {
			d.drillOver(r, next, now, d.drillCounts(next, &r.spec))
		}
		if r.Ended.IsZero() {
			d.endIfRemoved(r, next)
			r.live = next
		}
		d.noteDetection(r, next, now)
	}
	d.yieldIfNeeded(next)
	d.watcher.Set(d.specs())
}

// specs lists the running drills. The caller must hold d.mu.
func (d *Runner) specs() []drill.Spec {
	var out []drill.Spec
	for _, r := range d.runs {
		if r.Ended.IsZero() {
			out = append(out, r.spec)
		}
	}
	return out
}

// beginDrill starts measuring a drill. The caller must hold d.mu.
func (d *Runner) beginDrill(h *intent.Held, l *snapshot.Live, now time.Time) {
	spec, err := drill.DecodeSpec(h.Detail)
	if err != nil {
		return
	}
	spec.By = h.By
	counts := d.before.of(&spec)
	r := &drillRun{
		spec: spec, applied: now.Add(-h.Age), before: d.before,
		recorder: drill.NewRecorder(spec.ID, d.opts.Node, d.opts.Location, d.baselines[spec.Profile], now),
	}
	r.Node, r.Began, r.Monitors = d.opts.Peers.NameOf(cluster.NodeID(h.ID.Node)), h.ID.Time.Wall(), monitorsOf(l, &spec)
	for _, id := range drilledProfiles(l, &spec) {
		d.opts.Counters().Profile(l.Service.Plan.Profiles[id].Name).MarkOpen(now)
	}
	r.recorder.BeginResults(&spec, d.baselines, d.before.profiles)
	d.noteParticipants(r)
	// If this node has restarted since the drill began, it has already recorded the
	// decision.
	if h.ID.Node == intent.NodeID(d.opts.Peers.ID()) && now.Add(-h.Age).After(d.opts.Group.Started()) {
		decided := r.Began // not now, because other nodes may have applied the drill before this node saved it
		if decided.After(now) {
			decided = now
		}
		r.recorder.Mark(decided, drill.Mark{Kind: drill.Decided, By: h.By, Text: h.Reason}, counts)
	}
	r.recorder.Mark(now, drill.Mark{Kind: drill.Applied}, counts)
	d.add(r)
	d.event(&spec, api.Event{Kind: catalogue.DrillStarted, Key: "drill/" + spec.ID, At: r.Began, By: h.By, Reason: h.Reason},
		"%s drill of %s started for %s by %s%s", spec.Mode, spec.Subject(), spec.For, api.DescribeCaller(h.By), because(h.Reason))
}

// event completes and records an event of a drill.
func (d *Runner) event(spec *drill.Spec, e api.Event, format string, args ...any) {
	e.Subject, e.Locations, e.Text = "drill/"+spec.ID, []string{string(spec.Location)}, fmt.Sprintf(format, args...)
	if spec.Profile != "" {
		e.Profiles = []string{string(spec.Profile)}
	}
	d.opts.Record(e)
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// drillOver records that a drill has ended. The caller must hold d.mu.
func (d *Runner) drillOver(r *drillRun, l *snapshot.Live, now time.Time, counts drill.Counts) {
	d.noteProfiles(r)
	r.recorder.SampleResults(&r.spec, now, d.readCounters(l).profiles)
	r.live, r.before, r.results = nil, counters{}, nil
	r.Ended, r.Cause, r.saved = now, drill.Expired, time.Time{}
	d.reread(r) // other nodes may have stored its report already
	at := r.Began.Add(r.spec.For)
	if at.After(now) {
		at = now
	}
	for i := range l.Overrides {
		h := &l.Overrides[i]
		if h.Layer != intent.Drill || !h.Clear || h.Object != snapshot.ObjectOf(r.spec.Profile, r.spec.Location) {
			continue
		}
		var end drillEnd
		if json.Unmarshal(h.Detail, &end) == nil && end.Drill == r.spec.ID {
			r.Cause, r.By, r.Why, at = end.Cause, h.By, end.Why, h.ID.Time.Wall()
			r.recorder.Mark(now, drill.Mark{Kind: drill.Over, Cause: end.Cause, By: h.By, Text: end.Why}, counts)
		}
	}
	r.recorder.Mark(now, drill.Mark{Kind: drill.Lifted}, counts)
	d.event(&r.spec, api.Event{Kind: catalogue.DrillEnded, Key: "drill/" + r.spec.ID + "/ended", At: at, By: r.By, Reason: r.Why},
		"%s drill of %s has ended: %s%s", r.spec.Mode, r.spec.Subject(), r.Cause.Label(), because(r.Why))
}

// drillEnd is the detail stored with the override that ends a drill.
type drillEnd struct {
	Drill string      `json:"drill"`
	Mode  drill.Mode  `json:"mode,omitempty"`
	Cause drill.Cause `json:"cause"`
	Why   string      `json:"why,omitempty"`
}

// endIfRemoved ends the drill of a profile if a new plan lacks the profile or the location. The
// caller must hold d.mu.
func (d *Runner) endIfRemoved(r *drillRun, next *snapshot.Live) {
	has := func(l *snapshot.Live) bool {
		_, _, ok := l.ProfileLocationOf(snapshot.ObjectOf(r.spec.Profile, r.spec.Location))
		return ok
	}
	if r.live != nil && has(r.live) && !has(next) {
		d.opts.Group.Go(func() {
			d.endDrill(r.spec.ID, drill.Aborted, "drill", "its profile or location was removed from the plan")
		})
	}
}

// yieldIfNeeded ends any drill that keeps the last available location out of service.
// The caller must hold d.mu.
func (d *Runner) yieldIfNeeded(l *snapshot.Live) {
	if time.Since(d.opts.Group.Started()) < StartGrace {
		return
	}
	for _, r := range d.runs {
		if r.yielding || !r.Ended.IsZero() {
			continue
		}
		if why, must := yields(l, &r.spec); must {
			r.yielding = true
			d.opts.Group.Go(func() { d.endDrill(r.spec.ID, drill.Yielded, "drill", why) })
		}
	}
}

// Measure samples the counters for running drills, starts scheduled drills that are
// due, and maintains the stored reports. It must be called once a second.
func (d *Runner) Measure() {
	l := d.opts.Snapshots.Load()
	if l == nil {
		return
	}
	d.mu.Lock()
	now := time.Now()
	counts := d.readCounters(l)
	d.addBaselines(now, counts)
	var toSave []*drillRun
	for _, r := range d.runs {
		if r.recorder != nil && r.Ended.IsZero() {
			r.recorder.SampleResults(&r.spec, now, counts.profiles)
			d.checkRecovery(r, l, now)
		}
		if r.recorder != nil && !r.settled && d.sample(r, now, d.drillCounts(l, &r.spec)) {
			toSave = append(toSave, r)
		}
	}
	d.mu.Unlock()
	if len(toSave) > 0 {
		d.saveDrills(toSave)
	}
	d.StartDue(now)
	if d.maintaining.CompareAndSwap(false, true) {
		d.opts.Group.Go(func() {
			defer d.maintaining.Store(false)
			d.maintainReports(d.opts.Group.Context())
		})
	}
}

// sample adds the counters to the log of a drill, and reports whether the log should be
// saved now. The caller must hold d.mu.
func (d *Runner) sample(r *drillRun, now time.Time, counts drill.Counts) (save bool) {
	running := r.Ended.IsZero()
	r.settled = !running && now.Sub(r.Ended) > afterDrill
	if !r.settled {
		r.recorder.Sample(now, counts)
		d.noteNetworks(r)
	}
	if running {
		d.noteProfiles(r)
		d.noteParticipants(r)
	}
	progressed := !running && stageOf(now.Sub(r.Ended)) != stageOf(r.saved.Sub(r.Ended))
	if save = r.settled || progressed || now.Sub(r.saved) > drillSaveEvery; save {
		r.saved = now
	}
	return save
}

// noteNetworks records the networks of clients that still arrive at this node's
// location.
func (d *Runner) noteNetworks(r *drillRun) {
	if !d.opts.Roles.Gateway || r.spec.Location != d.opts.Location || !r.Ended.IsZero() {
		return
	}
	var list []drill.Network
	for _, w := range d.gatewayCounts(r.spec.Profile, true).Late.Networks {
		if w.Last.Before(r.applied) { // the client arrived during an earlier period out of service
			continue
		}
		x := drill.Network{Prefix: w.Prefix.String(), Relayed: w.Requests}
		if r.spec.Mode != drill.Drain {
			x.Relayed, x.Refused = 0, w.Requests
		}
		list = append(list, x)
	}
	r.recorder.SetNetworks(list)
}

// signalRead stores the reading of an abort signal, and marks a failed one in the log.
func (d *Runner) signalRead(id string, reading drill.Reading) {
	l := d.opts.Snapshots.Load()
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.find(id)
	if r == nil {
		return
	}
	if r.readings == nil {
		r.readings = map[string]drill.Reading{}
	}
	r.readings[reading.Signal] = reading
	if !reading.Green && r.recorder != nil && l != nil {
		r.recorder.Mark(reading.At, drill.Mark{Kind: drill.SignalRed, By: drill.SignalBy(reading.Signal), Text: reading.Text}, d.drillCounts(l, &r.spec))
	}
}

// endDrill ends a drill on all nodes. It retries until the override is written or the
// drill no longer exists.
func (d *Runner) endDrill(id string, cause drill.Cause, by, why string) {
	for d.opts.Group.Context().Err() == nil {
		_, err := d.clearDrill(d.opts.Group.Context(), id, cause, why, termsOf(by, why))
		if err == nil || isNotFound(err) {
			return
		}
		d.opts.Logger.Error("drill not ended", "drill", id, "error", err)
		backoff.Sleep(d.opts.Group.Context().Done(), time.Second)
	}
}

// isNotFound reports whether err is an api.NotFound error.
func isNotFound(err error) bool {
	var fault *api.Error
	return errors.As(err, &fault) && fault.Kind == api.NotFound
}

// serveLog handles callDrill.
func (d *Runner) serveLog(_ context.Context, _ cluster.NodeID, body []byte) (drillReply, error) {
	log, err := d.drillLog(string(body))
	out := drillReply{Now: drill.StampOf(time.Now())}
	if err == nil {
		out.Log, err = log.Encode()
	}
	if err != nil && !errors.Is(err, errUnmeasured) {
		return out, err
	}
	return out, nil
}

// drillReply is the response to callDrill. Log is empty if the node has no
// measurements.
type drillReply struct {
	Now drill.Stamp     `json:"now"` // the wall clock of the responding node
	Log json.RawMessage `json:"log,omitempty"`
}

// callDrill is the RPC method that returns a node's measurements of a drill.
const callDrill rpc.Method[[]byte, drillReply] = "drill"
