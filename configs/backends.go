package configs

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/duration"
	"meridian/routing"
	"meridian/routing/geo"
)

// backendCompiler compiles backends and pools, and resolves references to them.
type backendCompiler struct {
	*compiler
	secrets   *secretCompiler
	locations *locationCompiler
	checks    *checkCompiler

	backendAt map[string]int    // index into doc.Backends, by lowercase name
	regionIDs map[string]string // see regionOfBackend
}

// compile compiles the single backends first and then the pools, so that a pool may
// refer to backends that are listed after it.
func (c *backendCompiler) compile() {
	c.backendAt, c.regionIDs = make(map[string]int, len(c.doc.Backends)), map[string]string{}
	c.out.Backends = slices.Grow(c.out.Backends, len(c.doc.Backends))
	list := yamldoc.Top("backends")
	for i := range c.doc.Backends {
		d, p := &c.doc.Backends[i], list.Item(i)
		if strings.ContainsAny(d.Name, "*#&+:<>?/\\%{}\"'") || !isPrintable(d.Name) {
			c.r.Fail(p.Key("name"), "%s contains a character that is not allowed; use letters, digits, spaces, dots, dashes and underscores", yamldoc.Quote(d.Name))
		}
		c.r.Unique(c.backendAt, lower(d.Name), i, p.Key("name"),
			"%s is already the name of backends[%d]; names must be unique", yamldoc.Quoted(d.Name))
		if d.Type != "Pool" {
			c.addBackend(d, p)
		}
	}
	for i := range c.doc.Backends {
		if c.doc.Backends[i].Type == "Pool" {
			c.addPool(i, list.Item(i))
		}
	}
	c.out.RetryBudget = int(c.doc.Safety.RetryBudget)
}

// compiledBackend is a backend of type Single, without its region.
type compiledBackend struct {
	backend.Backend
	probe *healthprobe.Target // may be nil
}

// addBackend adds a backend of type Single. Later plans reuse it if it refers to nothing else.
func (c *backendCompiler) addBackend(d *BackendDocument, p *yamldoc.Path) {
	region, cache := c.regionOfBackend(d, p), new(atomic.Value)
	if own := c.backendPart(p.Index); own != nil {
		cache = &own.Compiled
	}
	b, _ := cache.Load().(*compiledBackend)
	if b == nil {
		references, problems := c.secrets.references, c.r.Count()
		b = c.singleBackend(d, p)
		if c.r.CleanSince(problems) && c.secrets.references == references {
			cache.Store(b)
		}
	}
	if b.probe != nil {
		c.out.Probes = append(slices.Grow(c.out.Probes, len(c.doc.Backends)-p.Index), *b.probe)
	}
	c.out.Backends = append(c.out.Backends, b.Backend)
	c.out.Backends[len(c.out.Backends)-1].Region = region
}

