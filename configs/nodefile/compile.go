package nodefile

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/dnsserver/dnsconfig"
	"meridian/routing"
)

const defaultAdminListen = "127.0.0.1:8053"

// maxSocketPath is the limit of admin.socket in bytes.
const maxSocketPath = 100

// Load reads and checks the node file at name. Environment variables are
// looked up with env (os.LookupEnv). The error is Problems unless the file
// cannot be read.
func Load(name string, env func(string) (string, bool)) (*Node, error) {
	data, err := yamldoc.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("reading node file: %w", err)
	}
	return Parse(name, data, env)
}

// Parse parses and validates a node file. name is the file's path, which appears in
// problems and is the base for relative paths. The error is of type Problems.
func Parse(name string, data []byte, env func(string) (string, bool)) (*Node, error) {
	r := yamldoc.Parse(name, data)
	if r.Root == nil {
		return nil, r.Sorted()
	}
	var doc NodeDocument
	yamldoc.Decode(r.Root, &doc, r, env)
	configs.CheckEdition(r, doc.Edition)
	c := &compiler{doc: &doc, r: r, dir: filepath.Dir(name), env: env}
	n := c.node()
	if problems := r.Sorted(); problems.Fatal() {
		return nil, problems
	}
	if n.Roles.Probe && n.Cluster == nil && len(n.Probe.References) == 0 { // no other node can outvote it
		r.Warn(yamldoc.Top("probe").Key("references"), "is not set, so this node will report every target as unhealthy if it loses its own network connection; "+
			"list 1 to 16 addresses that are always reachable, such as the name servers of the parent zone")
	}
	n.Warnings = r.Sorted()
	return n, nil
}

// compiler turns a node document into a Node.
type compiler struct {
	doc *NodeDocument
	r   *yamldoc.Report
	dir string // directory of the node file
	env func(string) (string, bool)
}

func (c *compiler) node() *Node {
	d, p := c.doc, yamldoc.Top("node")
	configs.WarnIfDecomposed(c.r, p.Key("location"), d.Node.Location)
	n := &Node{
		Name:       strings.ToLower(d.Node.Name),
		Display:    d.Node.Location,
		Location:   routing.ParseLocationName(d.Node.Location),
		Zone:       d.Node.Zone,
		Roles:      rolesOf(d.Node.Roles, d.Gateway.configured()),
		DataDir:    c.file(cmp.Or(d.Node.DataDir, "/var/lib/meridian")),
		Log:        Log{Format: cmp.Or(d.Log.Format, "text")},
		PlanSource: cmp.Or(d.PlanSource, "file"),
		Service:    c.file(d.Service),

		ForgetAfter:    time.Duration(d.Node.ForgetAfter),
		SecretsKeyFile: c.file(d.Node.SecretsKeyFile),
	}
	_ = n.Log.Level.UnmarshalText([]byte(d.Log.Level)) // already validated by the decoder; an empty level leaves the default, info
	if !c.r.HasError(p) {
		c.r.Check(p.Key("name"), netparse.CheckLabel(n.Name))
		if n.Location == "" {
			c.r.Fail(p.Key("location"), "%s must contain letters or digits", yamldoc.Quote(n.Display))
		}
		c.r.Distinct(d.Node.Roles, p.Key("roles"))
		c.checkForgetAfter(n.ForgetAfter, p.Key("forgetAfter"))
	}
	for _, name := range d.Geo.Databases {
		n.Geo.Databases = append(n.Geo.Databases, c.file(name))
	}
	n.DNS = c.dns(n.Name)
	n.Probe = c.probe()
	n.Resolver.Servers = c.addresses(d.Resolver.Servers, 53, yamldoc.Top("resolver").Key("servers"))
	n.History = c.history()
	n.Admin = c.admin(n.DataDir)
	n.AllowedAddresses = yamldoc.ParseEach(c.r, d.Gateway.Backends.Allow, yamldoc.Top("gateway").Key("backends").Key("allow"), netparse.Network)
	n.Gateway = c.gateway(n.Roles.Gateway, n.AllowedAddresses)
	n.Cluster = c.cluster()
	n.Scaling = c.scaling(n.DataDir)
	n.BGPRoutes = c.bgpRoutes(n)
	c.checkPlanSource(n)
	return n
}

