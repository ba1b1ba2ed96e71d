package drillrunner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/node/base/members"
)

// record is a stored report together with its drill, so that a node that took no part
// in the drill can list it. It has the same form in its file and in the history.
type record struct {
	Drill   storedDrill     `json:"drill"`
	Summary summary         `json:"summary"`
	Report  json.RawMessage `json:"report"`
}

// maxRecord is the maximum size of an encoded record, in bytes.
const maxRecord = drill.MaxReport + 256<<10

func decodeRecord(data []byte) (rec record, report *drill.Report, err error) {
	if len(data) > maxRecord {
		return rec, nil, fmt.Errorf("the stored drill report is %d bytes long; the maximum is %d", len(data), maxRecord)
	}
	if err := json.Unmarshal(data, &rec); err != nil {
		return rec, nil, fmt.Errorf("reading stored drill report: %w", err)
	}
	rec.Drill.Summary = nil // rec.Summary describes the report
	if rec.Drill.Ended.IsZero() {
		return rec, nil, errors.New("reading stored drill report: the drill has no end time")
	}
	report, err = drill.DecodeReport(rec.Report)
	return rec, report, err
}

const (
	// builderDelay is how long a node waits for each longer-running node to build a report
	// first.
	builderDelay = 2 * time.Second
	// A rebuild that changes nothing is repeated after a delay that doubles.
	minRebuildDelay, maxRebuildDelay = time.Second, time.Hour
)

// rebuildSchedule limits how often the report of one drill is rebuilt. It starts over
// when the stage or the number of reachable participants changes.
type rebuildSchedule struct {
	stage     stage
	reachable int
	next      time.Time
	delay     time.Duration
}

// due reports whether to rebuild now, after waiting an extra time for other nodes.
func (s *rebuildSchedule) due(now time.Time, at stage, reachable int, wait time.Duration) bool {
	if s.next.IsZero() || s.stage != at || s.reachable != reachable {
		*s = rebuildSchedule{stage: at, reachable: reachable, next: now, delay: minRebuildDelay}
	}
	return !now.Before(s.next.Add(wait))
}

// postpone records an attempt.
func (s *rebuildSchedule) postpone(now time.Time) {
	s.next, s.delay = now.Add(s.delay), min(2*s.delay, maxRebuildDelay)
}

// rebuildState returns the stage that the logs of an ended drill have reached, the
// number of its participants that are reachable, and whether rebuilding could improve
// the stored report. The caller must hold d.mu.
func (d *Runner) rebuildState(r *drillRun, peers []members.Registration, now time.Time) (expected stage, reachable int, improvable bool) {
	if r.Ended.IsZero() || r.Summary.finished() || d.find(r.spec.ID) != r {
		return 0, 0, false
	}
	reachable = 1
	for _, peer := range peers {
		if r.Participants == nil || slices.ContainsFunc(r.Participants, func(p drill.Participant) bool { return p.Name == peer.Name }) {
			reachable++
		}
	}
	expected = expectedStage(r.Ended, now)
	return expected, reachable, r.Summary.improvable(expected, reachable)
}

// maintainReports fetches and rebuilds the reports that need it. All nodes do so, but
// each waits for the longer-running ones, whose reports usually make that unnecessary.
func (d *Runner) maintainReports(ctx context.Context) {
	peers := d.opts.Peers.Reachable()
	d.exchangeReports(ctx, false)
	builders := d.opts.Owners.Candidates(members.WholeCluster, func(members.Registration, members.Report) bool {
		return true
	})
	ahead := slices.Index(builders, d.opts.Peers.ID())
	if ahead < 0 { // this node has just started
		ahead = len(peers)
	}
	wait := time.Duration(ahead) * builderDelay
	var due []*drillRun
	d.mu.Lock()
	now := time.Now()
	for _, r := range slices.Backward(d.runs) {
		expected, reachable, improvable := d.rebuildState(r, peers, now)
		if r.rebuild.due(now, expected, reachable, wait) && improvable {
			r.rebuild.postpone(now)
			due = append(due, r)
		}
	}
	d.mu.Unlock()
	for _, r := range due {
		if ctx.Err() == nil {
			d.refresh(ctx, r)
		}
	}
}

// refresh brings the stored report of an ended drill up to date: from other nodes if
// they have a better version, otherwise from the logs.
func (d *Runner) refresh(ctx context.Context, r *drillRun) {
	select {
	case r.refreshing <- struct{}{}:
		defer func() { <-r.refreshing }()
	case <-ctx.Done(): // another refresh is waiting for an unresponsive node
		return
	}
	d.exchangeReports(ctx, true)
	peers := d.opts.Peers.Reachable()
	d.mu.Lock()
	_, _, improvable := d.rebuildState(r, peers, time.Now())
	d.mu.Unlock()
	if !improvable {
		return
	}
	data, err := d.recordOf(ctx, r, d.collect(ctx, r))
	if ctx.Err() != nil { // logs may be missing only because the node is stopping
		return
	}
	if err == nil {
		err = d.storeIfBetter(data, false)
	}
	d.opts.State.LogSaveError("drill report", err)
	d.shareReports()
}

