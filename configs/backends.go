package configs

import (
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/duration"
)

// backends compiles the single backends first and then the pools, so that a pool may
// refer to backends that are listed after it.
func (c *compiler) backends() {
	c.out.Backends = slices.Grow(c.out.Backends, len(c.doc.Backends))
	for i := range c.doc.Backends {
		d, p := &c.doc.Backends[i], top("backends").item(i)
		if strings.ContainsAny(d.Name, "*#&+:<>?/\\%{}\"'") || !isPrintable(d.Name) {
			c.r.fail(p.key("name"), "%s contains a character that is not allowed; use letters, digits, spaces, dots, dashes and underscores", quote(d.Name))
		}
		c.r.unique(c.backendAt, lower(d.Name), i, p.key("name"), "%s is already the name of backends[%d]; names must be unique", quote(d.Name))
		if d.Type != "Pool" {
			c.addBackend(d, p)
		}
	}
	for i := range c.doc.Backends {
		if d := &c.doc.Backends[i]; d.Type == "Pool" {
			c.pool(d, top("backends").item(i))
		}
	}
	c.out.RetryBudget = int(c.doc.Safety.RetryBudget)
}

// compiledBackend is a backend of type Single, without its region.
type compiledBackend struct {
	backend.Backend
	probe   *healthprobe.Target // may be nil
	edition int                 // of the defaults that it was compiled with
}

// addBackend adds a backend of type Single. Later plans reuse it if it refers to nothing else.
func (c *compiler) addBackend(d *BackendDocument, p *path) {
	region, cache := c.backendRegion(d.AzureRegion, p.key(c.regionKey(p))), new(atomic.Pointer[compiledBackend])
	if tree, exact := c.r.root.find(p); exact && tree.part != nil {
		cache = &tree.part.backend
	}
	b := cache.Load()
	if b == nil || b.edition != c.defaults.edition {
		references, problems := c.references, c.r.count()
		b = c.singleBackend(d, p)
		clean := c.r.count() == problems && len(c.r.seen) == 0 // an earlier error can hide a problem
		if clean && c.references == references {
			cache.Store(b)
		}
	}
	if b.probe != nil {
		c.out.Probes = append(slices.Grow(c.out.Probes, len(c.doc.Backends)-p.index), *b.probe)
	}
	c.out.Backends = append(c.out.Backends, b.Backend)
	c.out.Backends[len(c.out.Backends)-1].Region = region
}

func (c *compiler) singleBackend(d *BackendDocument, p *path) *compiledBackend {
	var probe *healthprobe.Target
	c.usedSecrets = nil
	timeouts := p.key("timeouts")
	out := backend.Backend{
		Name:    d.Name,
		Resolve: d.Resolve, EmptyDrains: d.EmptyAnswer == "drain", HTTPVersion: d.HTTPVersion, ProxyProtocol: proxyVersion(d.ProxyProtocol),
		TLS:        c.backendTLS(&d.TLS, p.key("tls")),
		CloseAfter: c.closeAfter(d.CloseConnectionsAfter, p.key("closeConnectionsAfter")),
		Timeouts: backend.Timeouts{
			Connect: c.duration(d.Timeouts.Connect, 5*time.Minute, timeouts.key("connect")),
			Header:  c.duration(d.Timeouts.Response, time.Hour, timeouts.key("response")),
			Idle:    c.duration(d.Timeouts.Idle, time.Hour, timeouts.key("idle")),
			Age:     c.duration(d.Timeouts.Age, duration.Max, timeouts.key("age")),
		},
		Credentials: c.credentials(d.Credentials, p.key("credentials")), Proxy: c.proxy(d.Proxy, p.key("proxy")),
	}
	out.TLS.ClientCertificate = c.backendCertificate(d, p)
	slices.Sort(c.usedSecrets)
	if len(c.usedSecrets) > 0 {
		c.out.BackendSecrets[d.Name] = slices.Compact(c.usedSecrets)
	}
	for i := range d.CircuitBreaker.Rules {
		out.Breaker = c.breakerRule(&d.CircuitBreaker.Rules[i], p.key("circuitBreaker").key("rules").item(i))
	}
	if d.Pool != nil {
		c.r.fail(p.key("pool"), "requires type: Pool")
	}
	if d.URL == "" {
		c.r.fail(p.key("url"), "is missing: set a URL such as https://backend.example.com/api, or set type: Pool")
	} else {
		out.URL = parsed(c.r, d.URL, p.key("url"), parseDestination)
	}
	if out.URL != nil {
		if out.Kind() == backend.Requests {
			out.HostHeader = c.hostHeader(d.HostHeader)
		}
		c.checkSchemeSettings(d, &out, p)
		out.Service = c.backendService(d, &out, p)
		if d.Probe != nil {
			probe = new(c.backendProbe(d, &out, p.key("probe")))
		}
	}
	return &compiledBackend{out, probe, c.defaults.edition}
}

