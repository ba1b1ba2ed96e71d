package observer

import (
	"time"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/node/current"
	"meridian/node/replica"
	"meridian/routing"
)

// spreadRow sends this node's probe results to the others, stamped with the
// verdicts in force here.
func (ob *Observer) spreadRow(row healthprobe.Row) {
	if ob.members.Cluster.Load() == nil {
		return
	}
	for i, part := range row.Encode(rowLimit) {
		if err := ob.members.Write(replica.KindRow, healthprobe.PartOf(string(ob.members.Replicas.Id()), i), part); err != nil {
			ob.Log.Error("probe results not sent", "error", err)
		}
	}
}

// RowsChanged sends new rows to the publisher.
func (ob *Observer) RowsChanged() {
	l := ob.current.Load()
	if l == nil {
		return
	}
	voters := ob.members.Voters()
	now := time.Now()
	var rows []current.ObserverRow
	for _, e := range ob.members.Replicas.Rows.Entries() {
		id, _, _ := replica.CutPart(e.Record.Key)
		location, votes := voters[cluster.NodeID(id)]
		if id == string(ob.members.Replicas.Id()) || !votes || ob.newest[e.Record.Key] == e.Value.Version {
			continue
		}
		ob.newest[e.Record.Key] = e.Value.Version
		row, err := healthprobe.DecodeRow(e.Value.Data, l.Index.Target)
		if err != nil || row.Location != location {
			ob.Log.Warn("probe results not readable", "observer", e.Record.Key, "location", string(row.Location), "error", err)
			continue
		}
		row.Observer, row.Boot, row.N = e.Record.Key, e.Value.Version.Major, e.Value.Version.Minor
		rows = append(rows, current.ObserverRow{Row: row, At: now.Add(-e.Record.Age)})
	}
	gone := ob.withdrawn(voters)
	if len(rows)+len(gone) > 0 {
		ob.current.Do(func(p *current.Publisher) { p.ObserveOthers(rows, gone) })
	}
}

// withdrawn returns the keys of rows from nodes that no longer vote, each once.
func (ob *Observer) withdrawn(voters map[cluster.NodeID]routing.LocationName) []string {
	var gone []string
	for key := range ob.newest {
		id, _, _ := replica.CutPart(key)
		if _, votes := voters[cluster.NodeID(id)]; !votes {
			delete(ob.newest, key)
			gone = append(gone, key)
		}
	}
	return gone
}
