package bgp

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/gateway/clientconn"
	"meridian/internal/backoff"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// withdrawTime is how long a stopping node keeps serving an address after it has withdrawn the route.
const withdrawTime = 2 * time.Second

// Options are the parameters of New. All are required.
type Options struct {
	Node     string
	Location routing.LocationName
	Routes   []nodefile.BGPRoute // may be empty
	Live     func() *snapshot.Live
	Peers    members.View
	Leaving  func() bool
	// IsAssigned reports whether this machine has an address.
	IsAssigned func(netip.Addr) bool
	// StandsAside reports whether the gateway and the name server of a node are not ready.
	StandsAside func(node string) (gateway, nameServer bool)
}

// Routes decides on the routes of this node.
type Routes struct {
	o       Options
	backups map[netip.Addr]*clientconn.Backup
	closing atomic.Bool

	unassigned atomic.Pointer[[]nodefile.BGPRoute] // those whose address this machine does not have

	mu      sync.Mutex
	speaker map[string]speakerState   // by route name
	owners  map[netip.Addr]ownerState // by backup address
}

// New returns the Routes of a node.
func New(o Options) *Routes {
	r := &Routes{o: o, backups: map[netip.Addr]*clientconn.Backup{}, speaker: map[string]speakerState{}}
	r.owners = map[netip.Addr]ownerState{}
	for _, route := range o.Routes {
		r.speaker[route.Name] = speakerState{at: time.Now()}
		if route.Kind == nodefile.BGPBackup {
			r.backups[route.Address] = &clientconn.Backup{}
		}
	}
	r.checkAddresses()
	return r
}

// BGPRoutes implements admin.BGPSource.
func (r *Routes) BGPRoutes() (out api.BGPRoutes) {
	for _, route := range r.o.Routes {
		f := r.ownFacts(route)
		d := decide(route.Kind, f)
		out.Routes = append(out.Routes, api.BGPRoute{
			Name: route.Name, Address: route.Address.String(), Kind: string(route.Kind),
			Announce: d.announce, Reason: d.reason, Planned: d.planned, Covered: f.covered, Enabled: r.enabled(route),
			SessionDown: r.speakerState(route).sessionDown(),
		})
	}
	return out
}

func (r *Routes) ownFacts(route nodefile.BGPRoute) facts {
	f := r.factsOf(r.o.Node, r.o.Location, route)
	f.stopping, f.closing, f.covered = r.o.Leaving(), r.closing.Load(), r.covered(route)
	f.unassigned = slices.Contains(*r.unassigned.Load(), route)
	return f
}

// factsOf returns the facts that all nodes know about a node.
func (r *Routes) factsOf(node string, location routing.LocationName, route nodefile.BGPRoute) (f facts) {
	l := r.o.Live()
	if l == nil {
		return facts{noPlan: true}
	}
	gatewayAside, nameServerAside := r.o.StandsAside(node)
	if f.notReady = gatewayAside; route.Kind == nodefile.BGPNameServer {
		f.notReady = nameServerAside
	}
	if route.Kind == nodefile.BGPBackup {
		owner, found := r.ownerOf(route.Address)
		f.unowned, f.confined = !found, found && !l.Structure.MayStandIn(location, owner.Place)
		f.withheld = l.Assess(location).Withheld() || l.LeavesOut(location)
	}
	return f
}

// covered reports whether another node announces the address of a route, and would continue to if
// this one does too.
func (r *Routes) covered(route nodefile.BGPRoute) bool {
	reports := r.o.Peers.Reports()
	return slices.ContainsFunc(r.o.Peers.Known(), func(n members.Registration) bool {
		if n.Name == r.o.Node || !slices.Contains(reports[n.ID].Announced, route.Address) || !r.serving(&n) {
			return false
		}
		theirs := route
		if advertises(&n, route.Address) {
			theirs.Kind = nodefile.BGPGateway
		} else if route.Kind == nodefile.BGPGateway {
			theirs.Kind = nodefile.BGPBackup
		}
		f := r.factsOf(n.Name, n.Place, theirs)
		f.covered = true
		return decide(theirs.Kind, f).announce
	})
}

func (r *Routes) serving(n *members.Registration) bool {
	return n.State == intent.Active && (n.Name == r.o.Node || r.o.Peers.Reaches(n.ID))
}

// advertises reports whether an address belongs to a node's gateway. A node without a plan has not
// registered its gateway yet, so its routes are checked too.
func advertises(n *members.Registration, a netip.Addr) bool {
	return slices.Contains(n.RoutedGateways, a) || slices.Contains(n.Gateways, a.String())
}

// ownerOf returns the node whose gateway advertises an address. If there are several, it prefers one that serves.
func (r *Routes) ownerOf(a netip.Addr) (owner members.Registration, found bool) {
	known := r.o.Peers.Known()
	for i := range known {
		if n := &known[i]; advertises(n, a) && (!found || r.serving(n)) {
			owner, found = *n, true
		}
	}
	return owner, found
}

// ForGateway returns the part of the gateway's options that concerns routes.
func (r *Routes) ForGateway() gateway.Routed {
	return gateway.Routed{Backups: r.backups, Covered: r.gatewayCovered, Withdraw: r.withdraw}
}

// gatewayCovered reports whether this gateway has routes of its own, and each of them has a backup.
func (r *Routes) gatewayCovered() (covered bool) {
	for _, route := range r.o.Routes {
		if route.Kind == nodefile.BGPGateway {
			if covered = r.covered(route); !covered {
				return false
			}
		}
	}
	return covered
}

// withdraw marks all routes as withdrawn until the node restarts. The first call then waits for
// withdrawTime, so that the routers can remove them.
func (r *Routes) withdraw(ctx context.Context) {
	if !r.closing.Swap(true) {
		backoff.Sleep(ctx.Done(), withdrawTime)
	}
}

// Close must be called before the name server stops, so that its routes are withdrawn first.
func (r *Routes) Close(ctx context.Context) {
	if slices.ContainsFunc(r.o.Routes, func(route nodefile.BGPRoute) bool { return route.Kind == nodefile.BGPNameServer }) {
		r.withdraw(ctx)
	}
	r.closing.Store(true)
}
