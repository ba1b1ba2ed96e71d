package configs

import (
	"cmp"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/healthprobe"
	"meridian/routing"
)

// The default and the limits of failoverDelay.
const (
	defaultFailoverDelay = 10 * time.Second
	minFailoverDelay     = time.Second
	maxFailoverDelay     = 10 * time.Minute
)

// singleActive converts and checks the keys singleActive and failoverDelay.
func (c *profileCompiler) singleActive(out *routing.Profile, d *ProfileDocument, p *yamldoc.Path) {
	on := yamldoc.Or(d.SingleActive, false) || c.inheritsSingleActive(out, d, p)
	switch {
	case !on && d.FailoverDelay != 0:
		c.r.Fail(p.Key("failoverDelay"), "requires singleActive: true")
	case !on:
	case out.Method != routing.Priority:
		c.r.Fail(p.Key("singleActive"), "true cannot be used with the %s method; singleActive requires Priority", out.Method)
	case d.SteerToStandby:
		c.r.Fail(p.Key("steerToStandby"), "true cannot be used with singleActive, which sends no requests to a standby")
	default:
		out.SingleActive = true
		c.out.FailoverDelays[out.Name] = c.r.DurationOr(
			d.FailoverDelay, defaultFailoverDelay, minFailoverDelay, maxFailoverDelay, p.Key("failoverDelay"))
		if i := slices.IndexFunc(out.Endpoints, lacksLocation); i >= 0 {
			c.r.Fail(p.Key("singleActive"), "requires that every endpoint has a location, but endpoint %s has none",
				yamldoc.Quote(string(out.Endpoints[i].Name)))
		}
	}
}

// activationRules compiles the primary checks of each profile, or else its failback mode.
func (c *monitorCompiler) activationRules() {
	c.out.PrimaryChecks, c.out.ManualFailback = map[routing.ProfileName][]PrimaryCheck{}, map[routing.ProfileName]bool{}
	for i := range c.doc.Profiles {
		p, o := &c.out.Plan.Profiles[i], c.profiles.origins[i]
		if checks := c.primaryChecks(p, o); len(checks) > 0 {
			c.out.PrimaryChecks[p.Name] = checks
		} else if p.SingleActive {
			c.out.ManualFailback[p.Name] = c.manualFailback(p, o)
		}
	}
}

// manualFailback resolves failback as each endpoint's health check does. If they differ, manual takes precedence.
func (c *monitorCompiler) manualFailback(p *routing.Profile, o origin) bool {
	modes := map[string]bool{}
	for i := range p.Endpoints {
		var m MonitorDocument
		if i < len(o.doc.Endpoints) { // the gateway profile need not list its endpoints
			m = o.doc.monitorOf(&o.doc.Endpoints[i])
		}
		if p.Endpoints[i].Target.Kind == routing.TargetLocation && m.Host == "" {
			m.Failback = cmp.Or(m.Failback, c.profiles.gatewayMonitorConfig().Failback)
		}
		modes[cmp.Or(m.Failback, c.doc.ProfileDefaults.MonitorConfig.Failback)] = true
	}
	return modes["manual"] || !modes["auto"]
}

func lacksLocation(e routing.Endpoint) bool { return e.Home() == "" }

// inheritsSingleActive reports whether a profile gets singleActive from profileDefaults.
func (c *profileCompiler) inheritsSingleActive(out *routing.Profile, d *ProfileDocument, p *yamldoc.Path) bool {
	if !c.doc.ProfileDefaults.SingleActive || d.SingleActive != nil || out.Method != routing.Priority || d.SteerToStandby {
		return false
	}
	if c.nested[out.Name] || slices.ContainsFunc(out.Endpoints, lacksLocation) {
		c.r.Fail(p.Key("singleActive"), "cannot be inherited from profileDefaults, because the profile is nested or has an "+
			"endpoint without a location; set it to false to accept that standbys can get requests")
		return false
	}
	return len(out.Endpoints) > 0
}

// checkNestedSingleActive refuses to nest a profile with singleActive, because gateways follow only the
// setting of the profile whose name a request has.
func (c *profileCompiler) checkNestedSingleActive(id routing.ProfileID) {
	if c.origins[id].doc == nil {
		return
	}
	for _, child := range c.children(id) {
		if nested := &c.out.Plan.Profiles[child]; nested.SingleActive {
			c.r.Fail(c.origins[id].at.Key("endpoints"), "cannot nest profile %s, because it has singleActive",
				yamldoc.Quote(string(nested.Name)))
		}
	}
}