// checkSchemeSettings reports settings that do not apply to the scheme of the backend's
// URL.
func (c *compiler) checkSchemeSettings(d *BackendDocument, b *backend.Backend, p *path) {
	scheme, kind := b.URL.Scheme, b.Kind()
	if d.TLS != (BackendTLSDocument{}) && scheme != "https" && scheme != "tls" {
		c.r.warn(p.key("tls"), "is ignored because the url scheme is %s", scheme)
	}
	switch at := p.key("proxyProtocol"); {
	case d.ProxyProtocol == "v1" && kind == backend.Datagrams:
		c.r.fail(at, "v1 does not support UDP; use v2 with a udp url")
	case d.ProxyProtocol != "" && kind == backend.Requests:
		c.r.fail(at, "%s requires a tcp, tls or udp url; HTTP backends receive the client address in X-Forwarded-For", d.ProxyProtocol)
	}
	if kind == backend.Requests {
		return
	}
	for key, given := range map[string]bool{
		"protocol": d.Protocol != "", "credentials": d.Credentials != nil, "proxy": d.Proxy != nil, "httpVersion": d.HTTPVersion != "",
		"hostHeader": d.HostHeader != "",
	} {
		if given {
			c.r.fail(p.key(key), "cannot be used with a %s url; it requires an http or https url", scheme)
		}
	}
}

// proxyVersion returns the PROXY protocol version, or 0 if text is empty.
func proxyVersion(text string) uint8 { return map[string]uint8{"v1": 1, "v2": 2}[text] }

// kindOf returns the kind of traffic that a backend accepts. For a pool, it is that of
// the first member.
func (c *compiler) kindOf(d *BackendDocument) backend.Kind {
	if d.Pool != nil && len(d.Pool.Services) > 0 {
		if first, known := c.findBackend(d.Pool.Services[0].ID); known && first.Pool == nil {
			d = first
		}
	}
	if strings.HasPrefix(d.URL, "http") {
		return backend.Requests
	}
	u, err := parseDestination(d.URL)
	if err != nil {
		return backend.Requests // the invalid URL is reported when that backend is compiled
	}
	return backend.Backend{URL: u}.Kind()
}

// requireHTTPBackend reports an error at p unless the backend accepts HTTP requests.
func (c *compiler) requireHTTPBackend(d *BackendDocument, p *path) {
	if kind := c.kindOf(d); kind != backend.Requests {
		c.r.fail(p, "backend %s accepts %s, not HTTP requests; use a backend with an http or https url", quote(d.Name), kind)
	}
}

func (c *compiler) backendTLS(d *BackendTLSDocument, p *path) backend.TLS {
	chain, name := c.certificateChecks(d.ValidateCertificateChain, d.ValidateCertificateName, d.ServerName, p)
	return backend.TLS{
		SkipChain: !chain, SkipName: !name, ServerName: d.ServerName, AllowLegacy: d.AllowLegacy,
		Roots: c.caFile(d.CAFile, p.key("caFile")).data,
	}
}

