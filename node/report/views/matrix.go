package views

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// observerRow is the probe results of one node.
type observerRow struct {
	node string
	row  healthprobe.Row
	age  time.Duration // since it was written or renewed
}

// matrixRows returns the latest probe results of all voting nodes, by location.
func (vw *Views) matrixRows(l *snapshot.Live) map[routing.LocationName][]observerRow {
	out := map[routing.LocationName][]observerRow{}
	votes := vw.o.Peers.Voters()
	for _, location := range votes {
		out[location] = nil
	}
	if vw.o.Prober != nil {
		here := vw.here()
		out[here] = append(out[here], observerRow{vw.o.Self.Name, vw.o.Prober.Row(), 0})
	}
	for _, e := range vw.o.Rows.Entries() {
		id, _, _ := replica.CutPart(e.Record.Key)
		location, may := votes[cluster.NodeID(id)]
		row, err := healthprobe.DecodeRow(e.Record.Body, l.Index.Target)
		if !may || err != nil || id == string(vw.o.Peers.ID()) {
			continue
		}
		row.Renewed = e.Record.Renewed
		out[location] = append(out[location], observerRow{vw.o.Peers.NameOf(cluster.NodeID(id)), row, e.Record.SinceRenewal()})
	}
	return out
}

// Matrix returns every location's probe result for every target.
func (vw *Views) Matrix(context.Context) (api.Matrix, error) {
	l, err := vw.o.Snapshots.Serving()
	if err != nil {
		return api.Matrix{}, err
	}
	rows := vw.matrixRows(l)
	locations := slices.Sorted(maps.Keys(rows))
	var out api.Matrix
	decisions := vw.o.Snapshots.Decisions()
	tallies := make([]observerTally, len(locations))
	for _, id := range slices.Sorted(maps.Keys(l.Index.Monitor)) {
		t := liveView{l}.matrixTarget(id, decisions[id], locations, rows)
		for i := range t.Cells {
			tallies[i].count(&t, &t.Cells[i])
		}
		out.Targets = append(out.Targets, t)
	}
	for i, location := range locations {
		out.Observers = append(out.Observers, column(location, rows[location], tallies[i]))
	}
	out.Total = len(out.Targets)
	return out, nil
}

// matrixTarget builds the row of the matrix for one target. The conclusion is that of the quorum.
func (l liveView) matrixTarget(
	id healthprobe.TargetID, d healthprobe.Decision, locations []routing.LocationName, rows map[routing.LocationName][]observerRow,
) api.MatrixTarget {
	m := l.Index.Monitor[id]
	out := api.MatrixTarget{ID: string(id), Verdict: l.Health(id).String()}
	if e, ordered := l.Outcome.Effective[intent.Target{Object: intent.TargetObject(string(id)), Property: intent.Verdict}]; ordered && e.Text != "" {
		out.Forced, out.Verdict = true, e.Text
	}
	for _, location := range locations {
		out.Cells = append(out.Cells, cell(location, id, rows[location], m.Check.Interval))
	}
	out.Conclusion, out.Text = conclude(d.Up, d.Down)
	switch {
	case d.Disputed:
		out.Conclusion, out.Text = "unknown", "only locations that are down themselves see it as down"
	case d.NotChecked != "":
		out.Text = "no location can probe it (" + string(d.NotChecked) + ")"
	}
	if out.Conclusion == "ok" && !out.Forced && d.Health == routing.Down && d.Resort == routing.Held {
		out.Text = "its probes succeed, but it stays down because of the rise, hold-down or manual failback setting. " +
			"To end a hold-down or fail back, run: meridian health release " + string(id)
	}
	return out
}

// conclude interprets the numbers of observers that see a target as up and as down.
// Observers notice a change at different times, so path_broken also appears for a few seconds after a region
// fails or recovers.
func conclude(up, down int) (conclusion, text string) {
	switch {
	case up == 0 && down == 0:
		return "unknown", ""
	case up == 0:
		return catalogue.TargetDown, "all observers that probe it see it as down"
	case down > 0:
		return catalogue.PathBroken, api.Counted(up, "observer reaches", "observers reach") + " it and " + api.Counted(down, "does", "do") + " not, so the target is up but a network path to it is broken"
	}
	return "ok", ""
}

// isVote reports whether an entry counts as a vote, which requires that it is recent
// and that its observer is not abstaining.
func (r *observerRow) isVote(e healthprobe.Entry, fresh time.Duration) bool {
	return e.Age >= 0 && r.age+e.Age < fresh && !r.row.Abstains
}

// cell returns one location's result for a target, which is that of the majority of its
// nodes.
func cell(location routing.LocationName, id healthprobe.TargetID, rows []observerRow, interval time.Duration) api.Cell {
	out := api.Cell{Observer: string(location)}
	balance, abstains, standby := 0, false, false
	for i := range rows {
		e, known := rows[i].row.Entry(id)
		if !known {
			continue
		}
		if e.Reason == healthprobe.ReasonStandby {
			standby = standby || rows[i].age < members.ContactTime
			continue
		}
		if age := api.Millis(rows[i].age + max(0, e.LikelyAgeAt(rows[i].row.Renewed, interval))); out.AgeMs == nil || age < *out.AgeMs {
			out.AgeMs, out.Reason = &age, string(e.Reason)
		}
		abstains = abstains || rows[i].row.Abstains
		e.Age = e.AgeAt(rows[i].row.Renewed, interval)
		if !rows[i].isVote(e, healthprobe.FreshFor(interval)) {
			continue
		}
		out.Fresh = true
		balance += map[routing.Health]int{routing.Up: 1, routing.Down: -1}[e.Health]
	}
	switch {
	case out.Fresh:
		out.Verdict = healthprobe.Tipped(balance).String()
	case standby:
		out.Verdict = "standby"
	case abstains:
		out.Verdict = "abstains"
	default:
		out.Verdict = "silent"
	}
	return out
}

// observerTally counts an observer's recent results, and how many of them say down for
// a target that other observers reach.
type observerTally struct{ results, dissents int }

func (t *observerTally) count(target *api.MatrixTarget, c *api.Cell) {
	if c.Fresh {
		t.results++
	}
	if c.Fresh && c.Verdict == routing.Down.String() && target.Conclusion == catalogue.PathBroken {
		t.dissents++
	}
}

// column describes one observer of the matrix.
func column(location routing.LocationName, rows []observerRow, t observerTally) api.Observer {
	out := api.Observer{Location: string(location), State: "silent", Conclusion: "ok"}
	for i := range rows {
		r := &rows[i]
		out.Nodes = append(out.Nodes, r.node)
		switch {
		case r.row.Abstains && out.State != "voting":
			out.State, out.Reason = "abstaining", "its nodes currently do not trust their own failed probes"
		case !r.row.Abstains && r.age < members.ContactTime:
			out.State, out.Reason = "voting", ""
		}
	}
	slices.Sort(out.Nodes)
	out.Nodes = slices.Compact(out.Nodes)
	if t.results > 1 && 2*t.dissents > t.results {
		out.Conclusion = "observer_cut_off"
		out.Text = fmt.Sprintf("it cannot reach %d of %d targets, although other observers can", t.dissents, t.results)
	}
	return out
}
