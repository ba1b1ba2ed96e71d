package configs

import (
	"net/http"
	"slices"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
)

// pool converts a backend of type Pool.
func (c *backendCompiler) pool(d *BackendDocument, p *yamldoc.Path) {
	c.rejectSingleKeys(d, p)
	at := p.Key("pool")
	if d.Pool == nil {
		c.r.Fail(at, "is missing: a backend of type Pool must list its members under pool.services")
		return
	}
	out := backend.Pool{
		Name: d.Name, PreferRegion: d.Pool.Prefer == "region", PreferLatency: d.Pool.Prefer == "latency", HealthOfLocation: d.Pool.HealthOf == "location",
		FailureStatus: yamldoc.Or(d.Pool.FailureResponse, FailureResponseDocument{}).StatusCode,
		Members:       c.members(d.Pool, at.Key("services")),
	}
	if affinity := d.Pool.SessionAffinity; affinity != nil {
		out.SessionCookie = affinity.SessionID.Name
		if out.SessionCookie != "" && !httpguts.ValidHeaderFieldName(out.SessionCookie) {
			c.r.Fail(at.Key("sessionAffinity").Key("sessionId").Key("name"), "%s is not a valid cookie name; use letters, digits, dashes and underscores", yamldoc.Quote(out.SessionCookie))
		}
	}
	if kind := c.kindOf(d); kind != backend.Requests {
		for key, given := range map[string]bool{"sessionAffinity": d.Pool.SessionAffinity != nil, "failureResponse": d.Pool.FailureResponse != nil} {
			if given {
				c.r.Fail(at.Key(key), "requires members with http or https urls, but the members of this pool accept %s", kind)
			}
		}
	}
	located := func(m backend.Member) bool {
		b, _ := c.find(m.Backend)
		return b != nil && b.AzureRegion != ""
	}
	if out.PreferRegion && !slices.ContainsFunc(out.Members, located) {
		c.r.Warn(at.Key("prefer"), "has no effect, because no member of the pool has a region")
	}
	c.latencyPreference(d.Pool, &out, at)
	c.balancing(d.Pool, c.kindOf(d), &out, at)
	c.out.Pools = append(c.out.Pools, out)
}

// latencyPreference compiles the settings for prefer: latency.
func (c *backendCompiler) latencyPreference(d *PoolDocument, out *backend.Pool, p *yamldoc.Path) {
	if !out.PreferLatency {
		if c.r.Has(p.Key("latencySensitivity")) {
			c.r.Fail(p.Key("latencySensitivity"), "requires prefer: latency")
		}
		return
	}
	out.Sensitivity = c.r.DurationOr(d.LatencySensitivity, 10*time.Millisecond, 0, 10*time.Second, p.Key("latencySensitivity"))
	out.Sensitivity = out.Sensitivity.Truncate(time.Microsecond) // see keepZeroSensitivity
	for _, m := range out.Members {
		if b, _ := c.find(m.Backend); b != nil && b.Probe == nil {
			c.r.Fail(p.Key("prefer"), "latency requires a probe on every member, but %s has none; add probe: {} to it", yamldoc.Quote(m.Backend))
		}
	}
}

// rejectSingleKeys reports keys of a pool that are valid only on a Single backend. The
// messages for url and protocol start with Azure's wording.
func (c *backendCompiler) rejectSingleKeys(d *BackendDocument, p *yamldoc.Path) {
	if d.URL != "" {
		c.r.Fail(p.Key("url"), "Url is not supported for backend pool; set it on the members instead")
	}
	if d.Protocol != "" {
		c.r.Fail(p.Key("protocol"), "Protocol is not supported for backend pool; set it on the members instead")
	}
	for key, given := range map[string]bool{
		"credentials": d.Credentials != nil, "proxy": d.Proxy != nil, "tls": d.TLS != (BackendTLSDocument{}),
		"circuitBreaker": d.CircuitBreaker.Rules != nil, c.regionKey(p): d.AzureRegion != "", "resolve": d.Resolve != "", "servicePort": d.ServicePort != "",
		"closeConnectionsAfter": d.CloseConnectionsAfter != nil, "hostHeader": d.HostHeader != "",
		"emptyAnswer": d.EmptyAnswer != "", "httpVersion": d.HTTPVersion != "", "proxyProtocol": d.ProxyProtocol != "", "probe": d.Probe != nil, "timeouts": d.Timeouts != (BackendTimeoutsDocument{}),
	} {
		if given {
			c.r.Fail(p.Key(key), "cannot be set on a pool; set it on the members instead")
		}
	}
}