// certificateChecks returns whether the chain and the name of a server's certificate
// are to be verified.
func (c *compiler) certificateChecks(checkChain, checkName *bool, server string, p *path) (chain, name bool) {
	chain = orDefault(checkChain, true)
	name = orDefault(checkName, chain)
	if !chain && name {
		c.r.fail(p.key("validateCertificateName"), "cannot be true while validateCertificateChain is false, because the name in an unverified certificate proves nothing")
	}
	if server != "" {
		parsed(c.r, server, p.key("serverName"), dnswire.ParseHostName)
	}
	return chain, name
}

// proxy returns the URL of a backend's proxy, or nil if it has none.
func (c *compiler) proxy(d *ProxyDocument, p *path) *url.URL {
	if d == nil || d.URL == "" {
		return nil
	}
	u, err := parseBackend(d.URL)
	if err != nil || u.Scheme != "http" || u.Path != "" && u.Path != "/" {
		c.r.fail(p.key("url"), "%s must be the URL of an HTTP proxy, such as http://192.0.2.8:3128", quoteURL(d.URL))
		return nil
	}
	password := c.credential(d.Password, d.Secret, "password", p)
	switch {
	case d.Username != "":
		u.User = url.UserPassword(d.Username, password)
	case password != "":
		c.r.fail(p, "a password requires a username")
	}
	return u
}

// findBackend looks up a backend or pool by its name, by /backends/name, or by an Azure
// resource ID that ends in /backends/name.
func (c *compiler) findBackend(reference string) (*BackendDocument, bool) {
	name := lower(reference)
	if i := strings.LastIndex(name, "/backends/"); i >= 0 {
		name = name[i+len("/backends/"):]
	}
	at, known := c.backendAt[name]
	if !known {
		return nil, false
	}
	return &c.doc.Backends[at], true
}

// unknownBackend reports a reference to a backend that does not exist.
func (c *compiler) unknownBackend(reference string, p *path) {
	var names []string
	for i := range c.doc.Backends {
		names = append(names, c.doc.Backends[i].Name)
	}
	slices.Sort(names)
	c.r.fail(p, "unknown backend %s; %s", quote(reference), suggest(reference, names, "backends"))
}

// pool converts a backend of type Pool.
func (c *compiler) pool(d *BackendDocument, p *path) {
	c.rejectSingleKeys(d, p)
	at := p.key("pool")
	if d.Pool == nil {
		c.r.fail(at, "is missing: a backend of type Pool must list its members under pool.services")
		return
	}
	out := backend.Pool{
		Name: d.Name, PreferRegion: d.Pool.Prefer == "region", PreferLatency: d.Pool.Prefer == "latency", HealthOfLocation: d.Pool.HealthOf == "location",
		FailureStatus: orDefault(d.Pool.FailureResponse, FailureResponseDocument{}).StatusCode,
		Members:       c.members(d.Pool, at.key("services")),
	}
	if affinity := d.Pool.SessionAffinity; affinity != nil {
		out.SessionCookie = affinity.SessionID.Name
		if out.SessionCookie != "" && !httpguts.ValidHeaderFieldName(out.SessionCookie) {
			c.r.fail(at.key("sessionAffinity").key("sessionId").key("name"), "%s is not a valid cookie name; use letters, digits, dashes and underscores", quote(out.SessionCookie))
		}
	}
	if kind := c.kindOf(d); kind != backend.Requests {
		for key, given := range map[string]bool{"sessionAffinity": d.Pool.SessionAffinity != nil, "failureResponse": d.Pool.FailureResponse != nil} {
			if given {
				c.r.fail(at.key(key), "requires members with http or https urls, but the members of this pool accept %s", kind)
			}
		}
	}
	located := func(m backend.Member) bool {
		b, _ := c.findBackend(m.Backend)
		return b != nil && b.AzureRegion != ""
	}
	if out.PreferRegion && !slices.ContainsFunc(out.Members, located) {
		c.r.warn(at.key("prefer"), "has no effect, because no member of the pool has a region")
	}
	c.latencyPreference(d.Pool, &out, at)
	c.balancing(d.Pool, c.kindOf(d), &out, at)
	c.out.Pools = append(c.out.Pools, out)
}

