package drillrunner

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/routing"
)

// Drills lists the drills that this node knows, newest first, with the results of their
// stored reports. Running drills are listed even beyond the limit.
func (d *Runner) Drills(_ context.Context, limit int) (api.Drills, error) {
	var out api.Drills
	d.mu.Lock()
	for _, r := range slices.Backward(d.runs) {
		if len(out.Drills) < limit || r.Ended.IsZero() {
			out.Drills = append(out.Drills, d.showDrill(r))
		}
	}
	d.mu.Unlock()
	if l := d.opts.Snapshots.Load(); l != nil {
		out.Schedules = l.Schedules()
	}
	return out, nil
}

// showDrill converts a run for the admin API. The caller must hold d.mu.
func (d *Runner) showDrill(r *drillRun) api.Drill {
	s := &r.spec
	out := api.Drill{
		ID: s.ID, Location: string(s.Location), Profile: string(s.Profile), Mode: string(s.Mode), State: string(drill.Running), By: s.By, Reason: s.Reason,
		Schedule: s.Schedule, At: r.Began.UTC(), Until: r.Began.Add(s.For).UTC(), Hypothesis: ShowHypothesis(s.Hypothesis),
		Ended: api.Instant(r.Ended), AbortedBy: r.By, Why: r.Why, DNSOnly: s.Context.DNSOnly,
	}
	if text := s.Context.Warning; text != "" {
		out.Findings = append(out.Findings, api.Finding{Rule: catalogue.CheckFailover, Severity: "warning", Text: text})
	}
	if s.Portion() < 1 {
		out.Share = fmt.Sprintf("%.4g%%", 100*s.Portion())
	}
	if !r.Ended.IsZero() {
		out.State, out.End = string(drill.Ended), string(r.Cause)
		out.Provisional = expectedStage(r.Ended, time.Now()) == stageEnded
	}
	if r.Summary != nil {
		out.Verdict = ShowResult(r.Summary.Verdict)
	}
	for _, g := range s.Signals.Block {
		out.Signals = append(out.Signals, api.SignalState{Name: g.Name, Kind: "block", Good: true})
	}
	for _, g := range s.Signals.Abort {
		last, read := r.readings[g.Name]
		out.Signals = append(out.Signals, api.SignalState{
			Name: g.Name, Kind: "abort", Good: (last.Green || !read) && r.By != drill.SignalBy(g.Name), Value: last.Text, At: api.Instant(last.At),
		})
	}
	return out
}

// ShowHypothesis converts the limits of a drill for the admin API.
func ShowHypothesis(h drill.Hypothesis) *api.DrillHypothesis {
	if h == (drill.Hypothesis{}) {
		return nil
	}
	out := &api.DrillHypothesis{
		MaxErrorRate: h.MaxErrorRate, MaxShiftSeconds: h.MaxShiftSeconds, MaxP99Ms: h.MaxP99Millis,
		MaxDetectionSeconds: h.MaxDetectionSeconds, MaxDNSSeconds: h.MaxDNSSeconds, MaxRecoverySeconds: h.MaxRecoverySeconds,
	}
	if h.MaxErrors != nil {
		out.MaxErrors = new(int64(*h.MaxErrors)) //nolint:gosec // came from an int64
	}
	return out
}

// ShowResult returns the result of a drill as the API spells it, or "" if the drill had
// no hypothesis.
func ShowResult(v drill.Verdict) string {
	return map[drill.Verdict]string{drill.Met: "met", drill.NotMet: "not_met", drill.NotMeasurable: "not_measurable"}[v]
}

// Drill returns one drill with its measurements so far.
func (d *Runner) Drill(ctx context.Context, id string) (api.Drill, error) {
	r, err := d.lookup(ctx, id)
	if err != nil {
		return api.Drill{}, err
	}
	d.mu.Lock()
	out, location := d.showDrill(r), r.spec.Location // before the report is read, so that the report is at least as recent
	d.mu.Unlock()
	var counting sync.WaitGroup // concurrently, so that an unresponsive node is waited for only once
	if l := d.opts.Snapshots.Load(); l != nil && l.Declares(location) && out.Profile == "" {
		counting.Go(func() { out.Arrivals = d.opts.Arrivals(ctx, l, location) })
	}
	report := d.reportOf(ctx, r, false)
	counting.Wait()
	out.Incomplete, out.Regressions, out.Stayed = report.Incomplete, report.Regressions(), report.Stayed()
	if c := report.Clients; c != nil {
		out.Served = c.Verdict == drill.Met
		if c.Verdict == drill.NotMet {
			out.Regressions = append(out.Regressions, c.Why)
		}
	}
	out.FailedRequests = new(report.Failures.Failed())
	out.DetectionSeconds = secondsUntil(report.Detection.Last)
	out.DNSSeconds, out.RecoverySeconds = secondsUntil(report.DNSMoved()), secondsUntil(report.Recovery())
	out.Curve, out.Missing = curveOf(report, location), report.Missing
	if out.End == "" {
		out.Curve = withoutFirstStep(out.Curve)
	}
	for _, line := range report.Nodes {
		if line.Applied.Known {
			out.Nodes = append(out.Nodes, api.Applied{Node: line.Node, Name: line.Node, Location: string(line.Location), Ms: api.Millis(line.Applied.After)})
		}
	}
	if out.End != "" {
		out.Verdict, out.UnmetLimits = ShowResult(report.Verdict), report.UnmetLimits()
	}
	return out, nil
}

func secondsUntil(m drill.Moment) *float64 {
	if !m.Known {
		return nil
	}
	return new(m.After.Seconds())
}

// curveOf returns a location's share of DNS answers and requests over time, together
// with the failed requests of all locations.
func curveOf(r *drill.Report, location routing.LocationName) []api.DrillPoint {
	var out []api.DrillPoint
	for i, at := range r.Answers.At {
		p := api.DrillPoint{Second: at.Seconds(), Errors: r.Failed.Totals[i]}
		p.NoAnswers, p.NoArrivals = r.Answers.Totals[i] == 0, i >= len(r.Arrivals.At) || r.Arrivals.Totals[i] == 0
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

// withoutFirstStep omits the first step of a running drill until that step is complete,
// because it may contain only answers from before all nodes had applied the drill.
func withoutFirstStep(curve []api.DrillPoint) []api.DrillPoint {
	if first := slices.IndexFunc(curve, func(p api.DrillPoint) bool { return p.Second > 0 }); first >= 0 && first == len(curve)-1 {
		return curve[:first]
	}
	return curve
}

// DrillReport returns the report of a drill as a document. If visible is set, it selects the changes to list.
func (d *Runner) DrillReport(
	ctx context.Context, id, format string, visible func(*api.Event) bool,
) (api.DrillReport, error) {
	run, err := d.lookup(ctx, id)
	if err != nil {
		return api.DrillReport{}, err
	}
	report := d.reportOf(ctx, run, true)
	report.Changes = slices.DeleteFunc(report.Changes, func(c drill.Change) bool {
		return visible != nil && !visible(&api.Event{Subject: c.Subject, Profiles: []string{c.Profile}})
	})
	contentType, body, err := report.Render(format)
	return api.DrillReport{ContentType: contentType, Body: body}, err
}
