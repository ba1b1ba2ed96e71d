package observer

import (
	"time"
	"weak"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// declareRows declares the table with the probe results of all nodes. Rows can be decoded
// only with a plan, so the value of a record is just its version.
func declareRows(s *replica.Set) *replica.Table[cluster.Version] {
	return replica.Declare(s, replica.Spec[cluster.Version]{
		Records: cluster.RecordType[cluster.Version]{
			Kind: "row", ByVersion: true, MaxKeys: 8 * replica.MaxNodes, MaxPerKey: 1,
			Parse:     func(r cluster.Record) (cluster.Version, error) { return r.Version, replica.CheckOwner(r) },
			Displaces: func(a, b cluster.Version) bool { return b.Less(a) },
			Lifetime:  func(cluster.Version) time.Duration { return replica.StaleLifetime },
		},
		Policy: replica.Policy{Renewable: true, DropWithAuthor: true},
	})
}

// Rows returns the table with the encoded probe results of all nodes.
func (ob *Observer) Rows() *replica.Table[cluster.Version] { return ob.rows }

// SendRow sends this node's probe results to the other nodes, or renews the last ones if
// nothing has changed. The publisher has added this node's current health statuses to the
// row.
func (ob *Observer) SendRow(row healthprobe.Row) {
	if !ob.opts.Registry.Connected() || ob.canWait(row) && ob.renewRow() {
		return
	}
	ob.sent, ob.sentKeys = row, nil
	for i, part := range row.Encode(rowLimit) {
		key := healthprobe.PartOf(string(ob.rows.Any.ID()), i)
		if err := ob.rows.Any.CommitOwn(key, part); err != nil {
			ob.opts.Logger.Error("probe results not sent", "error", err)
			ob.sentKeys = nil
			return
		}
		ob.sentKeys = append(ob.sentKeys, key)
	}
}

// canWait reports whether the other nodes do not need a row yet.
func (ob *Observer) canWait(row healthprobe.Row) bool {
	return row.Repeats(ob.sent) || time.Since(ob.sent.At) < rowPause(row, ob.sent, len(ob.opts.Registry.Voters()))
}

// rowPause returns the least time between two different rows. In a large cluster, only votes
// on failures are urgent, and even those are combined. Otherwise overloaded nodes, whose
// probes time out, would add to the load of all others.
func rowPause(row, sent healthprobe.Row, voters int) time.Duration {
	batch := members.BatchInterval(voters)
	if row.Abstains && sent.Abstains || row.Failures().Repeats(sent.Failures()) {
		return batch
	}
	return min(batch, Interval)
}

// renewRow renews all parts of the last row. It returns false if the row has to be
// written again.
func (ob *Observer) renewRow() bool {
	for _, key := range ob.sentKeys {
		if !ob.rows.Ledger.Renew(key) {
			return false
		}
	}
	return len(ob.sentKeys) > 0
}

// peerRow is the decoded row of another node.
type peerRow struct {
	version  cluster.Version
	plan     weak.Pointer[snapshot.Generation] // the plan whose targets were decoded; a silent node must not keep it in memory
	row      healthprobe.Row
	readable bool
}

// RowsChanged passes the rows that other nodes have sent or renewed to the publisher.
func (ob *Observer) RowsChanged() {
	ob.rowsMu.Lock() // so that the publisher gets additions and removals in order
	defer ob.rowsMu.Unlock()
	l := ob.opts.Live()
	if l == nil {
		return
	}
	voters, self := ob.opts.Registry.Voters(), string(ob.rows.Any.ID())
	now := time.Now()
	var rows []publisher.ObserverRow
	for _, e := range ob.rows.Entries() {
		id, _, _ := replica.CutPart(e.Record.Key)
		location, votes := voters[cluster.NodeID(id)]
		last := ob.newest[e.Record.Key]
		if id == self || !votes || last.version == e.Record.Version && last.row.Renewed == e.Record.Renewed {
			continue
		}
		if last.version != e.Record.Version || last.plan.Value() != l.Generation {
			last = ob.decodeRow(e.Record, location, l.Generation)
		}
		last.row.Renewed = e.Record.Renewed
		ob.newest[e.Record.Key] = last
		if last.readable {
			rows = append(rows, publisher.ObserverRow{Row: last.row, At: now.Add(-e.Record.Age)})
		}
	}
	gone := ob.withdrawn(voters)
	if len(rows)+len(gone) > 0 {
		ob.opts.Publisher.ObservePeers(rows, gone)
	}
}

// decodeRow decodes the row of a node that is registered in the given location.
func (ob *Observer) decodeRow(r cluster.Record, location routing.LocationName, plan *snapshot.Generation) peerRow {
	row, err := healthprobe.DecodeRow(r.Body, plan.Index.Target)
	readable := err == nil && row.Location == location
	if !readable {
		ob.opts.Logger.Warn("probe results not readable", "observer", r.Key, "location", string(row.Location), "error", err)
	}
	row.Observer, row.Boot, row.N = r.Key, r.Version.Major, r.Version.Minor
	return peerRow{version: r.Version, plan: weak.Make(plan), row: row, readable: readable}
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
