package gateway

import (
	"net/http"
	"net/netip"
)

// Paths of the beacon. They are reserved on all hosts while the beacon is enabled.
const (
	BeaconScriptPath = "/.meridian/beacon.js" // the script that pages include
	BeaconPingPath   = "/.meridian/ping"      // what the script requests from each location
)

// Beacon provides the script that makes browsers connect to every location. Its
// methods are called from many goroutines and must not block.
type Beacon interface {
	Enabled() bool
	Script(Visitor) []byte
}

// Visitor describes a request for the beacon's script.
type Visitor struct {
	Client netip.Addr
	Direct bool // Client is the address on the socket, and the request shows no sign of a proxy

	// HasCertificate reports whether this gateway has a certificate for a host name.
	HasCertificate func(host string) bool
}

// ServesBeacon reports whether the gateway responds to a path itself, because it
// belongs to the beacon.
func (g *Gateway) ServesBeacon(path string) bool {
	return (path == BeaconScriptPath || path == BeaconPingPath) && g.o.Beacon != nil && g.o.Beacon.Enabled()
}

// beacon responds to the paths of the beacon, whatever the state of the location. The
// connection has already been sampled, so a ping needs no further work.
func (x *exchange) beacon() bool {
	if !x.g.ServesBeacon(x.r.URL.Path) {
		return false
	}
	x.outcome = OutcomeBeacon
	h := x.w.Header()
	h.Set("Cache-Control", "private, no-store") // the script is made for one client
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	switch {
	case !x.requireGet():
	case x.r.URL.Path == BeaconPingPath:
		x.last = true // the next ping must open a new connection to give a new sample
		x.w.WriteHeader(http.StatusNoContent)
	default:
		x.w.whole(http.StatusOK, x.g.o.Beacon.Script(x.visitor()), "text/javascript; charset=utf-8")
	}
	return true
}

func (x *exchange) visitor() Visitor {
	if x.conn.trusted {
		x.fronted()
	}
	return Visitor{Client: x.arrival.Client.Addr(), Direct: !x.arrival.Relayed && !x.proxied(), HasCertificate: x.g.HasCertificate}
}

// HasCertificate reports whether the gateway has a certificate for a host name.
func (g *Gateway) HasCertificate(host string) bool {
	return g.certs.of(*g.certs.loaded.Load(), host) != nil
}