func (c *backendCompiler) singleBackend(d *BackendDocument, p *yamldoc.Path) *compiledBackend {
	var probe *healthprobe.Target
	c.secrets.used = nil
	timeouts := p.Key("timeouts")
	out := backend.Backend{
		Name:    d.Name,
		Resolve: d.Resolve, EmptyKeeps: d.EmptyAnswer == "keep", HTTPVersion: d.HTTPVersion, ProxyProtocol: proxyVersion(d.ProxyProtocol),
		TLS:        c.backendTLS(&d.TLS, p.Key("tls")),
		CloseAfter: c.closeAfter(d.CloseConnectionsAfter, p.Key("closeConnectionsAfter")),
		Timeouts: backend.Timeouts{
			Connect: c.r.Duration(d.Timeouts.Connect, 5*time.Minute, timeouts.Key("connect")),
			Header:  c.r.Duration(d.Timeouts.Response, time.Hour, timeouts.Key("response")),
			Idle:    c.r.Duration(d.Timeouts.Idle, time.Hour, timeouts.Key("idle")),
			Age:     c.r.Duration(d.Timeouts.Age, duration.Max, timeouts.Key("age")),
		},
		Credentials: c.credentials(d.Credentials, p.Key("credentials")), Proxy: c.proxy(d.Proxy, p.Key("proxy")),
	}
	out.TLS.ClientCertificate = c.secrets.backendCertificate(d, p)
	slices.Sort(c.secrets.used)
	if len(c.secrets.used) > 0 {
		c.out.BackendSecrets[d.Name] = slices.Compact(c.secrets.used)
	}
	for i := range d.CircuitBreaker.Rules {
		out.Breaker = c.breakerRule(&d.CircuitBreaker.Rules[i], p.Key("circuitBreaker").Key("rules").Item(i))
	}
	if d.Pool != nil {
		c.r.Fail(p.Key("pool"), "requires type: Pool")
	}
	if d.URL == "" {
		c.r.Fail(p.Key("url"), "is missing: set a URL such as https://backend.example.com/api, or set type: Pool")
	} else {
		out.URL = yamldoc.Parsed(c.r, d.URL, p.Key("url"), netparse.DestinationURL)
	}
	if out.URL != nil {
		if out.Kind() == backend.Requests {
			out.HostHeader = hostHeader(d.HostHeader)
		}
		c.checkSchemeSettings(d, &out, p)
		out.Service = c.backendService(d, &out, p)
		if d.Probe != nil {
			probe = new(c.backendProbe(d, &out, p.Key("probe")))
		}
	}
	return &compiledBackend{out, probe}
}

// checkSchemeSettings reports settings that do not apply to the scheme of the backend's
// URL.
func (c *backendCompiler) checkSchemeSettings(d *BackendDocument, b *backend.Backend, p *yamldoc.Path) {
	scheme, kind := b.URL.Scheme, b.Kind()
	if d.TLS != (BackendTLSDocument{}) && scheme != "https" && scheme != "tls" {
		c.r.Warn(p.Key("tls"), "is ignored because the url scheme is %s", scheme)
	}
	switch at := p.Key("proxyProtocol"); {
	case d.ProxyProtocol == "v1" && kind == backend.Datagrams:
		c.r.Fail(at, "v1 does not support UDP; use v2 with a udp url")
	case d.ProxyProtocol != "" && kind == backend.Requests:
		c.r.Fail(at, "%s requires a tcp, tls or udp url; HTTP backends receive the client address in X-Forwarded-For", d.ProxyProtocol)
	}
	if kind == backend.Requests {
		return
	}
	for key, given := range map[string]bool{
		"protocol": d.Protocol != "", "credentials": d.Credentials != nil, "proxy": d.Proxy != nil, "httpVersion": d.HTTPVersion != "",
		"hostHeader": d.HostHeader != "",
	} {
		if given {
			c.r.Fail(p.Key(key), "cannot be used with a %s url; it requires an http or https url", scheme)
		}
	}
}

// proxyVersion returns the PROXY protocol version, or 0 if text is empty.
func proxyVersion(text string) uint8 { return map[string]uint8{"v1": 1, "v2": 2}[text] }

// kindOf returns the kind of traffic that a backend accepts. For a pool, it is that of
// the first member.
func (c *backendCompiler) kindOf(d *BackendDocument) backend.Kind {
	if d.Pool != nil && len(d.Pool.Services) > 0 {
		if first, known := c.find(d.Pool.Services[0].ID); known && first.Pool == nil {
			d = first
		}
	}
	if strings.HasPrefix(d.URL, "http") {
		return backend.Requests
	}
	u, err := netparse.DestinationURL(d.URL)
	if err != nil {
		return backend.Requests // the invalid URL is reported when that backend is compiled
	}
	return backend.Backend{URL: u}.Kind()
}

// requireHTTP reports an error at p unless the backend accepts HTTP requests.
func (c *backendCompiler) requireHTTP(d *BackendDocument, p *yamldoc.Path) {
	if kind := c.kindOf(d); kind != backend.Requests {
		c.r.Fail(p, "backend %s accepts %s, not HTTP requests; use a backend with an http or https url",
			yamldoc.Quote(d.Name), kind)
	}
}

