package nodefile

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/textproto"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/gatewayconfig"
	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// defaultLateRequestTimeout is the time for which browsers keep an address.
const defaultLateRequestTimeout = yamldoc.Duration(time.Minute)

// configured reports whether the section sets any key other than peer and backends.allow.
func (g *GatewaySection) configured() bool {
	return len(g.Listen) > 0 || g.advertises() || g.Backend != "" || len(g.Identities)+len(g.Loggers) > 0 || g.Backends.Refresh != 0 || g.Backends.RespectTTL || len(g.TrustedProxies) > 0 ||
		g.RedirectToHTTPS || g.AccessLog != nil || g.Direct.Allow != nil || g.Limits != GatewayLimitsSection{} || g.Cache != NodeCacheSection{} ||
		yamldoc.Or(g.LateRequestTimeout, 0) != 0 || g.Tracing != nil
}

// gateway compiles the gateway section. It returns nil if the node does not have the
// gateway role.
func (c *compiler) gateway(role bool, allowed []netip.Prefix) *Gateway {
	d, p := &c.doc.Gateway, yamldoc.Top("gateway")
	loopback := []string{"127.0.0.0/8", "::1/128"} // a private address may be a load balancer that hides its clients
	out := &Gateway{
		Listen: c.listeners(d.Listen, p.Key("listen")),
		Direct: yamldoc.ParseEach(c.r, yamldoc.Or(d.Direct.Allow, loopback), p.Key("direct").Key("allow"), netparse.Network),
		Limits: c.gatewayLimits(&d.Limits, p.Key("limits")),

		CacheSize:       int64(d.Cache.SizeMiB) << 20,
		Redis:           c.redis(d.Cache.Redis, p.Key("cache").Key("redis")),
		BodyMemory:      int64(d.Limits.BodyMemoryMiB) << 20,
		AllowedBackends: allowed,
		Kubeconfig:      c.file(d.Backends.Kubeconfig),
		BackendRefresh:  c.backendRefresh(&d.Backends, p.Key("backends")),
		TrustedProxies:  yamldoc.ParseEach(c.r, d.TrustedProxies, p.Key("trustedProxies"), netparse.Network),
	}
	if log := d.AccessLog; log != nil {
		out.Limits.LogRate = cmp.Or(log.Rate, 1000)
		if out.AccessLog = log.File; log.File != "-" {
			out.AccessLog = c.file(log.File)
		}
	}
	if d.Tracing != nil {
		out.TraceEndpoint = yamldoc.Parsed(c.r, d.Tracing.Endpoint, p.Key("tracing").Key("endpoint"), netparse.BackendURL)
	}
	if late := yamldoc.Or(d.LateRequestTimeout, defaultLateRequestTimeout); late != 0 {
		out.Limits.LateRequests = c.timeout(late, 0, 4*time.Minute, p.Key("lateRequestTimeout"))
	}
	out.Identities, out.Loggers = c.identities(d.Identities, p.Key("identities")), c.loggers(d.Loggers, p.Key("loggers"))
	out.TrustedProxyHeaders = c.proxyHeaders(d, p.Key("trustedProxyHeaders"))
	out.Redirect = c.redirect(d, out.TrustedProxyHeaders, p)
	c.advertise(out, role, p)
	if d.Backend != "" {
		out.Backend = yamldoc.Parsed(c.r, d.Backend, p.Key("backend"), netparse.BackendURL)
	}
	switch {
	case role && len(d.Listen) == 0:
		c.r.Fail(p.Key("listen"), "is missing: the gateway role needs 1 to 16 listen addresses, such as [{address: \":80\"}]")
	case !role && d.configured():
		c.r.Warn(p, "is ignored, except for peer and backends.allow, because node.roles does not include gateway")
	}
	if !role {
		return nil
	}
	return out
}

