package drills

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/drill"
	"meridian/routing"
)

// Drills lists the drills that this node has recorded, newest first. They have no
// verdicts: those take the measurements of all nodes.
func (d *Drills) Drills(_ context.Context, limit int) (api.Drills, error) {
	var out api.Drills
	d.mu.Lock()
	for _, r := range slices.Backward(d.runs) {
		if len(out.Drills) < limit {
			out.Drills = append(out.Drills, d.showDrill(r))
		}
	}
	d.mu.Unlock()
	if l := d.current.Load(); l != nil {
		out.Schedules = l.Schedules()
	}
	return out, nil
}

// showDrill shows a run. The lock is held.
func (d *Drills) showDrill(r *drillRun) api.Drill {
	s := &r.spec
	out := api.Drill{
		ID: s.ID, Location: string(s.Location), Mode: string(s.Mode), State: string(drill.Running), By: s.By, Reason: s.Reason,
		Schedule: s.Schedule, At: r.began.UTC(), Until: r.began.Add(s.For).UTC(), Hypothesis: showHypothesis(s.Hypothesis),
		Ended: api.Instant(r.ended), AbortedBy: r.by, Why: r.why,
	}
	if s.Portion() < 1 {
		out.Share = fmt.Sprintf("%.4g%%", 100*s.Portion())
	}
	if !r.ended.IsZero() {
		out.State, out.End = string(drill.Ended), string(r.cause)
	}
	for _, g := range s.Signals.Block {
		out.Signals = append(out.Signals, api.SignalState{Name: g.Name, Kind: "block", Good: true})
	}
	for _, g := range s.Signals.Abort {
		last, read := r.readings[g.Name]
		out.Signals = append(out.Signals, api.SignalState{
			Name: g.Name, Kind: "abort", Good: (last.Green || !read) && r.by != drill.SignalBy(g.Name), Value: last.Text, At: api.Instant(last.At),
		})
	}
	return out
}

func showHypothesis(h drill.Hypothesis) *api.DrillHypothesis {
	if h == (drill.Hypothesis{}) {
		return nil
	}
	out := &api.DrillHypothesis{MaxErrorRate: h.MaxErrorRate, MaxShiftSeconds: h.MaxShiftSeconds, MaxP99Ms: h.MaxP99Millis}
	if h.MaxErrors != nil {
		most := int64(*h.MaxErrors) //nolint:gosec // came from an int64
		out.MaxErrors = &most
	}
	return out
}

// Drill shows one drill, with the measurements so far.
func (d *Drills) Drill(ctx context.Context, id string) (api.Drill, error) {
	d.mu.Lock()
	r := d.find(id)
	if r == nil {
		d.mu.Unlock()
		return api.Drill{}, api.Errorf(api.NotFound, "drill %q: node %s knows no such drill", id, d.Config.Name)
	}
	out, location := d.showDrill(r), r.spec.Location
	d.mu.Unlock()
	report, err := d.drillReport(ctx, id)
	if err != nil {
		return out, nil //nolint:nilerr // what is known without measurements is worth showing
	}
	out.Curve, out.Missing = curveOf(report, location), report.Missing
	if out.End == "" {
		out.Curve = withoutFirstStep(out.Curve)
	}
	for _, line := range report.Nodes {
		if line.Applied.Known {
			out.Nodes = append(out.Nodes, api.Applied{Node: line.Node, Name: line.Node, Location: string(line.Location), Ms: api.Millis(line.Applied.After)})
		}
	}
	if l := d.current.Load(); l != nil && l.Declares(location) {
		out.Arrivals = d.arrivals(ctx, l, location)
	}
	if out.End != "" {
		out.Verdict = map[drill.Verdict]string{drill.Met: "met", drill.NotMet: "not_met", drill.NotMeasurable: "not_measurable"}[report.Verdict]
	}
	return out, nil
}

