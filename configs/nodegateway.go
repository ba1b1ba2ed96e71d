package configs

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/gateway/gatewayconfig"
)

// configured reports whether the section sets any key other than peer and backends.allow.
func (g *GatewaySection) configured() bool {
	return len(g.Listen) > 0 || g.advertises() || g.Backend != "" || len(g.Identities)+len(g.Loggers) > 0 || g.Backends.Refresh != 0 || g.Backends.RespectTTL || len(g.TrustedProxies) > 0 ||
		g.RedirectToHTTPS || g.AccessLog != nil || g.Direct.Allow != nil || g.Limits != GatewayLimitsSection{} || g.Cache != NodeCacheSection{} ||
		orDefault(g.LateRequestTimeout, 0) != 0
}

// gateway compiles the gateway section. It returns nil if the node does not have the
// gateway role.
func (c *nodeCompiler) gateway(role bool, allowed []netip.Prefix) *NodeGateway {
	d, p := &c.doc.Gateway, top("gateway")
	private := []string{"127.0.0.0/8", "::1/128", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"} // RFC 1918, RFC 4193
	out := &NodeGateway{
		Listen: c.listeners(d.Listen, p.key("listen")),
		Direct: parseEach(c.r, orDefault(d.Direct.Allow, private), p.key("direct").key("allow"), parseNetwork),
		Limits: c.gatewayLimits(&d.Limits, p.key("limits")),

		CacheSize:       int64(d.Cache.SizeMiB) << 20,
		Redis:           c.redis(d.Cache.Redis, p.key("cache").key("redis")),
		BodyMemory:      int64(d.Limits.BodyMemoryMiB) << 20,
		AllowedBackends: allowed,
		Kubeconfig:      c.file(d.Backends.Kubeconfig),
		BackendRefresh:  c.backendRefresh(&d.Backends, p.key("backends")),
		TrustedProxies:  parseEach(c.r, d.TrustedProxies, p.key("trustedProxies"), parseNetwork),
	}
	if log := d.AccessLog; log != nil {
		out.Limits.LogRate = cmp.Or(log.Rate, 1000)
		if out.AccessLog = log.File; log.File != "-" {
			out.AccessLog = c.file(log.File)
		}
	}
	if late := orDefault(d.LateRequestTimeout, Duration(c.defaults.lateRequestTimeout)); late != 0 {
		out.Limits.LateRequests = c.timeout(late, 0, 4*time.Minute, p.key("lateRequestTimeout"))
	}
	out.Identities, out.Loggers = c.identities(d.Identities, p.key("identities")), c.loggers(d.Loggers, p.key("loggers"))
	out.Redirect = c.redirect(d, p)
	c.advertise(out, role, p)
	if d.Backend != "" {
		out.Backend = parsed(c.r, d.Backend, p.key("backend"), parseBackend)
	}
	switch {
	case role && len(d.Listen) == 0:
		c.r.fail(p.key("listen"), "is missing: the gateway role needs 1 to 16 listen addresses, such as [{address: \":80\"}]")
	case !role && d.configured():
		c.r.warn(p, "is ignored, except for peer and backends.allow, because node.roles does not include gateway")
	}
	if !role {
		return nil
	}
	return out
}

// redirect converts the settings of the redirect from HTTP to HTTPS.
func (c *nodeCompiler) redirect(d *GatewaySection, p *path) gatewayconfig.Redirect {
	hasTLS := slices.ContainsFunc(d.Listen, func(l ListenerSection) bool { return l.TLS })
	switch {
	case !d.RedirectToHTTPS && d.RedirectPort != 0:
		c.r.fail(p.key("redirectPort"), "can only be used together with redirectToHttps: true")
	case d.RedirectToHTTPS && !hasTLS && len(d.TrustedProxies) == 0:
		c.r.fail(p.key("redirectToHttps"), "would redirect every request, because this gateway never receives HTTPS; "+
			"add a listener with tls: true, or list the load balancer that terminates TLS under trustedProxies")
	}
	return gatewayconfig.Redirect{Enabled: d.RedirectToHTTPS, Port: d.RedirectPort}
}

// listeners compiles gateway.listen.
func (c *nodeCompiler) listeners(docs []ListenerSection, p *path) []GatewayListener {
	var out []GatewayListener
	taken := map[string]int{}
	for i := range docs {
		d, at := &docs[i], p.item(i)
		if !c.r.hasError(at.key("address")) {
			parsed(c.r, d.Address, at.key("address"), parseListen)
		}
		if !strings.HasSuffix(d.Address, ":0") {
			c.r.unique(taken, d.Address, i, at.key("address"), "%s is already listed as listen[%d]", quote(d.Address))
		}
		if d.AcceptProxyProtocol && len(c.doc.Gateway.TrustedProxies) == 0 {
			c.r.fail(at.key("acceptProxyProtocol"), "requires gateway.trustedProxies; list the addresses of the load balancer there")
		}
		c.checkPreferHTTP1(d, docs[:i], at)
		out = append(out, GatewayListener{
			Address: d.Address, AcceptProxy: d.AcceptProxyProtocol, TLS: c.keyPair(d, at), PreferHTTP1: d.PreferHTTP1,
		})
	}
	return out
}

func (c *nodeCompiler) checkPreferHTTP1(d *ListenerSection, earlier []ListenerSection, p *path) {
	port := d.Address[max(0, strings.LastIndexByte(d.Address, ':')):]
	other := slices.IndexFunc(earlier, func(o ListenerSection) bool {
		return o.TLS && d.TLS && o.PreferHTTP1 != d.PreferHTTP1 && port != ":0" && strings.HasSuffix(o.Address, port)
	})
	switch {
	case d.PreferHTTP1 && !d.TLS:
		c.r.fail(p.key("preferHttp1"), "requires tls: true, because the protocol is negotiated in the TLS handshake")
	case other >= 0:
		c.r.fail(p, "preferHttp1 must be the same as in listen[%d], because one HTTPS record describes both", other)
	}
}

// keyPair returns the certificate files of a listener, or nil if it does not use TLS.
func (c *nodeCompiler) keyPair(d *ListenerSection, p *path) *KeyPair {
	switch {
	case d.TLS && (d.Certificate == "") != (d.Key == ""):
		c.r.fail(p.key("tls"), "certificate and key must be set together; omit both to use the service's ACME certificates")
	case d.TLS && d.Certificate == "" && c.doc.Node.SecretsKeyFile == "":
		c.r.fail(p.key("tls"), "needs a certificate; set certificate and key, or set node.secretsKeyFile so that the node can decrypt the service's ACME certificates")
	case !d.TLS && (d.Certificate != "" || d.Key != ""):
		c.r.fail(p, "certificate and key require tls: true")
	}
	if !d.TLS {
		return nil
	}
	if d.Certificate == "" {
		return &KeyPair{}
	}
	return &KeyPair{Certificate: c.file(d.Certificate), Key: c.file(d.Key)}
}

func (c *nodeCompiler) gatewayLimits(d *GatewayLimitsSection, p *path) gatewayconfig.Limits {
	return gatewayconfig.Limits{
		Connections: cmp.Or(d.MaxConnections, 10_000),
		HeaderBytes: cmp.Or(d.MaxHeaderBytes, 64<<10),
		Header:      c.timeout(d.HeaderTimeout, 10*time.Second, 5*time.Minute, p.key("headerTimeout")),
		Idle:        c.timeout(d.IdleTimeout, 2*time.Minute, time.Hour, p.key("idleTimeout")),
		Stall:       c.timeout(d.StallTimeout, time.Minute, 10*time.Minute, p.key("stallTimeout")),
		Relays:      cmp.Or(d.MaxRelays, 4096),
	}
}

// backendRefresh returns how often backend names are resolved, or 0 to follow their
// TTL.
func (c *nodeCompiler) backendRefresh(d *BackendsSection, p *path) time.Duration {
	switch {
	case d.RespectTTL && d.Refresh != 0:
		c.r.fail(p.key("refresh"), "%v cannot be combined with respectTtl; remove one of them", time.Duration(d.Refresh))
	case d.RespectTTL:
		return 0
	}
	return c.timeout(d.Refresh, 2*time.Minute, 24*time.Hour, p.key("refresh"))
}