// proxyHeaders compiles gateway.trustedProxyHeaders.
func (c *compiler) proxyHeaders(d *GatewaySection, p *yamldoc.Path) []string {
	if len(d.TrustedProxies) == 0 {
		if len(yamldoc.Or(d.TrustedProxyHeaders, nil)) > 0 {
			c.r.Fail(p, "requires gateway.trustedProxies; list the addresses of the proxy there")
		}
		return nil
	}
	// Without the scheme, redirects to HTTPS would loop behind a proxy that terminates TLS.
	names := yamldoc.Or(d.TrustedProxyHeaders, []string{"X-Forwarded-Proto"})
	return yamldoc.ParseEach(c.r, names, p, func(name string) (string, error) {
		const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-"
		if name == "" || len(name) > 64 || strings.Trim(strings.ToLower(name), allowed) != "" {
			return "", fmt.Errorf("%s must be a header name of up to 64 letters, digits and hyphens", yamldoc.Quote(name))
		}
		return textproto.CanonicalMIMEHeaderKey(name), nil
	})
}

// redirect converts the settings of the redirect from HTTP to HTTPS.
func (c *compiler) redirect(d *GatewaySection, proxyHeaders []string, p *yamldoc.Path) gatewayconfig.Redirect {
	hasTLS := slices.ContainsFunc(d.Listen, func(l ListenerSection) bool { return l.TLS })
	learnsScheme := slices.Contains(proxyHeaders, "X-Forwarded-Proto") || slices.Contains(proxyHeaders, "Forwarded")
	switch {
	case !d.RedirectToHTTPS && d.RedirectPort != 0:
		c.r.Fail(p.Key("redirectPort"), "can only be used together with redirectToHttps: true")
	case d.RedirectToHTTPS && !hasTLS && !learnsScheme:
		c.r.Fail(p.Key("redirectToHttps"), "would redirect every request, because this gateway never receives HTTPS; "+
			"add a listener with tls: true, or list the load balancer that terminates TLS under trustedProxies "+
			"and X-Forwarded-Proto under trustedProxyHeaders")
	}
	return gatewayconfig.Redirect{Enabled: d.RedirectToHTTPS, Port: d.RedirectPort}
}

// listeners compiles gateway.listen.
func (c *compiler) listeners(docs []ListenerSection, p *yamldoc.Path) []GatewayListener {
	var out []GatewayListener
	taken := map[string]int{}
	for i := range docs {
		d, at := &docs[i], p.Item(i)
		if !c.r.HasError(at.Key("address")) {
			yamldoc.Parsed(c.r, d.Address, at.Key("address"), netparse.Listen)
		}
		if !strings.HasSuffix(d.Address, ":0") {
			c.r.Unique(taken, d.Address, i, at.Key("address"), "%s is already listed as listen[%d]", yamldoc.Quote(d.Address))
		}
		if d.AcceptProxyProtocol && len(c.doc.Gateway.TrustedProxies) == 0 {
			c.r.Fail(at.Key("acceptProxyProtocol"), "requires gateway.trustedProxies; list the addresses of the load balancer there")
		}
		c.checkPreferHTTP1(d, docs[:i], at)
		out = append(out, GatewayListener{
			Address: d.Address, AcceptProxy: d.AcceptProxyProtocol, TLS: c.keyPair(d, at), PreferHTTP1: d.PreferHTTP1,
		})
	}
	return out
}

func (c *compiler) checkPreferHTTP1(d *ListenerSection, earlier []ListenerSection, p *yamldoc.Path) {
	port := d.Address[max(0, strings.LastIndexByte(d.Address, ':')):]
	other := slices.IndexFunc(earlier, func(o ListenerSection) bool {
		return o.TLS && d.TLS && o.PreferHTTP1 != d.PreferHTTP1 && port != ":0" && strings.HasSuffix(o.Address, port)
	})
	switch {
	case d.PreferHTTP1 && !d.TLS:
		c.r.Fail(p.Key("preferHttp1"), "requires tls: true, because the protocol is negotiated in the TLS handshake")
	case other >= 0:
		c.r.Fail(p, "preferHttp1 must be the same as in listen[%d], because one HTTPS record describes both", other)
	}
}

