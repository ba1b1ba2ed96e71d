package gateway

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"time"

	"meridian/gateway/accesslog"
	"meridian/gateway/clientconn"
	"meridian/gateway/disposition"
	"meridian/gateway/stats"
	"meridian/gateway/wire/grpcwire"
	"meridian/routing"
	"meridian/routing/outlier"
)

// count reports a finished exchange to the statistics, steering, the access log and its connection.
func (x *exchange) count() {
	g, now := x.g, time.Now()
	r := x.summary(now)
	x.endMeasurement(&r, now)
	g.stats.Count(&r)
	if x.grpc != nil {
		g.stats.GRPCCalls[x.grpc.code].Add(1)
	}
	if (x.outcome.IsTraffic() || x.outcome == stats.OutcomeRedirect) && g.opts.ProfileOf != nil {
		x.countForProfile(&r)
	}
	if x.outcome.IsTraffic() {
		g.access.Add(now, r.Status >= http.StatusInternalServerError, func(w *accesslog.Line) { x.logFields(w, r.Took) })
	}
	if x.in.ProtoMajor >= 2 {
		streamed := x.grpc != nil && x.w.sent > 0 // cancelling is the normal way to leave a gRPC stream
		x.conn.EndStream(r.Took, !streamed && x.in.Context().Err() != nil)
	}
}

func (x *exchange) countForProfile(r *stats.Request) {
	name, overridden := x.g.opts.ProfileOf(x.arrival.Host)
	profile := x.g.stats.Profile(name)
	if !x.arrival.Relayed && !x.signed {
		profile.CountResponse(r, x.responseReason(r.Status))
	}
	if !x.outcome.IsTraffic() {
		return
	}
	if unused := x.isRepeat && (r.Status == 0 || r.Status >= http.StatusBadRequest); !x.probe && !unused {
		r.HandledIn, r.MatchedAPI = routing.LocationName(x.handledIn(r.Status)), x.record.API
		r.Limited = x.record.Attempts == 0 && (r.Status == http.StatusTooManyRequests || isQuota(x.reason))
		profile.CountResult(r, x.in.URL.Path, x.arrival.Client.Addr())
	}
	if x.arrival.Relayed {
		return
	}
	profile.Count(r)
	if overridden && x.route.Reason.Late() { // too large to keep for every profile of a disabled location
		profile.ArrivedLate(x.route.OffSince, x.arrival.Client.Addr(), x.start)
	}
}

// responseReason returns the reason for an error response, which a policy or another gateway may have generated.
func (x *exchange) responseReason(status int) string {
	if x.reason == "" && status >= http.StatusInternalServerError {
		return x.w.Header().Get(headerReason)
	}
	return string(x.reason)
}

// isQuota reports whether a reason is that of a quota, whose status is 403.
func isQuota(r Reason) bool { return r == "quota" || r == "token_quota" }

// handledIn returns stats.Request.HandledIn.
func (x *exchange) handledIn(status int) string {
	action := x.route.Action
	switch {
	case x.record.Attempts > 0:
		return cmp.Or(x.record.Region, x.g.opts.Location)
	case status < http.StatusBadRequest, x.failover != nil, x.reason == ReasonNoActive:
		return ""
	case !x.arrival.Relayed && (action == disposition.Refuse || action == disposition.Relay):
		return ""
	}
	return x.g.opts.Location
}

// trackConn is the ConnState hook of the listeners. It counts the failed handshakes of clients that named a host.
func (g *Gateway) trackConn(nc net.Conn, state http.ConnState) {
	clientconn.TrackState(nc, state)
	secure, ok := nc.(*tls.Conn)
	if !ok || state != http.StateClosed || g.opts.ProfileOf == nil {
		return
	}
	if s := secure.ConnectionState(); !s.HandshakeComplete && s.ServerName != "" {
		name, _ := g.opts.ProfileOf(s.ServerName)
		g.stats.Profile(name).HandshakeFailed(routing.LocationName(g.opts.Location))
	}
}

// summary describes an exchange that has ended at the given time.
func (x *exchange) summary(now time.Time) stats.Request {
	r := stats.Request{
		Outcome: x.outcome, Reason: string(x.reason), Status: x.effectiveStatus(), Took: now.Sub(x.start),
		Location: x.g.opts.Location, FromPeer: x.arrival.Relayed, Tunnel: x.w.tunnel,
		Received: x.body.size() + x.tunneled, Sent: x.w.sent,
	}
	switch x.outcome {
	case stats.OutcomeHere, stats.OutcomeRelayedIn:
		r.API = x.record.API
	case stats.OutcomeRelayed:
		r.Location = string(x.route.Location)
	}
	if x.reason == ReasonMaintenance { // the page says nothing about the service
		r.Result = outlier.Ignored
		return r
	}
	if !r.Tunnel {
		r.Aborted = (x.interrupted || x.w.failed) && x.clientGone()
		r.Failed = !r.Aborted && (x.interrupted || r.Status >= http.StatusInternalServerError && x.outcome.IsTraffic())
	}
	r.Result = x.classify(&r)
	return r
}

// classify decides what a finished request says about its service, for steering, trials, alerts and drills.
// A response that is cut short has failed, whatever its status.
func (x *exchange) classify(r *stats.Request) outlier.Result {
	result := outlier.ResultOf(r.Status)
	switch {
	case result == outlier.Ignored, x.reason == ReasonSlowBody, x.reason == ReasonSlowClient, x.reason == ReasonBadBody:
		return outlier.Ignored // the client is to blame
	case x.reason == ReasonLargeBody && r.Failed:
		return outlier.Ignored // the response had begun
	case r.Aborted && x.w.status == 0 && x.body != nil && x.grpc == nil && 2*x.body.stall.Waited(x.now()) > r.Took:
		return outlier.Ignored // the client has abandoned its own slow upload
	case r.Aborted && x.w.status == 0, r.Status == grpcwire.Cancelled.HTTPStatus() && !x.responded:
		return outlier.Cancelled
	case r.Failed:
		return outlier.Failed
	case r.Status == grpcwire.Cancelled.HTTPStatus() && r.Sent > 0: // the normal way to leave a gRPC stream
		return outlier.Succeeded
	}
	return result
}

// ArrivedLate counts a layer 4 connection that arrives at a disabled location or node
// as a late request.
func (g *Gateway) ArrivedLate(r Route, client netip.Addr) {
	g.stats.Late.Arrived(r.OffSince, client, time.Now())
}

// Counts returns a snapshot of the gateway's counters.
func (g *Gateway) Counts() stats.Counts {
	c, conns := g.stats.Counts(), g.conns
	c.InFlight, c.Relays = g.inFlight.Load(), g.relaying.Load()
	c.Connections, c.Rejected, c.Closes = conns.Open.Load(), conns.Rejected.Load(), conns.Recycled.Load()
	c.ChatterClosed, c.ResetsClosed = conns.FloodCloses.Load(), conns.ResetCloses.Load()
	c.ProxyHeaderErrors = conns.ProxyHeaderErrors.Load()
	for _, f := range g.allFrontends() {
		c.ConnectionShare = max(c.ConnectionShare, f.listener.Share())
	}
	if g.access != nil {
		c.LogDropped = g.access.Dropped.Load()
	}
	return c
}

// Stats returns the live counters, which also have the counts of each profile.
func (g *Gateway) Stats() *stats.Recorder { return g.stats }

// InFlight returns the number of open requests.
func (g *Gateway) InFlight() int64 { return g.inFlight.Load() }
