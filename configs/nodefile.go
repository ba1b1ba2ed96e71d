package configs

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"meridian/dnsserver/dnsconfig"
	"meridian/routing"
	"meridian/routing/geo"
)

const defaultAdminListen = "127.0.0.1:8053"

// LoadNode reads and checks the node file at name. Environment variables are
// looked up with env (os.LookupEnv). The error is Problems unless the file
// cannot be read.
func LoadNode(name string, env func(string) (string, bool)) (*Node, error) {
	data, err := ReadDocument(name)
	if err != nil {
		return nil, fmt.Errorf("reading node file: %w", err)
	}
	return ParseNode(name, data, env)
}

// ParseNode parses and validates a node file. name is the file's path, which appears in
// problems and is the base for relative paths. The error is of type Problems.
func ParseNode(name string, data []byte, env func(string) (string, bool)) (*Node, error) {
	return parseNode(name, data, env, 0)
}

// parseNode uses the defaults of the given edition, or those of the file's own if it is 0.
func parseNode(name string, data []byte, env func(string) (string, bool), edition int) (*Node, error) {
	src := &source{name: name, data: data}
	r := newReport(src)
	if r.root = parse(src, r); r.root == nil {
		return nil, r.sorted()
	}
	var doc NodeDocument
	decode(r.root, &doc, r, env)
	c := &nodeCompiler{doc: &doc, r: r, dir: filepath.Dir(name), env: env, defaults: defaultsOf(cmp.Or(edition, doc.Edition))}
	n := c.node()
	if problems := r.sorted(); problems.Fatal() {
		return nil, problems
	}
	if n.Roles.Probe && n.Cluster == nil && len(n.Probe.References) == 0 { // no other node can outvote it
		r.warn(top("probe").key("references"), "is not set, so this node will report every target as unhealthy if it loses its own network connection; "+
			"list 1 to 16 addresses that are always reachable, such as the name servers of the parent zone")
	}
	n.Warnings = r.sorted()
	return n, nil
}

// nodeCompiler turns a node document into a Node.
type nodeCompiler struct {
	doc *NodeDocument
	r   *report
	dir string // directory of the node file
	env func(string) (string, bool)

	defaults *defaults
}

func (c *nodeCompiler) node() *Node {
	d, p := c.doc, top("node")
	warnIfDecomposed(c.r, p.key("location"), d.Node.Location)
	n := &Node{
		Name:       lower(d.Node.Name),
		Display:    d.Node.Location,
		Location:   routing.ParseLocationName(d.Node.Location),
		Zone:       d.Node.Zone,
		Roles:      rolesOf(d.Node.Roles, d.Gateway.configured()),
		DataDir:    c.file(cmp.Or(d.Node.DataDir, "/var/lib/meridian")),
		Log:        NodeLog{Format: cmp.Or(d.Log.Format, "text")},
		PlanSource: cmp.Or(d.PlanSource, "file"),
		Service:    c.file(d.Service),

		ForgetAfter:    time.Duration(d.Node.ForgetAfter),
		SecretsKeyFile: c.file(d.Node.SecretsKeyFile),
	}
	_ = n.Log.Level.UnmarshalText([]byte(d.Log.Level)) // already validated by the decoder; an empty level leaves the default, info
	if !c.r.hasError(p) {
		c.r.check(p.key("name"), checkLabel(n.Name))
		if n.Location == "" {
			c.r.fail(p.key("location"), "%s must contain letters or digits", quote(n.Display))
		}
		c.r.distinct(d.Node.Roles, p.key("roles"))
		c.checkForgetAfter(n.ForgetAfter, p.key("forgetAfter"))
	}
	n.Geo.BuiltIn = cmp.Or(geo.BuiltIn(d.Geo.BuiltIn), geo.Regions)
	for _, name := range d.Geo.Databases {
		n.Geo.Databases = append(n.Geo.Databases, c.file(name))
	}
	n.DNS = c.dns(n.Name)
	n.Probe = c.probe()
	n.Resolver.Servers = c.addresses(d.Resolver.Servers, 53, top("resolver").key("servers"))
	n.History = c.history()
	n.Admin = c.admin()
	n.AllowedAddresses = parseEach(c.r, d.Gateway.Backends.Allow, top("gateway").key("backends").key("allow"), parseNetwork)
	n.Gateway = c.gateway(n.Roles.Gateway, n.AllowedAddresses)
	n.Cluster = c.cluster()
	n.Scaling = c.scaling(n.DataDir)
	n.BGPRoutes = c.bgpRoutes(n)
	c.checkPlanSource(n)
	return n
}

// checkForgetAfter validates node.forgetAfter.
func (c *nodeCompiler) checkForgetAfter(after time.Duration, p *path) {
	switch {
	case after == 0:
	case c.doc.Cluster == nil:
		c.r.fail(p, "requires a cluster section, because a standalone node has no peers that could forget it")
	default:
		c.r.checkDuration(after, 10*time.Minute, 30*24*time.Hour, p)
	}
}

