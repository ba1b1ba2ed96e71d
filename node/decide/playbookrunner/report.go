package playbookrunner

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
)

const (
	// recordingTime is how long after a run the history has the counts of its last requests.
	recordingTime = drill.Settle + 3*time.Second
	// standInTime is how much later the other nodes store the results, if the last node of the run has not.
	standInTime = 20 * time.Second
)

// DrillReport returns the report of a drill or a run as a document. visible applies only to a drill, because a
// team cannot read runs.
func (p *Runner) DrillReport(
	ctx context.Context, id, format string, visible func(*api.Event) bool,
) (api.DrillReport, error) {
	r := p.store.find(id)
	if r == nil {
		return p.opts.Drills.DrillReport(ctx, id, format, visible)
	}
	report, err := p.reportOf(ctx, r)
	if err != nil {
		return api.DrillReport{}, err
	}
	contentType, body, err := report.Render(format)
	return api.DrillReport{ContentType: contentType, Body: body}, err
}

// reportOf measures a run, unless its results have been stored.
func (p *Runner) reportOf(ctx context.Context, r *run) (*drill.PlaybookReport, error) {
	out := drill.NewPlaybookReport(r.Run, r.spec, func(step int) string { return title(r.Run, step) }, api.DescribeCaller)
	if out.Situation = p.view(r).Situation; r.results != nil {
		out.PlaybookResults = *r.results
		return out, nil
	}
	until := time.Now()
	if r.Ended() {
		until = r.Head().Ended.Add(drill.Settle)
	}
	// The start is by the clock of another node, which may be ahead.
	since := slices.MinFunc([]time.Time{r.Log[0].Began, time.Now().Add(-time.Second), until.Add(-time.Second)}, time.Time.Compare)
	notes, err := p.opts.History(ctx, since, until, out.Measure)
	if err != nil {
		return nil, err
	}
	out.Notes = append(notes, out.Notes...)
	return out, nil
}

// storeResults adds the figures of a run that has ended to its records, because the history is kept only for weeks.
func (p *Runner) storeResults(r *run) {
	due := r.Head().Ended.Add(recordingTime)
	if r.Head().Node != p.opts.Node {
		due = due.Add(standInTime)
	}
	if !r.Ended() || r.results != nil || time.Now().Before(due) || p.measuring.Swap(true) {
		return
	}
	p.opts.Group.Go(func() {
		defer p.measuring.Store(false)
		report, err := p.reportOf(p.opts.Group.Context(), r)
		if err == nil {
			results := record{Number: r.number, Run: r.spec.ID, Results: &report.PlaybookResults, Turn: r.Head().Turn}
			results.version = uint64(max(0, results.Turn))
			for len(encode(results)) > maxBody && report.Abridge() {
			}
			_, err = p.store.commit(api.Change{Kind: "drill", Object: "drill/" + r.spec.ID, At: time.Now()}, results)
		}
		if err != nil {
			p.opts.Logger.Debug("playbook results not stored", "run", r.spec.ID, "error", err)
		}
	})
}
