package views

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/replica"
	"meridian/routing"
)

// seenRow is a row with the node that wrote it.
type seenRow struct {
	node string
	row  healthprobe.Row
	age  time.Duration // since it was written
}

// matrixRows returns the last results of every voter, with their parts combined.
func (vw *Views) matrixRows(l *current.Live) map[routing.LocationName][]seenRow {
	out := map[routing.LocationName][]seenRow{}
	votes := vw.Members.Voters()
	for _, location := range votes {
		out[location] = nil
	}
	if vw.Observer.Prober() != nil {
		here := vw.Config.Location
		out[here] = append(out[here], seenRow{vw.Config.Name, vw.Observer.Prober().Row(), 0})
	}
	for _, e := range vw.Members.Replicas.Rows.Entries() {
		id, _, _ := replica.CutPart(e.Record.Key)
		location, may := votes[cluster.NodeID(id)]
		row, err := healthprobe.DecodeRow(e.Value.Data, l.Index.Target)
		if !may || err != nil || id == string(vw.Members.Replicas.Id()) {
			continue
		}
		out[location] = append(out[location], seenRow{vw.Members.NameOf(cluster.NodeID(id)), row, e.Record.Age})
	}
	return out
}

// Matrix shows every observer's result for every target.
func (vw *Views) Matrix(context.Context) (api.Matrix, error) {
	l, err := vw.Current.Serving()
	if err != nil {
		return api.Matrix{}, err
	}
	rows := vw.matrixRows(l)
	locations := slices.Sorted(maps.Keys(rows))
	var out api.Matrix
	table := map[routing.LocationName]*tallied{}
	for _, id := range slices.Sorted(maps.Keys(l.Index.Monitor)) {
		t := shown{l}.matrixTarget(id, locations, rows)
		for i := range t.Cells {
			table[routing.LocationName(t.Cells[i].Observer)] = table[routing.LocationName(t.Cells[i].Observer)].count(&t, &t.Cells[i])
		}
		out.Targets = append(out.Targets, t)
	}
	for _, location := range locations {
		out.Observers = append(out.Observers, column(location, rows[location], table[location]))
	}
	out.Total = len(out.Targets)
	return out, nil
}

// matrixTarget is a row of the matrix.
func (l shown) matrixTarget(id healthprobe.TargetID, locations []routing.LocationName, rows map[routing.LocationName][]seenRow) api.MatrixTarget {
	m := l.Index.Monitor[id]
	out := api.MatrixTarget{ID: string(id), Verdict: l.Health(id).String()}
	if e, ordered := l.Outcome.Effective[intent.Target{Object: intent.TargetObject(string(id)), Property: intent.Verdict}]; ordered && e.Text != "" {
		out.Forced, out.Verdict = true, e.Text
	}
	up, down := 0, 0
	for _, location := range locations {
		c := cell(location, id, rows[location], healthprobe.FreshFor(m.Check.Interval))
		out.Cells = append(out.Cells, c)
		if !c.Fresh || location == m.Location && len(locations) > 1 { // a location does not judge itself
			continue
		}
		switch c.Verdict {
		case routing.Up.String():
			up++
		case routing.Down.String():
			down++
		}
	}
	out.Conclusion, out.Text = conclude(up, down)
	if out.Conclusion == "ok" && !out.Forced && l.Health(id) == routing.Down && onHold(id, rows) {
		out.Text = "its probes succeed, but its return is delayed by rise, hold-down or manual failback; to end a hold-down or fail back, run: meridian health release " + string(id)
	}
	return out
}

// onHold reports whether any observer delays the return of a target.
func onHold(id healthprobe.TargetID, rows map[routing.LocationName][]seenRow) bool {
	for _, seen := range rows {
		for i := range seen {
			if e, _ := seen[i].row.Entry(id); e.Holding {
				return true
			}
		}
	}
	return false
}

// conclude interprets how many observers find a target up, and how many down.
func conclude(up, down int) (conclusion, text string) {
	switch {
	case up == 0 && down == 0:
		return "unknown", ""
	case up == 0:
		return "target_down", "every observer that looks finds it down"
	case down > 0:
		return "path_broken", api.Counted(up, "observer reaches", "observers reach") + " it and " + api.Counted(down, "does", "do") + " not: the target is up, a path to it is not"
	}
	return "ok", ""
}

// counts reports whether an entry counts as a vote: it is recent, and its
// observer does not abstain.
func (r *seenRow) counts(e healthprobe.Entry, fresh time.Duration) bool {
	return e.Age >= 0 && r.age+e.Age < fresh && !r.row.Abstains
}

// cell is one location's result for a target: that of most of its nodes.
func cell(location routing.LocationName, id healthprobe.TargetID, rows []seenRow, fresh time.Duration) api.Cell {
	out := api.Cell{Observer: string(location)}
	balance, reported, abstains := 0, false, false
	for i := range rows {
		e, known := rows[i].row.Entry(id)
		if !known {
			continue
		}
		if age := api.Millis(rows[i].age + max(0, e.Age)); out.AgeMs == nil || age < *out.AgeMs {
			out.AgeMs, out.Reason = &age, string(e.Reason)
		}
		abstains = abstains || rows[i].row.Abstains
		if !rows[i].counts(e, fresh) {
			continue
		}
		reported = true
		balance += map[routing.Health]int{routing.Up: 1, routing.Down: -1}[e.Health]
	}
	out.Fresh = reported
	switch {
	case reported:
		out.Verdict = healthprobe.Tipped(balance).String()
	case abstains:
		out.Verdict = "abstains"
	default:
		out.Verdict = "silent"
	}
	return out
}

// tallied counts how often an observer finds a target down that others find up.
type tallied struct{ looks, dissents int }

func (t *tallied) count(target *api.MatrixTarget, c *api.Cell) *tallied {
	if t == nil {
		t = &tallied{}
	}
	if c.Fresh {
		t.looks++
	}
	if c.Fresh && c.Verdict == routing.Down.String() && target.Conclusion == "path_broken" {
		t.dissents++
	}
	return t
}

// column is an observer of the matrix.
func column(location routing.LocationName, rows []seenRow, t *tallied) api.Observer {
	out := api.Observer{Location: string(location), State: "silent", Conclusion: "ok"}
	for i := range rows {
		r := &rows[i]
		out.Nodes = append(out.Nodes, r.node)
		switch {
		case r.row.Abstains && out.State != "voting":
			out.State, out.Reason = "abstaining", "its nodes do not trust their own bad news now"
		case !r.row.Abstains && r.age < members.ContactTime:
			out.State, out.Reason = "voting", ""
		}
	}
	slices.SortFunc(out.Nodes, cmp.Compare[string])
	out.Nodes = slices.Compact(out.Nodes)
	if t != nil && t.looks > 1 && 2*t.dissents > t.looks {
		out.Conclusion = "observer_cut_off"
		out.Text = fmt.Sprintf("it finds down %d of %d targets that others reach", t.dissents, t.looks)
	}
	return out
}