// recordOf builds and encodes the record of a drill.
func (d *Runner) recordOf(ctx context.Context, r *drillRun, t *drill.Timeline) ([]byte, error) {
	report := d.buildReport(ctx, r, t)
	encoded, err := report.Encode()
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	stored, err := r.stored()
	d.mu.Unlock()
	if err != nil {
		return nil, err
	}
	stored.Summary = nil
	return json.Marshal(record{Drill: stored, Summary: summarize(report, encoded, t.Tail(), time.Now()), Report: encoded})
}

// storeIfBetter stores a record if it is better than the one this node has. shared is true if it is in the history.
func (d *Runner) storeIfBetter(data []byte, shared bool) error {
	rec, report, err := decodeRecord(data)
	if err != nil {
		return err
	}
	d.saving.Lock()
	defer d.saving.Unlock()
	r := d.adopt(report.Spec, &rec, shared)
	if r == nil {
		return nil
	}
	r.unsaved = nil
	if err = d.opts.State.Disk().Save(reportFile(report.Spec.ID), data); err != nil {
		r.unsaved = slices.Clone(data)
	}
	d.saveList()
	return err
}

// hasRoomFor reports whether a drill that began at a time would be retained. The caller must hold d.mu.
func (d *Runner) hasRoomFor(began time.Time) bool {
	return len(d.runs) < maxDrills || began.After(d.runs[0].Began)
}

// adopt makes a record the stored report of its drill, and adds the drill if this node did not know it.
// It returns nil if the record is not wanted.
func (d *Runner) adopt(spec drill.Spec, rec *record, shared bool) *drillRun {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, s := d.find(spec.ID), &rec.Drill
	if r == nil && d.hasRoomFor(s.Began) {
		r = &drillRun{spec: spec, savedState: s.savedState, settled: true}
		d.add(r)
	}
	if r == nil || r.Ended.IsZero() {
		return nil
	}
	if !rec.Summary.replaces(r.Summary) {
		r.shared = r.shared || shared && rec.Summary.compare(r.Summary) == 0
		return nil
	}
	if r.Ended.Sub(s.Ended) > drill.Settle { // this node was down or isolated when the drill ended
		r.Ended, r.Cause, r.By, r.Why = s.Ended, s.Cause, s.By, s.Why
	}
	r.Participants, r.Summary, r.shared = withParticipants(r.Participants, s.Participants...), &rec.Summary, shared
	return r
}

// storedReport returns the encoded record of a drill and the report in it. An
// unreadable record is discarded, so that it will be fetched or rebuilt.
func (d *Runner) storedReport(r *drillRun) ([]byte, *drill.Report, error) {
	d.saving.Lock()
	defer d.saving.Unlock()
	d.mu.Lock()
	data, stored := r.unsaved, r.Summary != nil
	d.mu.Unlock()
	if !stored {
		return nil, nil, fmt.Errorf("drill %s has no stored report", r.spec.ID)
	}
	var loadErr error
	if data == nil {
		g, err := d.opts.State.Disk().Load(reportFile(r.spec.ID))
		data, loadErr = g.Data, err
	}
	rec, report, err := decodeRecord(data)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil || r.Summary.replaces(&rec.Summary) {
		d.reread(r)
	}
	if err != nil {
		r.Summary, r.rebuild = nil, rebuildSchedule{}
		return nil, nil, errors.Join(loadErr, err)
	}
	r.Summary = &rec.Summary // the file may be the previous generation
	return data, report, nil
}

// lookup returns a drill. If this node does not know it, it asks other nodes first.
func (d *Runner) lookup(ctx context.Context, id string) (*drillRun, error) {
	r := d.findLocking(id)
	if r == nil {
		d.exchangeReports(ctx, true)
		r = d.findLocking(id)
	}
	if r == nil {
		return nil, api.Errorf(api.NotFound, "drill %q is not known to node %s; run `meridian drill list` to see the known drills", id, d.opts.Node)
	}
	return r, nil
}

// reportOf returns the stored report of an ended drill, and otherwise builds one. That includes the changes during
// the drill only if withChanges is set.
func (d *Runner) reportOf(ctx context.Context, r *drillRun, withChanges bool) *drill.Report {
	for range 2 { // the second attempt replaces an unreadable file
		d.mu.Lock()
		running, finished := r.Ended.IsZero(), r.Summary.finished()
		d.mu.Unlock()
		if running {
			break
		}
		if !finished {
			d.refresh(ctx, r)
		}
		_, report, err := d.storedReport(r)
		if err == nil {
			return report
		}
		if ctx.Err() != nil { // the refresh had no time to store a report
			break
		}
		d.opts.Logger.Warn("stored drill report not readable", "drill", r.spec.ID, "error", err)
	}
	if withChanges {
		return d.buildReport(ctx, r, d.collect(ctx, r))
	}
	return drill.NewReport(d.collect(ctx, r))
}