func (c *backendCompiler) backendTLS(d *BackendTLSDocument, p *yamldoc.Path) backend.TLS {
	chain, name := c.certificateChecks(d.ValidateCertificateChain, d.ValidateCertificateName, d.ServerName, p)
	return backend.TLS{
		SkipChain: !chain, SkipName: !name, ServerName: d.ServerName, AllowLegacy: d.AllowLegacy,
		Roots: c.secrets.caFile(d.CAFile, p.Key("caFile")).data,
	}
}

// certificateChecks returns whether the chain and the name of a server's certificate
// are to be verified.
func (c *compiler) certificateChecks(checkChain, checkName *bool, server string, p *yamldoc.Path) (chain, name bool) {
	chain = yamldoc.Or(checkChain, true)
	name = yamldoc.Or(checkName, chain)
	if !chain && name {
		c.r.Fail(p.Key("validateCertificateName"), "cannot be true while validateCertificateChain is false, because the name in an unverified certificate proves nothing")
	}
	if server != "" {
		yamldoc.Parsed(c.r, server, p.Key("serverName"), dnswire.ParseHostName)
	}
	return chain, name
}

// proxy returns the URL of a backend's proxy, or nil if it has none.
func (c *backendCompiler) proxy(d *ProxyDocument, p *yamldoc.Path) *url.URL {
	if d == nil || d.URL == "" {
		return nil
	}
	u, err := netparse.BackendURL(d.URL)
	if err != nil || u.Scheme != "http" || u.Path != "" && u.Path != "/" {
		c.r.Fail(p.Key("url"), "%s must be the URL of an HTTP proxy, such as http://192.0.2.8:3128", netparse.QuoteURL(d.URL))
		return nil
	}
	password := c.secrets.credential(d.Password, d.Secret, "password", p)
	switch {
	case d.Username != "":
		u.User = url.UserPassword(d.Username, password)
	case password != "":
		c.r.Fail(p, "a password requires a username")
	}
	return u
}

// find looks up a backend or pool by its name, by /backends/name, or by an Azure
// resource ID that ends in /backends/name.
func (c *backendCompiler) find(reference string) (*BackendDocument, bool) {
	if at, known := c.backendIndex(reference); known {
		return &c.doc.Backends[at], true
	}
	return nil, false
}

// backendIndex is like find, but returns the position in the document.
func (c *backendCompiler) backendIndex(reference string) (int, bool) {
	name := lower(reference)
	if i := strings.LastIndex(name, "/backends/"); i >= 0 {
		name = name[i+len("/backends/"):]
	}
	at, known := c.backendAt[name]
	return at, known
}

// require is like find, and reports an error at p if the backend does not exist.
func (c *backendCompiler) require(reference string, p *yamldoc.Path) (*BackendDocument, bool) {
	d, known := c.find(reference)
	if !known && reference != "" {
		var names []string
		for i := range c.doc.Backends {
			names = append(names, c.doc.Backends[i].Name)
		}
		slices.Sort(names)
		c.r.Fail(p, "unknown backend %s; %s", yamldoc.Quote(reference), suggest(reference, names, "backends"))
	}
	return d, known
}

// breakerRule converts the rule of a backend's breaker.
func (c *backendCompiler) breakerRule(d *BreakerRuleDocument, p *yamldoc.Path) *breaker.Rule {
	f, at := &d.FailureCondition, p.Key("failureCondition")
	out := &breaker.Rule{
		Count: f.Count, Percentage: f.Percentage, MinimumVolume: f.MinimumVolume,
		Interval:         c.r.Duration(f.Interval, duration.Max, at.Key("interval")),
		TripDuration:     c.r.Duration(d.TripDuration, duration.Max, p.Key("tripDuration")),
		AcceptRetryAfter: d.AcceptRetryAfter,
		HalfOpen:         c.halfOpen(d, p),
		FailureStatus:    yamldoc.Or(d.FailureResponse, FailureResponseDocument{}).StatusCode,
	}
	if d.Name != "" && !c.pattern(`^[a-zA-Z0-9]([a-zA-Z0-9-]{0,78}[a-zA-Z0-9])?$`).MatchString(d.Name) { // the pattern that Azure enforces
		c.r.Fail(p.Key("name"), "%s must be 1 to 80 letters, digits and hyphens, and must start and end with a letter or digit", yamldoc.Quote(d.Name))
	}
	c.checkFailureCondition(f, at)
	for i, r := range f.StatusCodeRanges {
		if r.Min > r.Max && r.Max != 0 {
			c.r.Fail(at.Key("statusCodeRanges").Item(i), "min %d is greater than max %d", r.Min, r.Max)
		}
		out.Statuses = append(out.Statuses, breaker.Range(r))
	}
	for i, reason := range f.ErrorReasons {
		known, ok := breaker.ParseReason(reason)
		out.Reasons |= breaker.Reasons(known)
		if !ok && reason != "" {
			c.r.Warn(at.Key("errorReasons").Item(i), "unknown reason %s never matches; known reasons are Server errors, Timeout and BackendConnectionFailure", yamldoc.Quote(reason))
		}
	}
	return out
}

