package gateway

import (
	"net/http"
	"net/netip"
)

// The beacon's paths. They are reserved on all hosts while the beacon is enabled.
const (
	BeaconScriptPath = "/.meridian/beacon.js" // the script that web pages include
	BeaconPingPath   = "/.meridian/ping"      // the URL that the script fetches from each location
)

// Beacon provides the script that makes browsers connect to every location, so that
// their latency can be measured. Its methods are called concurrently and must not
// block.
type Beacon interface {
	Enabled() bool
	Script(Visitor) []byte
}

// Visitor describes a request for the beacon's script.
type Visitor struct {
	Client netip.Addr
	Direct bool // Client is the socket's peer address, and the request shows no sign of a proxy

	// HasCertificate reports whether this gateway has a certificate for a host name.
	HasCertificate func(host string) bool
}

// ServesBeacon reports whether path belongs to the beacon, in which case the gateway
// responds to it directly.
func (g *Gateway) ServesBeacon(path string) bool {
	return (path == BeaconScriptPath || path == BeaconPingPath) && g.opts.Beacon != nil && g.opts.Beacon.Enabled()
}

// serveBeacon responds to the beacon's paths, even if the location is disabled. The
// connection has already been sampled, so a ping needs no further work.
func (x *exchange) serveBeacon() bool {
	if !x.g.ServesBeacon(x.r.URL.Path) {
		return false
	}
	x.outcome = OutcomeBeacon
	h := x.w.Header()
	h.Set("Cache-Control", "private, no-store") // the script is specific to this client
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	switch {
	case !x.requireGet():
	case x.r.URL.Path == BeaconPingPath:
		x.closeConn = true // a new sample requires the next ping to use a new connection
		x.w.WriteHeader(http.StatusNoContent)
	default:
		x.w.send(http.StatusOK, x.g.opts.Beacon.Script(x.visitor()), "text/javascript; charset=utf-8")
	}
	return true
}

func (x *exchange) visitor() Visitor {
	if x.conn.trusted {
		x.applyProxyHeaders()
	}
	return Visitor{Client: x.arrival.Client.Addr(), Direct: !x.arrival.Relayed && !x.proxied(), HasCertificate: x.g.HasCertificate}
}

// HasCertificate reports whether the gateway has a certificate for a host name.
func (g *Gateway) HasCertificate(host string) bool {
	return g.certs.forHost(*g.certs.loaded.Load(), host) != nil
}