// rolesOf converts role names to Roles. Without names, the node has all roles, except
// that it has the gateway role only if gateway is true.
func rolesOf(names []string, gateway bool) Roles {
	if len(names) == 0 {
		return Roles{DNS: true, Gateway: gateway, Probe: true, Admin: true}
	}
	has := func(name string) bool { return slices.Contains(names, name) }
	return Roles{DNS: has("dns"), Gateway: has("gateway"), Probe: has("probe"), Admin: has("admin")}
}

// checkPlanSource checks that the node has a way to get a plan.
func (c *nodeCompiler) checkPlanSource(n *Node) {
	switch {
	case c.doc.Cluster == nil && n.PlanSource == "api":
		c.r.fail(top("planSource"), "api requires a cluster section; a standalone node always reads its plan from the service document, so use file")
	case n.Service != "" || n.Cluster != nil && (n.PlanSource == "api" || len(n.Cluster.Join) > 0):
	default:
		c.r.fail(top("service"), "is missing: set it to the path of the service document; it is optional only for a cluster node with cluster.join or planSource: api")
	}
}

// file resolves a path that is relative to the node file.
func (c *nodeCompiler) file(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.dir, filepath.FromSlash(name))
}

// timeout returns d, or the default standard if d is 0. It reports an error unless the
// result is between one second and most.
func (c *nodeCompiler) timeout(d Duration, standard, most time.Duration, p *path) time.Duration {
	out := cmp.Or(time.Duration(d), standard)
	c.r.checkDuration(out, time.Second, most, p)
	return out
}

func (c *nodeCompiler) dns(node string) NodeDNS {
	d, p := c.doc.DNS, top("dns")
	out := NodeDNS{
		Listen:           d.Listen,
		Advertise:        distinctAddrs(c.r, d.Advertise, p.key("advertise")),
		NSID:             cmp.Or(d.NSID, node),
		CookieSecretFile: c.file(d.CookieSecretFile),
		TCP: dnsconfig.Limits{
			Connections: cmp.Or(d.TCP.MaxConnections, 1000),
			PerSource:   cmp.Or(d.TCP.MaxConnectionsPerClient, 64),
			Queries:     cmp.Or(d.TCP.MaxQueriesPerConnection, 10_000),
			IdleTimeout: c.timeout(d.TCP.IdleTimeout, 10*time.Second, 5*time.Minute, p.key("tcp").key("idleTimeout")),
		},
		QueryLog:            c.queryLog(),
		SignaturesPerSecond: d.SignaturesPerSecond,
		RateLimit: dnsconfig.RateLimit{
			Off:     !orDefault(d.RateLimit.Enabled, true),
			Answers: cmp.Or(d.RateLimit.ResponsesPerSecond, 1000),
		},
	}
	parseEach(c.r, d.Listen, p.key("listen"), parseListen)
	if len(out.Listen) == 0 {
		out.Listen = []string{"0.0.0.0:53", "[::]:53"}
	}
	return out
}

// addresses parses a list of IP:port values with parseServer.
func (c *nodeCompiler) addresses(texts []string, port uint16, p *path) []netip.AddrPort {
	return parseEach(c.r, texts, p, func(text string) (netip.AddrPort, error) { return parseServer(text, port) })
}

// admin compiles the admin section. A non-loopback address requires authentication, and
// therefore TLS, so that credentials are never sent unencrypted.
func (c *nodeCompiler) admin() NodeAdmin {
	d, p := c.doc.Admin, top("admin")
	out := NodeAdmin{
		Listen: d.Listen, Socket: c.file(d.Socket), MetricsListen: d.MetricsListen,
		ClientCAs: c.file(d.ClientCAs), ClientRoles: d.ClientRoles, AuthRequired: d.Auth == "required",
		SocketNames: cmp.Or(d.SocketCaller, c.defaults.socketCaller) == "name",
		MergedAudit: cmp.Or(d.AuditView, c.defaults.auditView) == "cluster",
	}
	if d.TLS != nil {
		out.TLS = &KeyPair{Certificate: c.file(d.TLS.Certificate), Key: c.file(d.TLS.Key)}
	}
	if d.Listen != "" {
		host, err := parseListen(d.Listen)
		if c.r.check(p.key("listen"), err) && !host.IsLoopback() {
			out.AuthRequired = true
			if out.TLS == nil {
				c.r.fail(p.key("listen"), "%s is not a loopback address, so it requires admin.tls; configure TLS or use an address such as %s", quote(d.Listen), defaultAdminListen)
			}
		}
	} else if d.Socket == "" {
		out.Listen = defaultAdminListen
	}
	if d.MetricsListen != "" {
		parsed(c.r, d.MetricsListen, p.key("metricsListen"), parseListen)
	}
	c.adminClients(&out, p)
	return out
}