// keyPair returns the certificate files of a listener, or nil if it does not use TLS.
func (c *compiler) keyPair(d *ListenerSection, p *yamldoc.Path) *KeyPair {
	switch {
	case d.TLS && (d.Certificate == "") != (d.Key == ""):
		c.r.Fail(p.Key("tls"), "certificate and key must be set together; omit both to use the service's ACME certificates")
	case d.TLS && d.Certificate == "" && c.doc.Node.SecretsKeyFile == "":
		c.r.Fail(p.Key("tls"), "needs a certificate; set certificate and key, or set node.secretsKeyFile so that the node can decrypt the service's ACME certificates")
	case !d.TLS && (d.Certificate != "" || d.Key != ""):
		c.r.Fail(p, "certificate and key require tls: true")
	}
	if !d.TLS {
		return nil
	}
	return &KeyPair{Certificate: c.file(d.Certificate), Key: c.file(d.Key)}
}

func (c *compiler) gatewayLimits(d *GatewayLimitsSection, p *yamldoc.Path) gatewayconfig.Limits {
	idle := 2 * time.Minute
	if len(c.doc.Gateway.TrustedProxies) > 0 {
		// A proxy must be the one to close an idle connection, or it may send a request just as the gateway
		// closes it. Google's load balancers keep theirs for 10 minutes, which cannot be changed.
		idle = 11 * time.Minute
	}
	return gatewayconfig.Limits{
		Connections: d.MaxConnections, // 0 selects a default that depends on the machine
		HeaderBytes: cmp.Or(d.MaxHeaderBytes, 64<<10),
		Header:      c.timeout(d.HeaderTimeout, 10*time.Second, 5*time.Minute, p.Key("headerTimeout")),
		Idle:        c.timeout(d.IdleTimeout, idle, time.Hour, p.Key("idleTimeout")),
		Stall:       c.timeout(d.StallTimeout, time.Minute, 10*time.Minute, p.Key("stallTimeout")),
		Relays:      cmp.Or(d.MaxRelays, 4096),
	}
}

// backendRefresh returns how often backend names are resolved, or 0 to follow their
// TTL.
func (c *compiler) backendRefresh(d *BackendsSection, p *yamldoc.Path) time.Duration {
	switch {
	case d.RespectTTL && d.Refresh != 0:
		c.r.Fail(p.Key("refresh"), "%v cannot be combined with respectTtl; remove one of them", time.Duration(d.Refresh))
	case d.RespectTTL:
		return 0
	}
	return c.timeout(d.Refresh, 2*time.Minute, 24*time.Hour, p.Key("refresh"))
}

// advertises reports whether the section sets any key about the advertised address.
func (g *GatewaySection) advertises() bool {
	return len(g.Advertise) > 0 || g.AdvertiseService != "" || g.AdvertisePort != 0 || g.LoadBalanced
}

// advertise compiles the keys that say where clients reach the gateway.
func (c *compiler) advertise(out *Gateway, role bool, p *yamldoc.Path) {
	d := &c.doc.Gateway
	switch host := soleHost(d.Advertise); {
	case d.AdvertiseService != "" && len(d.Advertise) > 0:
		c.r.Fail(p.Key("advertiseService"), "cannot be combined with advertise; remove one of them")
	case d.AdvertiseService != "":
		out.ServiceNamespace, out.ServiceName = c.serviceReference(d.AdvertiseService, p.Key("advertiseService"))
	case host != "":
		out.AdvertiseHost = host
	case d.LoadBalanced && len(d.Advertise) == 0:
		c.r.Fail(p.Key("loadBalanced"), "requires the address of the load balancer; set advertise or advertiseService")
	default:
		out.Advertise = c.advertised(d, out.Listen, role, p)
	}
	out.AdvertisePort = d.AdvertisePort
	out.LoadBalanced = d.LoadBalanced || out.AdvertiseHost != "" || out.ServiceName != ""
}

// soleHost returns the only entry if it is a host name of at least two labels, or "".
func soleHost(entries []string) dnswire.Name {
	if len(entries) == 1 {
		t, err := netparse.Target(entries[0])
		if err == nil && t.Kind == routing.TargetName && strings.Count(t.Name, ".") > 1 {
			return dnswire.Name(t.Name)
		}
	}
	return ""
}

