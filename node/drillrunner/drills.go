package drillrunner

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/internal/drill"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/load"
	"meridian/node/members"
	"meridian/node/overrides"
	"meridian/node/plans"
	"meridian/routing"
)

const (
	// afterDrill is how long measuring goes on after a drill has ended.
	afterDrill = 90 * time.Second
	// maxDrills is how many drills a node remembers.
	maxDrills = 100
	// judgeAfter is how long after its start a node does not judge which locations
	// are up: its probes have no results yet.
	judgeAfter = 15 * time.Second
	// drillSaveEvery is how often measurements are written to disk.
	drillSaveEvery = 15 * time.Second
)

// Drills are the drills that this node has recorded, and its measurements of
// them.
type Drills struct {
	*base.Base
	members  *members.Members
	load     *load.Load
	current  *current.Publisher
	orders   *overrides.Orders
	plans    *plans.Plans
	arrivals func(context.Context, *current.Live, routing.LocationName) *api.Arrivals
	Gateway  *gateway.Gateway // nil without the role
	baseline drill.Baseline
	watcher  *drill.Watcher
	before   drill.Counts // counters just before the snapshot in service was published; owned by the publisher

	maintaining atomic.Bool             // maintainReports is running
	fetched     time.Time               // last periodic fetch of reports; owned by maintainReports
	synced      map[cluster.NodeID]bool // peers that have stayed reachable since a fetch; owned by maintainReports

	saving sync.Mutex // held while state files are accessed, and taken before mu

	mu      sync.Mutex
	runs    []*drillRun        // oldest first
	evicted []string           // ids of drills whose files are still to be removed
	tried   map[string]attempt // the last one, by schedule
}

// drillRun is one drill as this node sees it.
type drillRun struct {
	spec     drill.Spec
	node     string // that started it
	began    time.Time
	applied  time.Time // by this node's clock; zero after a restart
	ended    time.Time // zero: it is running
	cause    drill.Cause
	by, why  string
	recorder *drill.Recorder
	yielding bool
	saved    time.Time
	settled  bool                     // its final state is on disk
	readings map[string]drill.Reading // the last of each abort signal
	detected bool                     // outage mode: the location is down in this node's answers

	participants []drill.Participant // nil if an earlier release recorded the drill
	monitors     []drill.Monitor     // as they were at the start

	summary    *summary // of the stored report; nil if there is none
	unsaved    []byte   // the stored record, if it could not be written to disk
	rebuild    rebuildSchedule
	refreshing chan struct{} // closed when the running refresh ends; nil if none is running
}

// New loads the drills that this node has recorded. arrivals returns the
// requests that arrive at the gateways of a location.
func New(
	m *members.Members, l *load.Load, c *current.Publisher, o *overrides.Orders, p *plans.Plans,
	arrivals func(context.Context, *current.Live, routing.LocationName) *api.Arrivals,
) (*Drills, error) {
	d := &Drills{
		Base: m.Base, members: m, load: l, current: c, orders: o, plans: p, arrivals: arrivals,
		tried: map[string]attempt{}, synced: map[cluster.NodeID]bool{},
	}
	m.Handle(callDrill, d.drillAsked)
	m.Handle(callIndex, d.serveIndex)
	m.Handle(callGet, d.serveGet)
	m.Handle(callPut, d.servePut)
	var err error
	d.watcher, err = drill.NewWatcher(drill.WatcherOptions{
		Reader: d.reader(),
		Abort: func(id string, r drill.Reading) {
			d.Spawn(func() { d.endDrill(id, drill.Aborted, drill.SignalBy(r.Signal), r.Text) })
		},
		Read:   d.signalRead,
		Logger: d.Component("drill"), Registerer: d.Registry,
	})
	if err != nil {
		return nil, err
	}
	d.OnStop("drill signals", d.watcher.Shutdown)
	d.OnStop("drill measurements on disk", d.saveUnsettled)
	return d, d.loadDrills()
}

