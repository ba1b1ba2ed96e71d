package observer

import (
	"time"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/network/arrivals"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Every node renews its report once per Interval, so a missing renewal is the first sign of
// a lost node or region. Silence only starts probes. Their results decide.
const (
	suspectAfter = Interval + Interval/2
	// silenceInterval is how often reports are checked for having just become overdue.
	silenceInterval = Interval / 2
	// suspectFor ends the extra probes, because a location's targets may outlive its nodes.
	suspectFor = 15 * time.Second
	// heartbeatInterval is how often the gateways of a peered location are probed. Its reports use a
	// private network, so they continue when its public side is lost.
	heartbeatInterval = 2*Interval - Interval/10
)

// followSilence probes the targets in the locations of nodes that have fallen silent, are
// suspected by gossip or have returned. It tells the prober about its surroundings.
func (ob *Observer) followSilence(l *snapshot.Live, now time.Time) {
	ages, gossip := ob.reportAges(), ob.opts.Registry.Gossip()
	silent := map[cluster.NodeID]bool{}
	all, speaking := map[routing.LocationName]bool{ob.opts.Location: true}, map[routing.LocationName]bool{ob.opts.Location: true}
	var suspects []members.Registration
	alive, returned := map[routing.LocationName]bool{}, map[routing.LocationName]bool{}
	nodes, peered := ob.opts.Registry.Registered(), map[routing.LocationName]bool{}
	overdue := overdueAfter(len(nodes))
	for _, n := range nodes {
		age := silenceOf(l, &n, ages, now)
		all[n.Place] = true
		// A node that can send but not receive still renews its report, so only gossip notices.
		if gossip[n.ID].State == cluster.Suspect || age >= overdue && age < suspectFor {
			suspects = append(suspects, n)
		} else if age < overdue {
			alive[n.Place] = true
		}
		if age >= overdue {
			silent[n.ID] = true
		} else {
			speaking[n.Place] = true
			peered[n.Place] = n.Place != ob.opts.Location && gossipsPrivately(&n)
			returned[n.Place] = returned[n.Place] || ob.silent[n.ID]
		}
	}
	ob.silent = silent
	ob.prober.SetSurroundings(healthprobe.Surroundings{
		Peers: ob.hasPeers(), Silent: len(speaking) < len(all), Serving: ob.opts.Serving != nil && ob.opts.Serving(),
		Peered: peered, Returned: returned, NameServers: nameServersOutside(ob.opts.Location, l.Service, nodes),
		StandbyID: string(ob.rows.Any.ID()),
	})
	ob.followPeered(l, peered, now)
	if !ob.lag.lagged.Equal(now) { // a late tick makes all reports look overdue
		ob.prober.SuspectLocation(targetsOfSuspects(l, suspects, alive))
	}
	ob.prober.RecheckLocation(targetsIn(l, returned))
}

// targetsOfSuspects returns the targets that may have been lost with some nodes. If another node in their
// location is alive, those are only their own gateways.
func targetsOfSuspects(
	l *snapshot.Live, suspects []members.Registration, alive map[routing.LocationName]bool,
) (out []healthprobe.TargetID) {
	lost := map[routing.LocationName]bool{}
	for _, n := range suspects {
		lost[n.Place] = !alive[n.Place]
		for _, g := range l.Index.Gateways[n.Place] {
			if alive[n.Place] && g.Name == n.Name {
				out = append(out, g.Target)
			}
		}
	}
	return append(out, targetsIn(l, lost)...)
}

// probeNewlySilent probes all targets in the location of a node that has just fallen silent, because the
// other nodes there may be about to.
func (ob *Observer) probeNewlySilent() {
	l := ob.opts.Live()
	if l == nil || !ob.opts.Registry.Connected() {
		return
	}
	nodes, ages, suspected := ob.opts.Registry.Registered(), ob.reportAges(), map[routing.LocationName]bool{}
	for i := range nodes {
		late := silenceOf(l, &nodes[i], ages, time.Now()) - overdueAfter(len(nodes))
		if late >= 0 && late < silenceInterval {
			suspected[nodes[i].Place] = true
		}
	}
	ob.prober.SuspectLocation(targetsIn(l, suspected))
}

// overdueAfter returns the age at which a report is overdue. In a large cluster, renewals take several hops.
func overdueAfter(nodes int) time.Duration { return suspectAfter + members.BatchInterval(nodes)/2 }

// silenceOf returns how long a node has been silent, or would have been if an outage drill were real.
func silenceOf(l *snapshot.Live, n *members.Registration, ages map[cluster.NodeID]time.Duration, now time.Time) time.Duration {
	age, known := ages[n.ID]
	if !known {
		age = suspectFor
	}
	if began := l.OutageStart(n.Place); !began.IsZero() {
		age = ageWithoutRenewals(age, now.Sub(began))
	}
	return age
}

// Recheck probes the locations in which some profiles are active, ahead of their schedule. The profiles' own
// targets are a separate group, so that the many others on their server do not limit their probes.
func (ob *Observer) Recheck(suspects map[routing.ProfileName]routing.LocationName) {
	l := ob.opts.Live()
	if l == nil || ob.prober == nil {
		return
	}
	var own []healthprobe.TargetID
	locations := map[routing.LocationName]bool{}
	for name, location := range suspects {
		locations[location] = true
		if id, ok := l.Structure.ProfileID(name); ok {
			own = append(own, l.OwnTargetsIn(id, location)...)
		}
	}
	for _, targets := range [][]healthprobe.TargetID{own, targetsIn(l, locations)} {
		ob.prober.SuspectLocation(targets)
		ob.prober.RecheckLocation(targets)
	}
}

// gossipsPrivately reports whether other locations reach a node at a private address.
func gossipsPrivately(n *members.Registration) bool {
	a := n.ContactAddress()
	return a.IsValid() && !arrivals.IsPublic(a)
}

// followPeered takes the place of silence for peered locations with public gateways of our own. It
// probes them ahead of their schedule.
func (ob *Observer) followPeered(l *snapshot.Live, peered map[routing.LocationName]bool, now time.Time) {
	if now.Sub(ob.heartbeat) < heartbeatInterval+members.BatchInterval(len(l.Service.Gateways)) {
		return
	}
	ob.heartbeat = now
	for location, is := range peered {
		for _, g := range l.Index.Gateways[location] {
			if is && g.Registered && (g.Host != "" || arrivals.IsPublic(g.Addr)) {
				ob.prober.Suspect(g.Target)
			}
		}
	}
}

// ageWithoutRenewals returns the age that a report would have if the renewals of the last
// period had not arrived. An outage drill is thus noticed no sooner than a real loss.
func ageWithoutRenewals(age, period time.Duration) time.Duration {
	if age >= period {
		return age
	}
	return age + (period - age).Truncate(Interval) + Interval
}

// targetsIn returns the targets in the chosen locations.
func targetsIn(l *snapshot.Live, locations map[routing.LocationName]bool) (out []healthprobe.TargetID) {
	for location, chosen := range locations {
		if chosen {
			out = append(out, l.TargetsNear(location)...)
		}
	}
	return out
}

// reportAges returns the time since each node last renewed its report.
func (ob *Observer) reportAges() map[cluster.NodeID]time.Duration {
	ages := map[cluster.NodeID]time.Duration{}
	for e := range ob.opts.Reports.All() {
		ages[cluster.NodeID(e.Record.Key)] = e.Record.SinceRenewal()
	}
	return ages
}