// checkFailureCondition validates the failure condition of a circuit breaker rule.
func (c *backendCompiler) checkFailureCondition(f *FailureConditionDocument, p *yamldoc.Path) {
	if c.r.HasError(p) {
		return
	}
	whole := !c.r.HasErrorWithin(p)
	switch {
	case whole && f.Count+f.Percentage == 0:
		c.r.Fail(p, "either count or percentage must be set")
	case f.Count != 0 && f.Percentage != 0:
		c.r.Fail(p, "count and percentage cannot both be set")
	case f.MinimumVolume != 0 && f.Count != 0:
		c.r.Fail(p.Key("minimumVolume"), "%d cannot be used with count; minimumVolume requires percentage", f.MinimumVolume)
	case len(f.StatusCodeRanges)+len(f.ErrorReasons) == 0 && whole:
		c.r.Fail(p, "set statusCodeRanges, errorReasons or both to define what counts as a failure")
	}
}

// halfOpen compiles the half-open settings of a circuit breaker. It returns nil unless
// recovery is halfOpen.
func (c *backendCompiler) halfOpen(d *BreakerRuleDocument, p *yamldoc.Path) *breaker.Recovery {
	if d.Recovery != "halfOpen" {
		if d.HalfOpen != nil {
			c.r.Fail(p.Key("halfOpen"), "requires recovery: halfOpen")
		}
		return nil
	}
	h, at := yamldoc.Or(d.HalfOpen, HalfOpenDocument{}), p.Key("halfOpen")
	c.r.CheckDuration(time.Duration(h.Ramp), 0, time.Hour, at.Key("ramp"))
	return &breaker.Recovery{
		Probes: max(h.Probes, 1), Successes: max(h.Successes, 1), Lease: c.r.Duration(h.Lease, time.Hour, at.Key("lease")), Ramp: time.Duration(h.Ramp),
	}
}

// closeAfter compiles the closeConnectionsAfter key of a backend. It returns nil if the
// key is not set.
func (c *backendCompiler) closeAfter(d *yamldoc.Duration, p *yamldoc.Path) *time.Duration {
	if d == nil {
		return nil
	}
	return new(c.r.DurationOr(*d, 0, 0, 24*time.Hour, p))
}

// kubernetesLabel matches the name of a namespace or a Service port (RFC 1123).
const kubernetesLabel = `[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?`