// reader reads the signals of drills.
func (d *Drills) reader() drill.Reader {
	return drill.Reader{Fetcher: signalFetcher{}, Metrics: signalMetrics{d.current.Gatherer(d.Registry)}}
}

// find returns the newest run of a drill. The lock is held.
func (d *Drills) find(id string) *drillRun {
	for _, r := range slices.Backward(d.runs) {
		if r.spec.ID == id {
			return r
		}
	}
	return nil
}

// known is find for callers that do not hold the lock.
func (d *Drills) known(id string) *drillRun {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.find(id)
}

// add inserts a run in the order of start times, and evicts the oldest one that has
// ended if there are too many. The lock is held.
func (d *Drills) add(r *drillRun) {
	at := len(d.runs)
	for !r.ended.IsZero() && at > 0 && d.runs[at-1].began.After(r.began) {
		at--
	}
	d.runs = slices.Insert(d.runs, at, r)
	if oldest := slices.IndexFunc(d.runs, func(r *drillRun) bool { return !r.ended.IsZero() }); len(d.runs) > maxDrills && oldest >= 0 {
		d.evicted = append(d.evicted, d.runs[oldest].spec.ID)
		d.runs = slices.Delete(d.runs, oldest, oldest+1)
	}
}

// CountBefore reads the counters before a snapshot goes into service, so that
// all its effects on requests are counted after them. It is called by the
// publisher.
func (d *Drills) CountBefore(next *intent.Outcome) {
	if l := d.current.Load(); l != nil && len(current.Drills(next)) > 0 {
		d.before = d.drillCounts(l)
	}
}

// Follow records which drills a publish began and ended. It is called by the
// publisher.
func (d *Drills) Follow(next *current.Live) {
	now := time.Now()
	is := current.Drills(next.Outcome)
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, h := range is {
		if r := d.find(id); r == nil || !r.ended.IsZero() {
			d.beginDrill(h, next, now, d.before)
		}
	}
	for _, r := range d.runs {
		if _, on := is[r.spec.ID]; !on && r.ended.IsZero() {
			d.drillOver(r, next, now, d.drillCounts(next))
		}
		d.noteDetection(r, next, now)
	}
	d.yields(next)
	d.watcher.Set(d.specs())
}

// specs lists the running drills. The lock is held.
func (d *Drills) specs() []drill.Spec {
	var out []drill.Spec
	for _, r := range d.runs {
		if r.ended.IsZero() {
			out = append(out, r.spec)
		}
	}
	return out
}