// members compiles the members of a pool. It warns about a member without a weight if
// others have one, because the default of 1 is then easy to overlook.
func (c *backendCompiler) members(d *PoolDocument, p *yamldoc.Path) []backend.Member {
	if len(d.Services) == 0 {
		c.r.Fail(p, "a pool must have between 1 and 30 members")
	}
	kind := c.kindOf(&BackendDocument{Pool: d})
	var out []backend.Member
	taken, largest := map[string]int{}, map[int]int{}
	for i, s := range d.Services {
		at := p.Item(i).Key("id")
		largest[s.Priority] = max(largest[s.Priority], yamldoc.Or(s.Weight, 1))
		b, known := c.require(s.ID, at)
		switch {
		case s.ID == "" || !known:
			continue
		case b.Type == "Pool":
			c.r.Fail(at, "%s is a pool, and pools cannot be nested", yamldoc.Quote(b.Name))
		case c.kindOf(b) != kind:
			c.r.Fail(at, "%s accepts %s, but other members accept %s; the members' urls must be all http or https, all tcp or tls, or all udp", yamldoc.Quote(b.Name), c.kindOf(b), kind)
		}
		c.r.Unique(taken, b.Name, i, at, "%s is already listed as services[%d]", yamldoc.Quote(b.Name))
		out = append(out, backend.Member{Backend: b.Name, Priority: s.Priority, Weight: yamldoc.Or(s.Weight, 1)})
	}
	weighted := slices.ContainsFunc(d.Services, func(s PoolServiceDocument) bool { return s.Weight != nil })
	for i, s := range d.Services {
		if s.Weight == nil && weighted && largest[s.Priority] > 1 {
			c.r.Warn(p.Item(i), "has no weight although other members do, so it gets the default weight of 1")
		}
	}
	return out
}

// compiledPool is a pool together with the entries of its members, which are its only other input.
type compiledPool struct {
	backend.Pool
	members []*yamldoc.Part
}

// addPool adds entry i of backends, which has the type Pool. Later plans reuse it until it or a member changes.
func (c *backendCompiler) addPool(i int, p *yamldoc.Path) {
	d, own := &c.doc.Backends[i], c.backendPart(i)
	if own == nil || d.Pool == nil {
		c.pool(d, p)
		return
	}
	members := make([]*yamldoc.Part, len(d.Pool.Services))
	for j := range members {
		if at, known := c.backendIndex(d.Pool.Services[j].ID); known {
			members[j] = c.backendPart(at)
		}
	}
	if known, ok := own.Compiled.Load().(*compiledPool); ok && slices.Equal(known.members, members) {
		c.out.Pools = append(c.out.Pools, known.Pool)
		return
	}
	problems := c.r.Count()
	c.pool(d, p)
	if c.r.CleanSince(problems) && !slices.Contains(members, nil) {
		own.Compiled.Store(&compiledPool{c.out.Pools[len(c.out.Pools)-1], members})
	}
}

// backendPart returns entry i of backends, or nil if the document was not read in parts.
func (c *backendCompiler) backendPart(i int) *yamldoc.Part {
	if list := c.r.Root.Lookup("backends"); list != nil && i < len(list.Items) {
		return list.Items[i].Part
	}
	return nil
}

// balancing compiles the balancing method of a pool whose members accept the given kind
// of traffic.
func (c *backendCompiler) balancing(d *PoolDocument, kind backend.Kind, out *backend.Pool, p *yamldoc.Path) {
	if d.Balance != "roundRobin" {
		out.Balance = backend.Balance(d.Balance)
	}
	out.HashHeader = http.CanonicalHeaderKey(d.HashHeader)
	switch at := p.Key("hashHeader"); {
	case d.HashHeader == "":
	case out.Balance != backend.Hash:
		c.r.Fail(at, "requires balance: hash")
	case kind != backend.Requests:
		c.r.Fail(at, "requires members with http or https urls, but the members of this pool accept %s; remove it to hash the client's address", kind)
	case !httpguts.ValidHeaderFieldName(d.HashHeader):
		c.r.Fail(at, "%s is not a valid header name; use letters, digits, dashes and underscores",
			yamldoc.Quote(d.HashHeader))
	case out.HashHeader == "Host":
		c.r.Fail(at, "%s is replaced with the backend's host; use X-Forwarded-Host to hash the host that the client requested", yamldoc.Quote(d.HashHeader))
	}
}