// backendService returns the Kubernetes Service that a backend's URL names, if the backend
// has resolve: kubernetes. The host is NAME for the gateway's own namespace, or NAME.NAMESPACE, which
// .svc and the cluster domain may follow. It is also the default TLS server name.
func (c *backendCompiler) backendService(d *BackendDocument, b *backend.Backend, p *yamldoc.Path) backend.Service {
	if d.Resolve != "kubernetes" {
		if d.ServicePort != "" {
			c.r.Fail(p.Key("servicePort"), "requires resolve: kubernetes")
		}
		return backend.Service{}
	}
	if d.Proxy != nil {
		c.r.Fail(p.Key("proxy"), "cannot be used with resolve: kubernetes, because the gateway connects to the pods directly")
	}
	if d.EmptyAnswer == "keep" {
		c.r.Fail(p.Key("emptyAnswer"), "keep cannot be used with resolve: kubernetes, because the address of a removed pod may be given to another pod")
	}
	if d.ServicePort != "" && !c.pattern(`^`+kubernetesLabel+`$`).MatchString(d.ServicePort) {
		c.r.Fail(p.Key("servicePort"), "%s is not a valid port name; use up to 63 lower-case letters, digits and hyphens", yamldoc.Quote(d.ServicePort))
	}
	pattern := c.pattern(`^(` + kubernetesLabel + `)(?:\.(` + kubernetesLabel + `)(?:\.svc(?:\..*)?)?)?$`)
	host := pattern.FindStringSubmatch(lower(b.URL.Hostname()))
	if host == nil {
		c.r.Fail(p.Key("url"), "host %s does not name a Kubernetes Service; use NAME, NAME.NAMESPACE or NAME.NAMESPACE.svc.cluster.local", yamldoc.Quote(b.URL.Hostname()))
		return backend.Service{}
	}
	out := backend.Service{Name: host[1], Namespace: host[2], Port: uint16(urlPort(b)), PortName: d.ServicePort, Protocol: "TCP"}
	if b.Kind() == backend.Datagrams {
		out.Protocol = "UDP"
	}
	return out
}

// mergeRegionKeys moves the region of each backend to azureRegion, which stored plans use, so that a plan has
// the same hash whichever key its author wrote.
func (b *Bundle) mergeRegionKeys() {
	for i := range b.doc.Backends {
		d := &b.doc.Backends[i]
		if d.Region != "" && d.AzureRegion != "" && routing.ParseLocationName(d.Region) != routing.ParseLocationName(d.AzureRegion) {
			b.r.Fail(yamldoc.Top("backends").Item(i).Key("azureRegion"), "%s conflicts with region %s; the two keys mean the same, so remove azureRegion", yamldoc.Quote(d.AzureRegion), yamldoc.Quote(d.Region))
		}
		d.AzureRegion, d.Region = cmp.Or(d.Region, d.AzureRegion), ""
	}
}

// regionKey returns the key that the author used for the region of the backend at p.
func (c *backendCompiler) regionKey(p *yamldoc.Path) string {
	if c.r.Has(p.Key("region")) {
		return "region"
	}
	return "azureRegion"
}

// regionOfBackend calls backendRegion for the backend at p, but only once for a region without problems.
func (c *backendCompiler) regionOfBackend(d *BackendDocument, p *yamldoc.Path) string {
	id, known := c.regionIDs[d.AzureRegion]
	if !known {
		problems := c.r.Count()
		if id = c.backendRegion(d.AzureRegion, p.Key(c.regionKey(p))); c.r.CleanSince(problems) {
			c.regionIDs[d.AzureRegion] = id
		}
	}
	return id
}

// backendRegion returns the id of a backend's region, and warns if gateways cannot
// tell how far away it is.
func (c *backendCompiler) backendRegion(text string, p *yamldoc.Path) string {
	if text == "" || c.r.HasError(p) {
		return ""
	}
	id := c.locations.idOf(text, p)
	if id == "" {
		c.r.Fail(p, "%s must contain letters or digits, such as \"West US 2\"", yamldoc.Quote(text))
		return ""
	}
	const effect = "so pools with prefer: region treat this backend as the farthest"
	at, isPlace := c.locations.places[id]
	if isPlace && c.out.Places[at].Coordinates != nil {
		return string(id)
	}
	_, knownByID := geo.Region(id)
	_, knownByName := geo.RegionOf(text)
	switch {
	case isPlace:
		c.r.Warn(p, "%s has no known coordinates, %s; set the latitude and longitude of the location",
			yamldoc.Quote(text), effect)
	case knownByID:
	case knownByName:
		c.r.Warn(p, "%s has the id %s, which AWS and Google Cloud both use, %s; put aws or gcp in front of the name, or add it under locations", yamldoc.Quote(text), id, effect)
	default:
		c.r.Warn(p, "%s is neither a location of this service nor a known region of Azure, AWS or Google Cloud, %s", yamldoc.Quote(text), effect)
	}
	return string(id)
}