// beginDrill starts to measure. The lock is held.
func (d *Drills) beginDrill(h *intent.Held, l *current.Live, now time.Time, counts drill.Counts) {
	spec, err := drill.DecodeSpec(h.Detail)
	if err != nil {
		return
	}
	spec.By = h.By
	r := &drillRun{
		spec: spec, node: d.members.NameOf(cluster.NodeID(h.ID.Node)), began: h.ID.Time.Wall(), applied: now.Add(-h.Age),
		recorder: drill.NewRecorder(spec.ID, d.Config.Name, d.Config.Location, &d.baseline, now),
		monitors: monitorsOf(l, spec.Location),
	}
	d.noteParticipants(r)
	// A node that was started since then did not decide about the drill.
	if h.ID.Node == intent.NodeID(d.members.Replicas.Id()) && now.Add(-h.Age).After(d.Started) {
		decided := r.began // not now: other nodes may have put it in service before it was on this disk
		if decided.After(now) {
			decided = now
		}
		r.recorder.Mark(decided, drill.Mark{Kind: drill.Decided, By: h.By, Text: h.Reason}, counts)
	}
	r.recorder.Mark(now, drill.Mark{Kind: drill.Applied}, counts)
	d.add(r)
	d.Journal.Event("drill_started", "drill/"+spec.ID, "%s of %s for %s, by %s%s", spec.Mode, spec.Location, spec.For, h.By, because(h.Reason))
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// drillOver records that a drill has ended. The lock is held.
func (d *Drills) drillOver(r *drillRun, l *current.Live, now time.Time, counts drill.Counts) {
	r.ended, r.cause, r.saved = now, drill.Expired, time.Time{}
	for i := range l.Intents {
		h := &l.Intents[i]
		if h.Layer != intent.Drill || !h.Clear || h.Object != intent.LocationObject(string(r.spec.Location)) {
			continue
		}
		var end drillEnd
		if json.Unmarshal(h.Detail, &end) == nil && end.Drill == r.spec.ID {
			r.cause, r.by, r.why = end.Cause, h.By, end.Why
			r.recorder.Mark(now, drill.Mark{Kind: drill.Over, Cause: end.Cause, By: h.By, Text: end.Why}, counts)
		}
	}
	r.recorder.Mark(now, drill.Mark{Kind: drill.Lifted}, counts)
	d.Journal.Event("drill_ended", "drill/"+r.spec.ID, "%s of %s has ended: %s%s", r.spec.Mode, r.spec.Location, r.cause, because(r.why))
}

// drillEnd is stored with the value that ends a drill.
type drillEnd struct {
	Drill string      `json:"drill"`
	Mode  drill.Mode  `json:"mode,omitempty"`
	Cause drill.Cause `json:"cause"`
	Why   string      `json:"why,omitempty"`
}

// yields ends the drills that keep the last available location out of service.
// The lock is held.
func (d *Drills) yields(l *current.Live) {
	if time.Since(d.Started) < judgeAfter {
		return
	}
	var gossip []drill.Member
	for i := range l.Service.Places {
		if p := &l.Service.Places[i]; p.Declared {
			gossip = append(gossip, drill.Member{Location: p.Name, Tier: l.LocationTier(routing.LocationID(i))})
		}
	}
	for _, r := range d.runs {
		why, yields := drill.Yields(r.spec.Location, gossip)
		if !yields || r.yielding || !r.ended.IsZero() {
			continue
		}
		r.yielding = true
		d.Spawn(func() { d.endDrill(r.spec.ID, drill.Yielded, "drill", why) })
	}
}

// Measure reads the counters, once a second.
func (d *Drills) Measure() {
	l := d.current.Load()
	if l == nil {
		return
	}
	now, counts := time.Now(), d.drillCounts(l)
	d.baseline.Add(now, counts)
	d.mu.Lock()
	var toSave []*drillRun
	for _, r := range d.runs {
		if r.recorder != nil && !r.settled && d.sample(r, now, counts) {
			toSave = append(toSave, r)
		}
	}
	d.mu.Unlock()
	if len(toSave) > 0 {
		d.saveDrills(toSave)
	}
	d.StartDue(now)
	if d.maintaining.CompareAndSwap(false, true) {
		d.Spawn(func() {
			defer d.maintaining.Store(false)
			d.maintainReports(d.Running())
		})
	}
}

// sample adds the counters to the log of a drill, and reports whether the log is to be
// saved. The lock is held.
func (d *Drills) sample(r *drillRun, now time.Time, counts drill.Counts) (save bool) {
	running := r.ended.IsZero()
	r.settled = !running && now.Sub(r.ended) > afterDrill
	if !r.settled {
		r.recorder.Sample(now, counts)
		d.noteNetworks(r)
	}
	if running {
		d.noteParticipants(r)
	}
	progressed := !running && stageOf(now.Sub(r.ended)) != stageOf(r.saved.Sub(r.ended))
	if save = r.settled || progressed || now.Sub(r.saved) > drillSaveEvery; save {
		r.saved = now
	}
	return save
}

// noteNetworks records the networks of clients that still arrive at this node's
// location.
func (d *Drills) noteNetworks(r *drillRun) {
	if d.Gateway == nil || r.spec.Location != d.Config.Location || !r.ended.IsZero() {
		return
	}
	var list []drill.Network
	for _, w := range d.Gateway.Counts().Late.Networks {
		if w.Last.Before(r.applied) { // from an earlier time out of service
			continue
		}
		x := drill.Network{Prefix: w.Prefix.String(), Relayed: w.Requests}
		if r.spec.Mode != drill.Drain {
			x.Relayed, x.Refused = 0, w.Requests
		}
		list = append(list, x)
	}
	r.recorder.SetNetworks(list, false)
}

// drillCounts are this node's counters in the form that drills use.
func (d *Drills) drillCounts(l *current.Live) drill.Counts {
	out := drill.Counts{}
	if d.Config.Roles.DNS && l.View != nil {
		out.Answers = l.View.LocationAnswers()
	}
	if d.Gateway == nil {
		return out
	}
	c := d.Gateway.Counts()
	here, relayed, refused := c.Outcomes[gateway.OutcomeHere], c.Outcomes[gateway.OutcomeRelayed], c.Outcomes[gateway.OutcomeRefused]
	out.Served, out.Relayed, out.Refused = here.Requests, relayed.Requests, refused.Requests
	out.Arrivals = out.Served + out.Relayed + out.Refused
	out.Errors = here.Errors + relayed.Errors
	out.Late, out.Latency = lateHistogram(c.Late.Seconds), drillHistogram(here.Latency.Plus(relayed.Latency))
	return out
}

// drillHistogram converts a gateway's histogram: bounds in seconds.
func drillHistogram(h gateway.Histogram) drill.Histogram {
	out := drill.Histogram{Counts: make([]uint64, gateway.Buckets)}
	for i := range gateway.Buckets - 1 {
		out.Bounds = append(out.Bounds, gateway.BucketStart(i+1).Seconds())
	}
	copy(out.Counts, h.Buckets)
	return out
}

// Bounds of the ages of late requests: so many whole seconds, and then each so much
// longer than the one before.
const lateSeconds, lateFactor = 100, 1.18

// lateHistogram converts an even histogram. It has no more buckets than a drill's log
// keeps.
func lateHistogram(h gateway.Histogram) drill.Histogram {
	var out drill.Histogram
	for bound := 1.0; bound < gateway.EvenBuckets; {
		out.Bounds = append(out.Bounds, bound)
		if bound++; bound > lateSeconds {
			bound = math.Ceil(bound * lateFactor)
		}
	}
	out.Counts = make([]uint64, len(out.Bounds)+1)
	at := 0
	for second, n := range h.Buckets {
		for at < len(out.Bounds) && float64(second) >= out.Bounds[at] {
			at++
		}
		out.Counts[at] += n
	}
	return out
}

// signalRead keeps the reading of a signal, and marks a red one for the report.
func (d *Drills) signalRead(id string, reading drill.Reading) {
	l := d.current.Load()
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
		r.recorder.Mark(reading.At, drill.Mark{Kind: drill.SignalRed, By: drill.SignalBy(reading.Signal), Text: reading.Text}, d.drillCounts(l))
	}
}