// serviceReference parses NAME or NAMESPACE/NAME.
func (c *compiler) serviceReference(text string, p *yamldoc.Path) (namespace, name string) {
	namespace, name, qualified := strings.Cut(text, "/")
	if !qualified {
		namespace, name = "", text
	}
	if netparse.CheckLabel(name) != nil || qualified && netparse.CheckLabel(namespace) != nil {
		c.r.Fail(p, "%s must be NAME or NAMESPACE/NAME, each with 1 to 63 lowercase letters, digits and hyphens",
			yamldoc.Quote(text))
	}
	return namespace, name
}

// advertised returns the addresses that DNS returns for the gateway.
func (c *compiler) advertised(d *GatewaySection, listeners []GatewayListener, role bool, p *yamldoc.Path) []netip.Addr {
	if len(d.Advertise) > 0 {
		return netparse.DistinctAddrs(c.r, d.Advertise, p.Key("advertise"))
	}
	var out []netip.Addr
	for _, l := range listeners {
		host, err := netparse.Listen(l.Address)
		switch {
		case err == nil && isSpecific(host):
			out = netparse.AppendOnce(out, host.WithZone("").Unmap())
		case err == nil && role:
			c.r.Fail(p.Key("advertise"), "is missing: list the IP addresses that DNS should return for this gateway; they cannot be derived from listen address %s", yamldoc.Quote(l.Address))
		}
	}
	if len(out) > 8 {
		c.r.Fail(p.Key("advertise"), "gateway.listen has %d different IP addresses, but at most 8 can be advertised; list the ones to advertise here", len(out))
	}
	return out
}

// redis validates gateway.cache.redis, and returns it with defaults and resolved paths.
func (c *compiler) redis(d *RedisSection, p *yamldoc.Path) *RedisSection {
	if d == nil {
		return nil
	}
	out := *d
	out.KeyPrefix, out.Timeout = cmp.Or(d.KeyPrefix, "meridian"), cmp.Or(d.Timeout, yamldoc.Duration(250*time.Millisecond))
	host, port, _ := net.SplitHostPort(d.Address) // both are empty after an error
	if n, err := strconv.ParseUint(port, 10, 16); (err != nil || n == 0 || host == "" || strings.ContainsAny(host, "/@ ")) && !c.r.HasError(p.Key("address")) {
		// The value is not quoted, because a URL or connection string may contain the password.
		c.r.Fail(p.Key("address"), "must be host:port, such as redis.internal:6379")
	}
	if !regexp.MustCompile(`^[\w.-]+$`).MatchString(out.KeyPrefix) {
		c.r.Fail(p.Key("keyPrefix"), "%s may contain only letters, digits, dots, hyphens and underscores",
			yamldoc.Quote(d.KeyPrefix))
	}
	if t := time.Duration(out.Timeout); t < 10*time.Millisecond || t > 3*time.Second {
		c.r.Fail(p.Key("timeout"), "%v must be between 10ms and 3s", t)
	}
	c.redisCredentials(&out, p)
	return &out
}

func (c *compiler) redisCredentials(d *RedisSection, p *yamldoc.Path) {
	switch {
	case d.PasswordFile != "" && d.PasswordSecret != "":
		c.r.Fail(p.Key("passwordSecret"), "cannot be combined with passwordFile; remove one of them")
	case d.PasswordFile != "":
		d.PasswordFile = c.file(d.PasswordFile)
	case d.PasswordSecret != "" && c.doc.Node.SecretsKeyFile == "":
		c.r.Fail(p.Key("passwordSecret"), "requires node.secretsKeyFile, so that the node can decrypt the secret")
	case d.PasswordSecret == "" && d.Username != "":
		c.r.Fail(p.Key("username"), "requires passwordFile or passwordSecret")
	}
	if d.CAFile != "" {
		if d.CAFile = c.file(d.CAFile); !d.TLS {
			c.r.Fail(p.Key("caFile"), "requires tls: true")
		}
	}
}