// latencyPreference compiles the settings for prefer: latency.
func (c *compiler) latencyPreference(d *PoolDocument, out *backend.Pool, p *path) {
	if !out.PreferLatency {
		if _, given := c.r.root.find(p.key("latencySensitivity")); given {
			c.r.fail(p.key("latencySensitivity"), "requires prefer: latency")
		}
		return
	}
	out.Sensitivity = c.durationOr(d.LatencySensitivity, 10*time.Millisecond, 0, 10*time.Second, p.key("latencySensitivity"))
	out.Sensitivity = out.Sensitivity.Truncate(time.Microsecond) // see keepZeroSensitivity
	for _, m := range out.Members {
		if b, _ := c.findBackend(m.Backend); b != nil && b.Probe == nil {
			c.r.fail(p.key("prefer"), "latency requires a probe on every member, but %s has none; add probe: {} to it", quote(m.Backend))
		}
	}
}

// rejectSingleKeys reports keys of a pool that are valid only on a Single backend. The
// messages for url and protocol start with Azure's wording.
func (c *compiler) rejectSingleKeys(d *BackendDocument, p *path) {
	if d.URL != "" {
		c.r.fail(p.key("url"), "Url is not supported for backend pool; set it on the members instead")
	}
	if d.Protocol != "" {
		c.r.fail(p.key("protocol"), "Protocol is not supported for backend pool; set it on the members instead")
	}
	for key, given := range map[string]bool{
		"credentials": d.Credentials != nil, "proxy": d.Proxy != nil, "tls": d.TLS != (BackendTLSDocument{}),
		"circuitBreaker": d.CircuitBreaker.Rules != nil, c.regionKey(p): d.AzureRegion != "", "resolve": d.Resolve != "", "servicePort": d.ServicePort != "",
		"closeConnectionsAfter": d.CloseConnectionsAfter != nil, "hostHeader": d.HostHeader != "",
		"emptyAnswer": d.EmptyAnswer != "", "httpVersion": d.HTTPVersion != "", "proxyProtocol": d.ProxyProtocol != "", "probe": d.Probe != nil, "timeouts": d.Timeouts != (BackendTimeoutsDocument{}),
	} {
		if given {
			c.r.fail(p.key(key), "cannot be set on a pool; set it on the members instead")
		}
	}
}

// members compiles the members of a pool. It warns about a member without a weight if
// others have one, because the default of 1 is then easy to overlook.
func (c *compiler) members(d *PoolDocument, p *path) []backend.Member {
	if len(d.Services) == 0 {
		c.r.fail(p, "a pool must have between 1 and 30 members")
	}
	kind := c.kindOf(&BackendDocument{Pool: d})
	var out []backend.Member
	taken, largest := map[string]int{}, map[int]int{}
	for i, s := range d.Services {
		at := p.item(i).key("id")
		largest[s.Priority] = max(largest[s.Priority], orDefault(s.Weight, 1))
		b, known := c.findBackend(s.ID)
		switch {
		case s.ID == "":
			continue
		case !known:
			c.unknownBackend(s.ID, at)
			continue
		case b.Type == "Pool":
			c.r.fail(at, "%s is a pool, and pools cannot be nested", quote(b.Name))
		case c.kindOf(b) != kind:
			c.r.fail(at, "%s accepts %s, but other members accept %s; the members' urls must be all http or https, all tcp or tls, or all udp", quote(b.Name), c.kindOf(b), kind)
		}
		c.r.unique(taken, b.Name, i, at, "%s is already listed as services[%d]", quote(b.Name))
		out = append(out, backend.Member{Backend: b.Name, Priority: s.Priority, Weight: orDefault(s.Weight, 1)})
	}
	weighted := slices.ContainsFunc(d.Services, func(s PoolServiceDocument) bool { return s.Weight != nil })
	for i, s := range d.Services {
		if s.Weight == nil && weighted && largest[s.Priority] > 1 {
			c.r.warn(p.item(i), "has no weight although other members do, so it gets the default weight of 1")
		}
	}
	return out
}