// endDrill clears a drill at all nodes. It retries until the order is written
// or the drill is gone.
func (d *Drills) endDrill(id string, cause drill.Cause, by, why string) {
	for d.Running().Err() == nil {
		_, err := d.clearDrill(d.Running(), id, cause, why, termsOf(by, why))
		if err == nil || gone(err) {
			return
		}
		d.Log.Error("drill not ended", "drill", id, "error", err)
		select {
		case <-time.After(time.Second):
		case <-d.Running().Done():
		}
	}
}

// gone reports whether an error means that the object does not exist.
func gone(err error) bool {
	var fault *api.Error
	return errors.As(err, &fault) && fault.Kind == api.NotFound
}

// drillAsked returns this node's measurements of a drill, with its clock.
func (d *Drills) drillAsked(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	log, err := d.drillLog(string(body))
	out := drillReply{Now: drill.StampOf(time.Now())}
	if err == nil {
		out.Log, err = log.Encode()
	}
	if err != nil && !errors.Is(err, errUnmeasured) {
		return nil, err
	}
	return json.Marshal(out)
}

// drillReply are a node's measurements; Log is empty if there are none.
type drillReply struct {
	Now drill.Stamp     `json:"now"` // its wall clock
	Log json.RawMessage `json:"log,omitempty"`
}

// callDrill has a node return its measurements of a drill.
const callDrill = "drill"
