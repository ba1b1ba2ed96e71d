package bgp

import (
	"net/netip"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/routing"
)

const (
	// moveTime is how far apart the change of a node's state and the move of its route may be.
	moveTime = 15 * time.Second
	// recentTime is how long an arrival at a backup is reported. It is longer than the usual time between probes.
	recentTime = 20 * time.Second
)

// ownerState describes the node that a backup stands in for. It is zero if there is none.
type ownerState struct {
	name    string
	stopped bool // it is stopping or has stopped on purpose
	serving bool // it is reachable, and is not stopping
	down    bool // the health status of its location
	started time.Time

	lastServing time.Time
	returned    time.Time // of the last sign that it has recovered or restarted
}

// Update follows this machine's addresses, and the nodes that the backups stand in for. It must be
// called about once a second.
func (r *Routes) Update(now time.Time) {
	r.checkAddresses()
	for address, backup := range r.backups {
		next := r.describeOwner(address)
		r.mu.Lock()
		next.follow(r.owners[address], now)
		r.owners[address] = next
		r.mu.Unlock()
		// After a planned stop, few clients are left, so a connection for each request is affordable.
		backup.Returning.Store(next.stopped || now.Sub(next.returned) < moveTime)
	}
}

func (r *Routes) describeOwner(address netip.Addr) ownerState {
	owner, found := r.ownerOf(address)
	l := r.o.Live()
	if !found || l == nil {
		return ownerState{}
	}
	return ownerState{
		name: owner.Name, stopped: owner.State != intent.Active, serving: r.serving(&owner),
		down: l.Assess(owner.Place).Health == routing.Down, started: r.o.Peers.Reports()[owner.ID].Started,
	}
}

// follow sets the times that depend on the previous state.
func (s *ownerState) follow(last ownerState, now time.Time) {
	s.lastServing, s.returned = last.lastServing, last.returned
	if s.serving {
		s.lastServing = now
	}
	if s.serving && (!last.serving || !s.started.Equal(last.started)) || last.down && !s.down {
		s.returned = now
	}
}

// Problems reports routes that nothing switches, and backups that are in use or cannot be used.
func (r *Routes) Problems(now time.Time) []api.Problem {
	out := r.speakerProblems(now)
	add := problems.Collect(&out)
	for _, route := range r.o.Routes {
		if route.Kind == nodefile.BGPBackup {
			r.backupProblems(add, route, now)
		}
	}
	return out
}

// backupProblems goes by the connections that have arrived, because a node that is out of contact may
// still have its route.
// With only two locations, a gateway address that neither announces goes unnoticed unless speakerProblems
// reports the cause, because the backup probes that gateway at its address in the cluster.
func (r *Routes) backupProblems(add problems.Add, route nodefile.BGPRoute, now time.Time) {
	const inUse = "the address %s of node %s is served by its backup %s"
	r.mu.Lock()
	owner := r.owners[route.Address]
	r.mu.Unlock()
	f, subject := r.ownFacts(route), "address/"+route.Address.String()
	d, arrived := decide(route.Kind, f), r.backups[route.Address].LastArrival()
	switch {
	case f.unowned || f.confined:
		add(catalogue.BGPBackupUnusable, subject,
			"node %s cannot be the backup for %s, because %s", r.o.Node, route.Address, d.reason)
	case !d.announce || owner.name == "" || arrived.IsZero() || owner.stopped:
	case !owner.serving && owner.lastServing.Sub(arrived) < moveTime:
		add(catalogue.BGPBackupInUse, subject, inUse, route.Address, owner.name, r.o.Node)
	case now.Sub(arrived) < recentTime && arrived.Sub(owner.returned) > moveTime:
		add(catalogue.BGPBackupInUse, subject, inUse+", although %[2]s is running; check its BGP sessions",
			route.Address, owner.name, r.o.Node)
	}
}
