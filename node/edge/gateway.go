package edge

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/gateway/l4"
	"meridian/gateway/sampling"
	"meridian/node/current"
)

// OpenGateway binds the gateway with the settings of the node file.
func (ed *Edge) OpenGateway(samples sampling.Sink, beacon Beacon) (err error) {
	c := ed.Config.Gateway
	if c == nil {
		return nil
	}
	ed.beacon = beacon
	o := gateway.Options{
		Local: ed.APIs, Deep: ed.APIs.Healthy, Claims: ed.APIs.Claims, Router: ed, Peers: &relayTransports{Edge: ed, transports: map[cluster.NodeID]*http.Transport{}},
		Streams: ed.relayedStreamHandler, Samples: samples, Beacon: beacon,
		Node: ed.Config.Name, Location: string(ed.Config.Location),
		Limits: c.Limits, Trusted: c.TrustedProxies, Redirect: c.Redirect,
		Logger: ed.Component("gateway"), Registerer: ed.Registry, Issued: ed.Issued,
	}
	for _, l := range c.Listen {
		o.Listen = append(o.Listen, gateway.Listener{Address: l.Address, TLS: l.TLS != nil})
		if l.TLS != nil && l.TLS.Certificate != "" {
			o.Certificates = append(o.Certificates, gateway.Certificate{CertFile: l.TLS.Certificate, KeyFile: l.TLS.Key})
		}
	}
	if o.AccessLog, err = ed.openAccessLog(); ed.Forgo("gateway.accessLog", "requests are not written to the access log", err) != nil {
		return err
	}
	o.RetryCertificates, o.Bind = ed.HadPlan, ed.BindLater
	if ed.Relayed != nil {
		o.Relays, o.PeerOf = ed.Relayed, ed.peerOf
	}
	if ed.Gateway, err = gateway.New(o); err != nil {
		return fmt.Errorf("binding the gateway: %w", err)
	}
	ed.OnStop("gateway", ed.Gateway.Shutdown)
	return nil
}

// publicPort returns the port at which clients reach the gateway, and whether it uses
// TLS. A TLS listener is not chosen until it has a certificate.
func (ed *Edge) publicPort() (port int, withTLS bool) {
	_, err := ed.Gateway.GetCertificate(&tls.ClientHelloInfo{})
	at := ed.Config.Gateway.Public(err == nil)
	if a, ok := ed.Gateway.Addrs()[at].(*net.TCPAddr); ok {
		port = a.Port
	}
	return port, ed.Config.Gateway.Listen[at].TLS != nil
}

// DescribeGateway adds the address of this node's gateway to its registration.
func (ed *Edge) DescribeGateway(me *intent.Node) {
	g := ed.Config.Gateway
	if g == nil || ed.current.Load() == nil { // the gateway cannot serve requests without a plan
		return
	}
	for _, a := range g.Advertise {
		me.Gateways = append(me.Gateways, a.String())
	}
	me.GatewayPort, me.GatewayTLS = ed.publicPort()
}

// GatewayAddrs returns the addresses the gateway is bound to.
func (ed *Edge) GatewayAddrs() []net.Addr {
	if ed.Gateway == nil {
		return nil
	}
	return ed.Gateway.Addrs()
}

// CertificateFiles lists the state of the gateway's certificate files.
func (ed *Edge) CertificateFiles() []gateway.CertificateState {
	if ed.Gateway == nil {
		return nil
	}
	return ed.Gateway.Certificates()
}

// FollowLocation tells the gateway whether its location is disabled. The publisher
// calls it after each publish.
func (ed *Edge) FollowLocation(l *current.Live) {
	if ed.Gateway == nil {
		return
	}
	here := ed.Config.Location
	s := gateway.State{Off: l.Off(here) || ed.Unassigned(l.Generation)}
	if s.Off {
		s.Since, s.TTL = ed.OffSince(l, here), l.Index.LargestTTL
	}
	ed.Gateway.Apply(s)
	ed.Proxy.Follow(l4.State{Off: s.Off, Since: s.Since})
}
