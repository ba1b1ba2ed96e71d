package gateway

import "meridian/gateway/fairshare"

// Shares returns the record of what each service holds.
func (g *Gateway) Shares() *fairshare.Ledger { return g.shares }

// takeShare counts the request for its service, or refuses it if the service holds more than its share.
func (x *exchange) takeShare() bool {
	var id fairshare.ID
	if x.g.opts.ProfileOf != nil {
		name, _ := x.g.opts.ProfileOf(x.arrival.Host)
		id.Name = string(name)
	}
	s := x.g.shares.Arrive(id, x.start)
	x.service, x.record.Service = s, s
	if !x.takeProbeSlot() && !x.conn.Admit(s) {
		x.closeConn = x.closeConn || x.in.ProtoMajor < 2 || x.conn.Unshared()
		return x.refuse(ReasonOverShare)
	}
	x.holdsShare = true
	x.conn.Enter(s)
	if x.grpc == nil { // gRPC calls share their backend connections
		s.AddDescriptors(1)
	}
	return false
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
