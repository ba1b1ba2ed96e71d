package observer

import (
	"time"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/node/current"
	"meridian/node/replica"
	"meridian/routing"
)

// SendRow sends this node's probe results to the other nodes. The publisher has added
// this node's current health statuses to the row.
func (ob *Observer) SendRow(row healthprobe.Row) {
	if !ob.opts.Gossip.Connected() {
		return
	}
	for i, part := range row.Encode(rowLimit) {
		if err := ob.opts.Records.Write(replica.KindRow, healthprobe.PartOf(string(ob.opts.Tables.ID()), i), part); err != nil {
			ob.opts.Logger.Error("probe results not sent", "error", err)
		}
	}
}

// RowsChanged passes rows that have arrived from other nodes to the publisher. It must
// not be called concurrently.
func (ob *Observer) RowsChanged() {
	l := ob.opts.Live()
	if l == nil {
		return
	}
	voters := ob.opts.Registry.Voters()
	now := time.Now()
	var rows []current.ObserverRow
	for _, e := range ob.opts.Tables.Rows.Entries() {
		id, _, _ := replica.CutPart(e.Record.Key)
		location, votes := voters[cluster.NodeID(id)]
		if id == string(ob.opts.Tables.ID()) || !votes || ob.newest[e.Record.Key] == e.Value.Version {
			continue
		}
		ob.newest[e.Record.Key] = e.Value.Version
		row, err := healthprobe.DecodeRow(e.Value.Data, l.Index.Target)
		if err != nil || row.Location != location {
			ob.opts.Logger.Warn("probe results not readable", "observer", e.Record.Key, "location", string(row.Location), "error", err)
			continue
		}
		row.Observer, row.Boot, row.N = e.Record.Key, e.Value.Version.Major, e.Value.Version.Minor
		rows = append(rows, current.ObserverRow{Row: row, At: now.Add(-e.Record.Age)})
	}
	gone := ob.withdrawn(voters)
	if len(rows)+len(gone) > 0 {
		ob.opts.Publisher.ObservePeers(rows, gone)
	}
}

// withdrawn forgets the rows of nodes that no longer vote, and returns their keys.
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