// curveOf is a location's share of answers and arrivals over time, with the
// failed requests of all locations.
func curveOf(r *drill.Report, location routing.LocationName) []api.DrillPoint {
	var out []api.DrillPoint
	for i, at := range r.Answers.At {
		p := api.DrillPoint{Second: at.Seconds(), Errors: r.Failed.Totals[i]}
		if row := slices.Index(r.Answers.Locations, location); row >= 0 {
			p.Answers, _ = r.Answers.Share(row, i)
		}
		if row := slices.Index(r.Arrivals.Locations, location); row >= 0 && i < len(r.Arrivals.At) {
			p.Arrivals, _ = r.Arrivals.Share(row, i)
		}
		out = append(out, p)
	}
	return out
}

// withoutFirstStep leaves out the first step of a running drill while it is under
// way: it may hold only the answers given before all nodes had applied the drill.
func withoutFirstStep(curve []api.DrillPoint) []api.DrillPoint {
	if first := slices.IndexFunc(curve, func(p api.DrillPoint) bool { return p.Second > 0 }); first >= 0 && first == len(curve)-1 {
		return curve[:first]
	}
	return curve
}

// DrillReport returns the report of a drill as a document.
func (d *Drills) DrillReport(ctx context.Context, id, format string) (api.DrillReport, error) {
	r, err := d.drillReport(ctx, id)
	if err != nil {
		return api.DrillReport{}, err
	}
	out := api.DrillReport{ContentType: "application/json"}
	switch format {
	case "markdown":
		out.ContentType, out.Body = "text/markdown; charset=utf-8", r.Markdown()
	case "html":
		out.ContentType = "text/html; charset=utf-8"
		out.Body, err = r.HTML()
	default:
		out.Body, err = json.Marshal(r)
	}
	return out, err
}

// drillReport combines the measurements of all nodes.
func (d *Drills) drillReport(ctx context.Context, id string) (*drill.Report, error) {
	d.mu.Lock()
	r := d.find(id)
	d.mu.Unlock()
	if r == nil {
		return nil, api.Errorf(api.NotFound, "drill %q: node %s knows no such drill", id, d.Config.Name)
	}
	t := drill.NewTimeline(r.spec)
	var mu sync.Mutex
	add := func(node string, log drill.NodeLog, ahead, doubt time.Duration, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			err = t.Add(log, ahead, doubt)
		}
		if err != nil && !errors.Is(err, errUnmeasured) {
			t.Missing = append(t.Missing, node)
			d.Log.Debug("drill measurements not read", "of", node, "drill", id, "error", err)
		}
	}
	own, err := d.drillLog(id)
	add(d.Config.Name, own, 0, 0, err)
	var all sync.WaitGroup
	for _, peer := range d.members.Others() {
		all.Go(func() {
			log, ahead, doubt, err := d.drillFrom(ctx, peer.ID, id)
			add(peer.Name, log, ahead, doubt, err)
		})
	}
	all.Wait()
	slices.Sort(t.Missing)
	return drill.NewReport(t), nil
}

// drillTime is how long one node may take to return its measurements.
const drillTime = 5 * time.Second

// drillFrom requests a node's measurements, and estimates how far its clock is
// ahead of ours.
func (d *Drills) drillFrom(ctx context.Context, from cluster.NodeID, id string) (log drill.NodeLog, ahead, doubt time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, drillTime)
	defer cancel()
	sent := drill.StampOf(time.Now())
	body, err := d.members.Call(ctx, from, callDrill, []byte(id))
	if err != nil {
		return log, 0, 0, err
	}
	answered := drill.StampOf(time.Now())
	var reply drillReply
	if err := json.Unmarshal(body, &reply); err != nil {
		return log, 0, 0, err
	}
	if len(reply.Log) == 0 {
		return log, 0, 0, errUnmeasured
	}
	log, err = drill.DecodeLog(reply.Log)
	ahead, doubt = drill.ClockOffset(sent, reply.Now, answered)
	return log, ahead, doubt, err
}