// checkForgetAfter validates node.forgetAfter.
func (c *compiler) checkForgetAfter(after time.Duration, p *yamldoc.Path) {
	switch {
	case after == 0:
	case c.doc.Cluster == nil:
		c.r.Fail(p, "requires a cluster section, because a standalone node has no peers that could forget it")
	default:
		c.r.CheckDuration(after, 10*time.Minute, 30*24*time.Hour, p)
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
func (c *compiler) checkPlanSource(n *Node) {
	switch {
	case c.doc.Cluster == nil && n.PlanSource == "api":
		c.r.Fail(yamldoc.Top("planSource"), "api requires a cluster section; a standalone node always reads its plan from the service document, so use file")
	case n.Service != "" || n.Cluster != nil && (n.PlanSource == "api" || len(n.Cluster.Join) > 0):
	default:
		c.r.Fail(yamldoc.Top("service"), "is missing: set it to the path of the service document; it is optional only for a cluster node with cluster.join or planSource: api")
	}
}

// file resolves a path that is relative to the node file.
func (c *compiler) file(name string) string {
	if name == "" || filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.dir, filepath.FromSlash(name))
}

// timeout returns d, or the default standard if d is 0. It reports an error unless the
// result is between one second and most.
func (c *compiler) timeout(d yamldoc.Duration, standard, most time.Duration, p *yamldoc.Path) time.Duration {
	out := cmp.Or(time.Duration(d), standard)
	c.r.CheckDuration(out, time.Second, most, p)
	return out
}

func (c *compiler) dns(node string) DNS {
	d, p := c.doc.DNS, yamldoc.Top("dns")
	out := DNS{
		Listen:           d.Listen,
		Advertise:        netparse.DistinctAddrs(c.r, d.Advertise, p.Key("advertise")),
		NSID:             cmp.Or(d.NSID, node),
		CookieSecretFile: c.file(d.CookieSecretFile),
		TCP: dnsconfig.Limits{
			Connections: cmp.Or(d.TCP.MaxConnections, 1000),
			PerSource:   cmp.Or(d.TCP.MaxConnectionsPerClient, 64),
			Queries:     cmp.Or(d.TCP.MaxQueriesPerConnection, 10_000),
			IdleTimeout: c.timeout(d.TCP.IdleTimeout, 10*time.Second, 5*time.Minute, p.Key("tcp").Key("idleTimeout")),
		},
		QueryLog:            c.queryLog(),
		SignaturesPerSecond: d.SignaturesPerSecond,
		RateLimit: dnsconfig.RateLimit{
			Off:     !yamldoc.Or(d.RateLimit.Enabled, true),
			Answers: cmp.Or(d.RateLimit.ResponsesPerSecond, 1000),
		},
	}
	yamldoc.ParseEach(c.r, d.Listen, p.Key("listen"), netparse.Listen)
	if len(out.Listen) == 0 {
		out.Listen = []string{"0.0.0.0:53", "[::]:53"}
	}
	return out
}

// addresses parses a list of IP:port values with Server.
func (c *compiler) addresses(texts []string, port uint16, p *yamldoc.Path) []netip.AddrPort {
	server := func(text string) (netip.AddrPort, error) { return netparse.Server(text, port) }
	return yamldoc.ParseEach(c.r, texts, p, server)
}

// admin compiles the admin section. A non-loopback address requires authentication, and
// therefore TLS, so that credentials are never sent unencrypted.
func (c *compiler) admin(dataDir string) Admin {
	d, p := c.doc.Admin, yamldoc.Top("admin")
	out := Admin{
		Listen: d.Listen, Socket: c.file(d.Socket), MetricsListen: d.MetricsListen,
		ClientCAs: c.file(d.ClientCAs), ClientRoles: d.ClientRoles, AuthRequired: d.Auth != "auto",
	}
	if d.TLS != nil {
		out.TLS = &KeyPair{Certificate: c.file(d.TLS.Certificate), Key: c.file(d.TLS.Key)}
	}
	if d.Listen != "" {
		host, err := netparse.Listen(d.Listen)
		if c.r.Check(p.Key("listen"), err) && !host.IsLoopback() {
			out.AuthRequired = true
			if out.TLS == nil {
				c.r.Fail(p.Key("listen"), "%s is not a loopback address, so it requires admin.tls; configure TLS or use an address such as %s", yamldoc.Quote(d.Listen), defaultAdminListen)
			}
		}
	} else if d.Socket == "" {
		out.Listen = defaultAdminListen
	}
	if path := filepath.Join(dataDir, "admin.sock"); out.AuthRequired && len(path) <= maxSocketPath {
		out.Socket = cmp.Or(out.Socket, path) // the first token is created there
	}
	if d.MetricsListen != "" {
		yamldoc.Parsed(c.r, d.MetricsListen, p.Key("metricsListen"), netparse.Listen)
	}
	c.adminClients(&out, p)
	return out
}

// adminClients checks the settings that require TLS.
func (c *compiler) adminClients(out *Admin, p *yamldoc.Path) {
	switch {
	case out.TLS != nil && out.Listen == "":
		c.r.Fail(p.Key("tls"), "requires admin.listen, because the Unix socket does not use TLS")
	case out.ClientCAs != "" && out.TLS == nil:
		c.r.Fail(p.Key("clientCAs"), "%s cannot be used without admin.tls", yamldoc.Quote(c.doc.Admin.ClientCAs))
	case out.ClientCAs != "" && len(out.ClientRoles) == 0:
		c.r.Fail(p.Key("clientCAs"), "%s cannot be used without admin.clientRoles, which maps certificate names to roles, as in {deploy: operator}", yamldoc.Quote(c.doc.Admin.ClientCAs))
	case out.ClientCAs == "" && len(out.ClientRoles) > 0:
		c.r.Fail(p.Key("clientRoles"), "requires admin.clientCAs, the file of the CAs that sign the client certificates")
	}
}

// cluster compiles the cluster section. It returns nil if there is none.
func (c *compiler) cluster() *Cluster {
	d, p, peer := c.doc.Cluster, yamldoc.Top("cluster"), yamldoc.Top("gateway").Key("peer")
	if d == nil {
		if text := c.doc.Gateway.Peer; text != "" && !c.r.HasError(p) {
			c.r.Fail(peer, "%s cannot be used without a cluster section, which nodes need to authenticate each other; add cluster or remove peer", yamldoc.Quote(text))
		}
		return nil
	}
	out := &Cluster{
		Label: cmp.Or(d.Label, "meridian"), Bind: cmp.Or(d.Bind, ":7946"), Streams: cmp.Or(c.doc.Gateway.Peer, ":7947"),
		Advertise: d.Advertise, StreamsAdvertise: d.PeerAdvertise,
		Join: yamldoc.ParseEach(c.r, d.Join, p.Key("join"), parseJoin), KeyFile: c.file(d.KeyFile), Pinned: d.Trust == "pinned", Existing: d.Existing,
	}
	if d.LoadBalancer != "" {
		out.LoadBalancer = strings.ToLower(yamldoc.Parsed(c.r, d.LoadBalancer, p.Key("loadBalancer"), parseJoin))
	}
	bind := yamldoc.Parsed(c.r, out.Bind, p.Key("bind"), netparse.Listen)
	own := yamldoc.Parsed(c.r, d.Advertise, p.Key("advertise"), parseAdvertised)
	if d.Advertise == "" && !isSpecific(bind) && !c.r.HasError(p.Key("advertise")) {
		c.r.Fail(p.Key("advertise"), "is missing: set it to the IP:port at which other nodes reach this node; it cannot be derived from bind %s", yamldoc.Quote(out.Bind))
	}
	yamldoc.Parsed(c.r, d.PeerAdvertise, p.Key("peerAdvertise"), parseAdvertised)
	if out.StreamsAdvertise == "" {
		out.StreamsAdvertise = c.defaultPeerAdvertise(out.Streams, own, bind, p.Key("peerAdvertise"))
	}
	if out.Streams == out.Bind && !strings.HasSuffix(out.Bind, ":0") {
		c.r.Fail(peer, "%s is already used by cluster.bind; use a different port", yamldoc.Quote(out.Streams))
	}
	return out
}

// parseAdvertised parses an advertised IP:port. It returns the zero AddrPort if text is
// empty.
func parseAdvertised(text string) (netip.AddrPort, error) {
	if text == "" {
		return netip.AddrPort{}, nil
	}
	return netparse.Server(text, 0)
}

// isSpecific reports whether a listen address is one specific IP address rather than a
// wildcard.
func isSpecific(host netip.Addr) bool { return host.IsValid() && !host.IsUnspecified() }

// defaultPeerAdvertise returns the default for cluster.peerAdvertise. It combines the
// port of streams with the advertised or bound gossip IP. It returns "" if the address
// bound for streams can be advertised as it is.
func (c *compiler) defaultPeerAdvertise(streams string, own netip.AddrPort, bind netip.Addr, p *yamldoc.Path) string {
	host := yamldoc.Parsed(c.r, streams, yamldoc.Top("gateway").Key("peer"), netparse.Listen)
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
	if !c.r.HasError(yamldoc.Top("cluster").Key("advertise")) {
		c.r.Fail(p, "is missing: set it to the IP:port at which other nodes reach gateway.peer %s", yamldoc.Quote(streams))
	}
	return ""
}

// parseJoin validates the host:port gossip address of another node.
func parseJoin(text string) (string, error) {
	if host, port, _ := net.SplitHostPort(text); !netparse.ValidHostPort(host, port, true) {
		return "", fmt.Errorf("%s must be host:port, such as 198.51.100.7:7946 or node.example.com:7946", yamldoc.Quote(text))
	}
	return text, nil
}

func (c *compiler) probe() Probe {
	d, p := &c.doc.Probe, yamldoc.Top("probe")
	if d.RequireReference && len(d.References) == 0 {
		c.r.Fail(p.Key("requireReference"), "needs at least one address in probe.references")
	}
	return Probe{
		References:       c.addresses(d.References, 0, p.Key("references")),
		RequireReference: d.RequireReference,
	}
}
