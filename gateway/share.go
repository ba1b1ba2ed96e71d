package gateway

import (
	"meridian/gateway/disposition"
	"meridian/gateway/fairshare"
	"meridian/gateway/record"
	"meridian/routing/outlier"
)

// Shares returns the record of what each service holds.
func (g *Gateway) Shares() *fairshare.Ledger { return g.shares }

// takeShare counts the request for its service, or refuses it if the service holds too much.
func (x *exchange) takeShare() bool {
	var id fairshare.ID
	if x.g.opts.ProfileOf != nil {
		name, _ := x.g.opts.ProfileOf(x.arrival.Host)
		id.Name = string(name)
	}
	s := x.g.shares.Arrive(id, x.start)
	x.service, x.record.Service = s, s
	if !x.takeProbeSlot() && !x.conn.Admit(s, fairshare.Share) {
		x.closeConn = x.closeConn || x.in.ProtoMajor < 2 || x.conn.Unshared()
		if x.overShare = x.conn.Admit(s, x.overflowRoom()); !x.overShare {
			if x.route.Action.MayServe() {
				x.countOverShare()
			}
			return x.refuse(ReasonOverShare)
		}
	}
	x.holdsShare = true
	x.conn.Enter(s)
	if x.grpc == nil { // gRPC calls share their backend connections
		s.AddDescriptors(1)
	}
	return false
}

func (x *exchange) overflowRoom() fairshare.Stretch {
	if x.r.Header["Upgrade"] != nil {
		return fairshare.TunnelOverflow
	}
	return fairshare.RequestOverflow
}

// countOverShare tells steering that the service has failed here, so that DNS moves its clients. The request
// does not count towards the load of the location, because that would move other services too.
func (x *exchange) countOverShare() {
	if x.g.opts.GateOf != nil && !x.probe && !x.arrival.Relayed {
		if gate := x.g.opts.GateOf(x.arrival.Host); gate != nil {
			gate.Meters().Stayed.Count(outlier.Failed, x.arrival.Client.Addr(), x.start)
		}
	}
}

// overflow relays a request that exceeds the share of its service, and reports whether it did.
func (x *exchange) overflow() bool {
	if !x.overShare || x.record.Steering.Session || x.conn.Pinned() || record.HasConnectionAuth(x.r.Header) {
		return false
	}
	if !x.tryRelay(x.route.Then(disposition.Full), record.Failover{}) {
		return false
	}
	x.measured.End(outlier.Ignored, x.start)
	x.countOverShare()
	return true
}

// takeProbeSlot reports whether the request is a health check that is admitted regardless of its service's share,
// so that a busy service stays in DNS.
func (x *exchange) takeProbeSlot() bool {
	const slots = 16
	if x.probe {
		if x.holdsProbeSlot = x.service.Probes.Add(1) <= slots; !x.holdsProbeSlot {
			x.service.Probes.Add(-1)
		}
	}
	return x.holdsProbeSlot
}

func (x *exchange) returnShare() {
	if x.holdsProbeSlot {
		x.service.Probes.Add(-1)
	}
	if !x.holdsShare {
		return
	}
	x.conn.Leave(x.service)
	if x.grpc == nil {
		x.service.AddDescriptors(-1)
	}
}

// takeRelaySlot takes one of Limits.Relays, and reports whether the service may have it. Like returnRelaySlot,
// it does not write to x, so any goroutine may call it.
func (x *exchange) takeRelaySlot() bool {
	s := x.service
	u := fairshare.Usage{
		Resource: fairshare.Relays, Held: s.Relays.Add(1) - 1,
		Used: x.g.relaying.Add(1) - 1, Limit: int64(x.g.opts.Limits.Relays),
	}
	if !s.Admit(u) || u.Used >= u.Limit {
		x.returnRelaySlot()
		return false
	}
	return true
}

func (x *exchange) returnRelaySlot() {
	x.service.Relays.Add(-1)
	x.g.relaying.Add(-1)
}
