package incident

import (
	"maps"
	"strconv"

	"meridian/gateway/stats"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Gateway provides the request counters, which are zero on a node without a gateway.
type Gateway interface {
	Counts() stats.Counts
	ProfileCounts(name routing.ProfileName, detailed bool) stats.ProfileCounts
}

// readCounters returns the increase of the node's counters since the last call.
func (r *Recorder) readCounters(l *snapshot.Live) (increase counts) {
	var now counts
	c := r.opts.Gateway.Counts()
	all := c.AllProfiles()
	now.add(totalTable, "", requests, c.Clients.Requests)
	if c.Clients.Requests > 0 { // the requests in flight include health checks
		now.add(totalTable, "", started, max(c.Clients.Requests+uint64(max(0, c.InFlight-c.InFlightForPeers)), r.counters[totalTable][key{"", started}]))
	}
	now.addFailures(totalTable, "", &all)
	now.addAnswers(totalTable, "", l.View.LocationAnswers())
	if maps.Equal(now[totalTable], r.counters[totalTable]) {
		return increase
	}
	for i, n := range all.Latency.Buckets {
		const merged = 4 // leaves two buckets for each power of two
		now.add(latencyTable, "", strconv.FormatInt(stats.BucketStart((i/merged+1)*merged).Milliseconds()+1, 10), n)
	}
	r.header.TTL = 0
	for _, id := range l.Service.Services {
		p := &l.Service.Plan.Profiles[id]
		own := r.opts.Gateway.ProfileCounts(p.Name, false)
		now.add(profileTable, string(p.Name), requests, own.Requests)
		now.addAnswers(profileTable, string(p.Name), l.View.ProfileAnswers(id))
		now.addFailures(failureTable, string(p.Name), &own)
		r.header.TTL = max(r.header.TTL, p.TTL)
	}
	for table, values := range now {
		for k, n := range values {
			increase.add(table, k.row, k.column, n-min(n, r.counters[table][k]))
		}
		if table == totalTable || r.counters[table] == nil {
			r.counters[table] = values
		} else { // the gateway keeps the counters of a removed profile, which may return
			maps.Copy(r.counters[table], values)
		}
	}
	return increase
}

func (c *counts) addFailures(table int, row string, clients *stats.ProfileCounts) {
	c.add(table, row, failed, clients.Errors+clients.Refused+clients.Abandoned)
	c.add(table, row, abandoned, clients.Abandoned)
}

// dropAbandoned removes the abandoned requests from all counts that include them.
func (c *counts) dropAbandoned() {
	for _, source := range []int{totalTable, failureTable} {
		for k, n := range c[source] {
			if k.column == abandoned {
				c.subtract(k.row, n, started, requests, failed, abandoned)
			}
		}
	}
}

func (c *counts) subtract(row string, n uint64, columns ...string) {
	for _, values := range c {
		for _, column := range columns {
			if k := (key{row, column}); values[k] > 0 {
				values[k] -= min(n, values[k])
			}
		}
	}
}

func (c *counts) addAnswers(table int, row string, answers map[routing.LocationName]uint64) {
	for location, n := range answers {
		c.add(table, row, answersPrefix+string(location), n)
	}
}