// suggestSingleActive adds one note about all Priority profiles that have a standby, and whose document
// does not say whether it may get requests.
func (c *profileCompiler) suggestSingleActive() {
	var first *yamldoc.Path
	var names []string
	for _, id := range c.out.Services {
		p, at := &c.out.Plan.Profiles[id], c.origins[id].at
		hasStandby := p.Method == routing.Priority && len(p.Endpoints) > 1
		if c.origins[id].doc == nil || !hasStandby || p.SteerToStandby || c.nested[p.Name] {
			continue
		}
		if !c.r.Has(at.Key("singleActive")) {
			first, names = cmp.Or(first, at), append(names, string(p.Name))
		}
	}
	if first == nil || c.doc.ProfileDefaults.SingleActive {
		return
	}
	c.note(first.Key("singleActive"),
		"is not set, so the standbys of "+Listed(names)+" can get requests while the preferred endpoint does. "+
			"If sessions or data are tied to one region, set it to true. "+
			"To hide this note, set it to false")
}

// homesOf lists the locations of a profile's endpoints.
func homesOf(p *routing.Profile) (out []string) {
	for i := range p.Endpoints {
		out = append(out, string(p.Endpoints[i].Home()))
	}
	return out
}

// PrimaryCheck is one URL of an endpoint's primaryCheck. Its Location is the endpoint's, and it has no timing.
type PrimaryCheck struct {
	healthprobe.Target
	LocalOnly bool // only the nodes in Location probe it
}

// primaryChecks compiles the primaryCheck of each endpoint of a profile.
func (c *monitorCompiler) primaryChecks(profile *routing.Profile, o origin) (out []PrimaryCheck) {
	var checked []routing.LocationName
	for i := range o.doc.Endpoints {
		if d, e := o.doc.Endpoints[i].PrimaryCheck, &profile.Endpoints[i]; d != nil {
			at := o.at.Key("endpoints").Item(i).Key("primaryCheck")
			if !profile.SingleActive {
				c.r.Fail(at, "requires a Priority profile with singleActive: true")
			}
			out, checked = append(out, c.primaryCheck(d, e, at)...), append(checked, e.Home())
		}
	}
	for i := range o.doc.Endpoints {
		if home := profile.Endpoints[i].Home(); profile.SingleActive && checked != nil && !slices.Contains(checked, home) {
			c.r.Fail(o.at.Key("endpoints").Item(i), "location %s has no primaryCheck, so it could never become active; "+
				"set primaryCheck for all locations of the profile or for none", yamldoc.Quote(string(home)))
		}
	}
	for i := range out {
		a := &out[i]
		a.LocalOnly = a.LocalOnly || slices.ContainsFunc(out, func(b PrimaryCheck) bool {
			sameURL := a.Host == b.Host && a.Check.Port == b.Check.Port && a.Check.Path == b.Check.Path
			return sameURL && a.Location != b.Location
		})
	}
	return out
}

func (c *monitorCompiler) primaryCheck(d *PrimaryCheckDocument, e *routing.Endpoint,
	p *yamldoc.Path,
) (out []PrimaryCheck) {
	if len(d.URLs) == 0 && !c.r.HasErrorWithin(p) {
		c.r.Fail(p.Key("urls"), "must list at least one URL")
	}
	m := MonitorDocument{TLS: d.TLS, CustomHeaders: d.CustomHeaders, ExpectedBody: d.ExpectedBody}
	c.checks.checkRequest(&m, p)
	certificates := c.checks.probeCertificates(&d.TLS, p.Key("tls"))
	for i, text := range d.URLs {
		u, err := url.Parse(text)
		if err != nil || !netparse.ValidWebURL(text) || !validPath(u.RequestURI()) {
			c.r.Fail(p.Key("urls").Item(i), "%s must be an http or https URL without credentials or a fragment, "+
				"such as http://10.0.1.5:8008/primary", netparse.QuoteURL(text))
			continue
		}
		m.Protocol, m.Path = strings.ToUpper(u.Scheme), u.RequestURI()
		m.Port, _ = strconv.Atoi(u.Port()) // 0 selects the default
		c.checks.checkTLS(&d.TLS, m.Protocol, p.Key("tls"))
		t := healthprobe.Target{Host: strings.TrimSuffix(lower(u.Hostname()), "."), Location: e.Home()}
		t.Check.Protocol = protocolOf(&m)
		m.setRequest(&t.Check, nil)
		if d.ExpectedBody == nil {
			// Patroni returns 200 as soon as it has the leader lock, before PostgreSQL accepts writes.
			t.Check.Body.Excludes = `"role": "replica"`
		}
		t.Check.Values = c.secrets.probeValues("", t.Check.Headers)
		certificates.addTo(&t)
		addr, _ := netip.ParseAddr(t.Host)
		loopback := addr.IsLoopback() || addr.IsUnspecified() || strings.HasSuffix("."+t.Host, ".localhost")
		out = append(out, PrimaryCheck{Target: t, LocalOnly: loopback || c.locations.leadsToGateways(e)})
	}
	return out
}

// leadsToGateways reports whether the clients of an endpoint reach Meridian's gateways.
func (c *locationCompiler) leadsToGateways(e *routing.Endpoint) bool {
	return c.isProxied(&routing.Profile{Endpoints: []routing.Endpoint{*e}}) ||
		slices.ContainsFunc(c.out.Gateways, func(g Gateway) bool { return g.Registered && g.Location == e.Target.Location })
}