// adminClients checks the settings that require TLS.
func (c *nodeCompiler) adminClients(out *NodeAdmin, p *path) {
	switch {
	case out.TLS != nil && out.Listen == "":
		c.r.fail(p.key("tls"), "requires admin.listen, because the Unix socket does not use TLS")
	case out.ClientCAs != "" && out.TLS == nil:
		c.r.fail(p.key("clientCAs"), "%s cannot be used without admin.tls", quote(c.doc.Admin.ClientCAs))
	case out.ClientCAs != "" && len(out.ClientRoles) == 0:
		c.r.fail(p.key("clientCAs"), "%s cannot be used without admin.clientRoles, which maps certificate names to roles, as in {deploy: operator}", quote(c.doc.Admin.ClientCAs))
	case out.ClientCAs == "" && len(out.ClientRoles) > 0:
		c.r.fail(p.key("clientRoles"), "requires admin.clientCAs, the file of the CAs that sign the client certificates")
	}
}

// cluster compiles the cluster section. It returns nil if there is none.
func (c *nodeCompiler) cluster() *NodeCluster {
	d, p, peer := c.doc.Cluster, top("cluster"), top("gateway").key("peer")
	if d == nil {
		if text := c.doc.Gateway.Peer; text != "" && !c.r.hasError(p) {
			c.r.fail(peer, "%s cannot be used without a cluster section, which nodes need to authenticate each other; add cluster or remove peer", quote(text))
		}
		return nil
	}
	out := &NodeCluster{
		Label: cmp.Or(d.Label, "meridian"), Bind: cmp.Or(d.Bind, ":7946"), Streams: cmp.Or(c.doc.Gateway.Peer, ":7947"),
		Advertise: d.Advertise, StreamsAdvertise: d.PeerAdvertise,
		Join: parseEach(c.r, d.Join, p.key("join"), parseJoin), KeyFile: c.file(d.KeyFile), Pinned: d.Trust == "pinned", Existing: d.Existing,
	}
	if d.LoadBalancer != "" {
		out.LoadBalancer = strings.ToLower(parsed(c.r, d.LoadBalancer, p.key("loadBalancer"), parseJoin))
	}
	bind := parsed(c.r, out.Bind, p.key("bind"), parseListen)
	own := parsed(c.r, d.Advertise, p.key("advertise"), parseAdvertised)
	if d.Advertise == "" && !isSpecific(bind) && !c.r.hasError(p.key("advertise")) {
		c.r.fail(p.key("advertise"), "is missing: set it to the IP:port at which other nodes reach this node; it cannot be derived from bind %s", quote(out.Bind))
	}
	parsed(c.r, d.PeerAdvertise, p.key("peerAdvertise"), parseAdvertised)
	if out.StreamsAdvertise == "" {
		out.StreamsAdvertise = c.defaultPeerAdvertise(out.Streams, own, bind, p.key("peerAdvertise"))
	}
	if out.Streams == out.Bind && !strings.HasSuffix(out.Bind, ":0") {
		c.r.fail(peer, "%s is already used by cluster.bind; use a different port", quote(out.Streams))
	}
	return out
}

// parseAdvertised parses an advertised IP:port. It returns the zero AddrPort if text is
// empty.
func parseAdvertised(text string) (netip.AddrPort, error) {
	if text == "" {
		return netip.AddrPort{}, nil
	}
	return parseServer(text, 0)
}

// isSpecific reports whether a listen address is one specific IP address rather than a
// wildcard.
func isSpecific(host netip.Addr) bool { return host.IsValid() && !host.IsUnspecified() }

// defaultPeerAdvertise returns the default for cluster.peerAdvertise. It combines the
// port of streams with the advertised or bound gossip IP. It returns "" if the address
// bound for streams can be advertised as it is.
func (c *nodeCompiler) defaultPeerAdvertise(streams string, own netip.AddrPort, bind netip.Addr, p *path) string {
	host := parsed(c.r, streams, top("gateway").key("peer"), parseListen)
	_, port, _ := net.SplitHostPort(streams)
	open := port == "0" || port == ""
	switch {
	case own.IsValid() && !open:
		return net.JoinHostPort(own.Addr().String(), port)
	case isSpecific(host):
		return ""
	case isSpecific(bind) && !open:
		return net.JoinHostPort(bind.String(), port)
	}
	if !c.r.hasError(top("cluster").key("advertise")) {
		c.r.fail(p, "is missing: set it to the IP:port at which other nodes reach gateway.peer %s", quote(streams))
	}
	return ""
}

// parseJoin validates the host:port gossip address of another node.
func parseJoin(text string) (string, error) {
	if host, port, _ := net.SplitHostPort(text); !validHostPort(host, port, true) {
		return "", fmt.Errorf("%s must be host:port, such as 198.51.100.7:7946 or node.example.com:7946", quote(text))
	}
	return text, nil
}

func (c *nodeCompiler) probe() NodeProbe {
	d, p := &c.doc.Probe, top("probe")
	if d.RequireReference && len(d.References) == 0 {
		c.r.fail(p.key("requireReference"), "needs at least one address in probe.references")
	}
	return NodeProbe{
		References:       c.addresses(d.References, 0, p.key("references")),
		RequireReference: d.RequireReference, LimitFastProbes: orDefault(d.LimitFastProbes, c.defaults.limitFastProbes),
	}
}