// breakerRule converts the rule of a backend's breaker.
func (c *compiler) breakerRule(d *BreakerRuleDocument, p *path) *breaker.Rule {
	f, at := &d.FailureCondition, p.key("failureCondition")
	out := &breaker.Rule{
		Count: f.Count, Percentage: f.Percentage, MinimumVolume: f.MinimumVolume,
		Interval:         c.duration(f.Interval, duration.Max, at.key("interval")),
		TripDuration:     c.duration(d.TripDuration, duration.Max, p.key("tripDuration")),
		AcceptRetryAfter: d.AcceptRetryAfter,
		HalfOpen:         c.halfOpen(d, p),
		FailureStatus:    orDefault(d.FailureResponse, FailureResponseDocument{}).StatusCode,
	}
	if d.Name != "" && !c.pattern(`^[a-zA-Z0-9]([a-zA-Z0-9-]{0,78}[a-zA-Z0-9])?$`).MatchString(d.Name) { // the pattern that Azure enforces
		c.r.fail(p.key("name"), "%s must be 1 to 80 letters, digits and hyphens, and must start and end with a letter or digit", quote(d.Name))
	}
	c.checkFailureCondition(f, at)
	for i, r := range f.StatusCodeRanges {
		if r.Min > r.Max && r.Max != 0 {
			c.r.fail(at.key("statusCodeRanges").item(i), "min %d is greater than max %d", r.Min, r.Max)
		}
		out.Statuses = append(out.Statuses, breaker.Range(r))
	}
	for i, reason := range f.ErrorReasons {
		known, ok := breaker.ParseReason(reason)
		out.Reasons |= breaker.Reasons(known)
		if !ok && reason != "" {
			c.r.warn(at.key("errorReasons").item(i), "unknown reason %s never matches; known reasons are Server errors, Timeout and BackendConnectionFailure", quote(reason))
		}
	}
	return out
}

// checkFailureCondition validates the failure condition of a circuit breaker rule.
func (c *compiler) checkFailureCondition(f *FailureConditionDocument, p *path) {
	if c.r.hasError(p) {
		return
	}
	whole := !c.r.hasErrorWithin(p)
	switch {
	case whole && f.Count+f.Percentage == 0:
		c.r.fail(p, "either count or percentage must be set")
	case f.Count != 0 && f.Percentage != 0:
		c.r.fail(p, "count and percentage cannot both be set")
	case f.MinimumVolume != 0 && f.Count != 0:
		c.r.fail(p.key("minimumVolume"), "%d cannot be used with count; minimumVolume requires percentage", f.MinimumVolume)
	case len(f.StatusCodeRanges)+len(f.ErrorReasons) == 0 && whole:
		c.r.fail(p, "set statusCodeRanges, errorReasons or both to define what counts as a failure")
	}
}

// halfOpen compiles the half-open settings of a circuit breaker. It returns nil unless
// recovery is halfOpen.
func (c *compiler) halfOpen(d *BreakerRuleDocument, p *path) *breaker.Recovery {
	if d.Recovery != "halfOpen" {
		if d.HalfOpen != nil {
			c.r.fail(p.key("halfOpen"), "requires recovery: halfOpen")
		}
		return nil
	}
	h, at := orDefault(d.HalfOpen, HalfOpenDocument{}), p.key("halfOpen")
	c.r.checkDuration(time.Duration(h.Ramp), 0, time.Hour, at.key("ramp"))
	return &breaker.Recovery{
		Probes: max(h.Probes, 1), Successes: max(h.Successes, 1), Lease: c.duration(h.Lease, time.Hour, at.key("lease")), Ramp: time.Duration(h.Ramp),
	}
}
