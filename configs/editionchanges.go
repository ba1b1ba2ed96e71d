package configs

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/routing"
)

// EditionPreview says what the latest edition would change in a file. It compares the results of compiling the
// file with each edition, so a key that the file sets is never listed.
type EditionPreview struct {
	Changes []EditionChange
	Worst   string // the worst effect of the file's own edition; empty if there are no changes
}

// EditionChange is a setting whose value depends on the edition.
type EditionChange struct {
	Setting string `json:"setting"`
	From    string `json:"from"`
	To      string `json:"to"`
}

// EditionSettings holds effective values by name, in the order in which they were added.
type EditionSettings struct {
	names  []string
	Values map[string]string
}

// Add records a value, unless the name already has one.
func (s *EditionSettings) Add(name string, value any) {
	if s.Values == nil {
		s.Values = map[string]string{}
	}
	if _, known := s.Values[name]; !known {
		s.names, s.Values[name] = append(s.names, name), fmt.Sprint(value)
	}
}

// AddEither adds one of two values.
func (s *EditionSettings) AddEither(name string, condition bool, yes, no any) {
	if condition {
		s.Add(name, yes)
	} else {
		s.Add(name, no)
	}
}

// Preview lists the values that differ in the latest edition.
func (s *EditionSettings) Preview(latest *EditionSettings) (p EditionPreview) {
	for _, name := range s.names {
		if from, to := s.Values[name], cmp.Or(latest.Values[name], "none"); from != to {
			p.Changes = append(p.Changes, EditionChange{name, from, to})
			p.Worst = cmp.Or(p.Worst, fmt.Sprintf("%s is %s instead of %s", name, from, to))
		}
	}
	return p
}

// PreviewEdition previews the latest edition for a valid service document.
func (b *Bundle) PreviewEdition() (EditionPreview, error) {
	if b.doc.Edition == LatestEdition {
		return EditionPreview{}, nil
	}
	o := Options{Gateways: b.doc.sampleGateways()}
	now, err := b.Compile(o)
	if err != nil {
		return EditionPreview{}, err
	}
	latest, err := b.compile(o, defaultsOf(LatestEdition))
	if err != nil {
		return EditionPreview{}, err
	}
	p := now.settings().Preview(latest.settings())
	changesHost := func(c EditionChange) bool { return strings.HasPrefix(c.Setting, "hostHeader") }
	slow, fast := slowestDetection(now, latest)
	switch {
	case slow > fast*3/2:
		p.Worst = fmt.Sprintf("a failure takes up to %.0f s to detect instead of %.0f s", slow.Seconds(), fast.Seconds())
	case slices.ContainsFunc(p.Changes, changesHost):
		p.Worst = "backends do not receive the client's Host header, which can break logins and redirects"
	}
	return p, nil
}

// sampleGateways returns a gateway for each location in which nodes are expected to register one.
func (d *ServiceDocument) sampleGateways() (out []Gateway) {
	addr := netip.MustParseAddr("2001:db8:ffff::")
	for i := range d.Locations {
		if l := &d.Locations[i]; l.SKU.Capacity > 0 || d.usesGateways() && len(l.Gateways) == 0 {
			addr = addr.Next()
			out = append(out, Gateway{Location: l.id(), Name: fmt.Sprint("sample-", i), Addrs: []netip.Addr{addr}, Port: 80})
		}
	}
	return out
}

// slowestDetection returns both detection times of the slowest check that is faster in latest.
func slowestDetection(now, latest *Service) (slow, fast time.Duration) {
	before := map[healthprobe.TargetID]time.Duration{}
	for i := range now.Monitors {
		before[now.Monitors[i].ID] = now.Monitors[i].Check.DetectionTime()
	}
	for i := range latest.Monitors {
		m := &latest.Monitors[i]
		if after := m.Check.DetectionTime(); before[m.ID] > max(slow, after) {
			slow, fast = before[m.ID], after
		}
	}
	return slow, fast
}

// settings returns the values that an edition can change, starting with the most important.
func (s *Service) settings() *EditionSettings {
	out := &EditionSettings{}
	out.addProxy(s)
	out.addProfiles(s)
	for i := range s.Monitors {
		if m := &s.Monitors[i]; m.Gateway != "" {
			out.addCheck("location "+string(m.Location), &m.Target)
		} else if m.Service == "" {
			out.addCheck(fmt.Sprintf("endpoint %s/%s", m.Profile, m.Endpoint), &m.Target)
		}
	}
	for i := range s.Probes {
		out.addCheck("backend "+string(s.Probes[i].ID), &s.Probes[i])
	}
	for i := range s.Regions {
		out.AddEither("location "+string(s.Regions[i].Name), s.Switches.Locations[i] == routing.On, "enabled", "disabled")
	}
	for i := range s.Notifications {
		out.AddEither("groupBy of notification "+s.Notifications[i].Name, s.Notifications[i].ByCause, "cause", "time")
	}
	if len(s.Regions) > 3 || len(s.Regions) > 1 && len(s.Probes) > 0 {
		out.AddEither("relying on the probes of other nodes", s.ProbeStandby, "on", "off")
	}
	out.Add("geo.learn", s.Learning.Mode)
	out.AddEither("safety.maxTeamTTL", s.MaxTeamTTL > 0, s.MaxTeamTTL, "unlimited")
	return out
}

func (s *EditionSettings) addProxy(from *Service) {
	addHost := func(owner string, h backend.HostHeader, u *url.URL) {
		s.AddEither("hostHeader of "+owner, h.KeepsClients(u), "client", "backend")
	}
	for i := range from.Backends {
		if b := &from.Backends[i]; b.Kind() == backend.Requests {
			addHost("backend "+b.Name, b.HostHeader, b.URL)
		}
	}
	unknown := &url.URL{Scheme: "http"} // stands for a URL from a policy or a node file
	for i := range from.APIs {
		if a := &from.APIs[i]; a.Backend == "" || len(from.BaseURLs) > 0 {
			addHost("API "+a.Name, a.HostHeader, cmp.Or(a.URL, unknown))
		}
	}
	if len(from.APIs) == 0 {
		if len(from.Listeners) > 0 || !slices.ContainsFunc(from.Gateways, func(g Gateway) bool { return g.Registered }) {
			return
		}
		addHost("gateway.backend", from.HostHeader, unknown)
	}
	s.AddEither("disabling the last working application", from.Protective, "refused", "warning")
	s.AddEither("aborting a drill whose clients do not recover", from.Protective, "on", "off")
	s.AddEither("holding a plan for its probes, its trial, an exclusion or a lockout", from.Protective, "on", "off")
	s.AddEither("keeping one service from using up a gateway's limits", from.Protective, "on", "off")
	s.AddEither("a certificate file that loses a served name", from.Protective, "ignored", "loaded")
	s.AddEither("backends and name servers of a removed location", from.Protective, "deleted", "kept")
	s.AddEither("waiting for the standby after a restart without a witness", from.Protective, "on", "off")
	s.AddEither("URLs of a pool in cache keys", from.Protective, "on", "off")
	s.AddEither("default of apis[].secondAttempt", from.SecondAttempt, "true", "false")
	s.AddEither("adding Via and traceparent", from.Transparent, "off", "on")
	s.AddEither("forwarding control characters and dot segments in paths", from.Transparent, "on", "off")
}

func (s *EditionSettings) addProfiles(from *Service) {
	for id := range routing.ProfileID(len(from.Plan.Profiles)) {
		p := &from.Plan.Profiles[id]
		s.Add("DNS name "+from.HostOf(p.Name), "served")
		if of := " of profile " + string(p.Name); !from.Derived[p.Name] && !from.Unused(id) {
			s.AddEither("failback"+of, from.ManualFailback[p.Name], "manual", "auto")
			s.Add("steering"+of, p.Steering)
			s.Add("ttl"+of, p.TTL)
			s.Add("clientCacheTime"+of, from.FollowTime(id))
		}
	}
}

func (s *EditionSettings) addCheck(owner string, t *healthprobe.Target) {
	c := &t.Check
	s.Add("probe interval of "+owner, c.Interval)
	s.Add("probe timeout of "+owner, c.Timeout)
	s.Add("tolerated failures of "+owner, c.Tolerated)
	s.AddEither("fastInterval of "+owner, c.FastInterval > 0, c.FastInterval, "off")
	s.addRequest(owner, c)
	for i := range t.Additional {
		s.addRequest(fmt.Sprintf("%s, additionalChecks[%d]", owner, i), &t.Additional[i].Check)
	}
}

func (s *EditionSettings) addRequest(owner string, c *healthprobe.Check) {
	var headers, statuses []string
	for _, h := range c.Headers {
		headers = append(headers, h.Name)
	}
	for _, r := range c.Ranges {
		text := fmt.Sprint(r.Min)
		if r.Max != r.Min {
			text = fmt.Sprintf("%d-%d", r.Min, r.Max)
		}
		statuses = append(statuses, text)
	}
	s.Add("probe path of "+owner, cmp.Or(c.Path, "none"))
	s.Add("probe Host of "+owner, cmp.Or(c.Host, "none"))
	s.Add("probe headers of "+owner, cmp.Or(strings.Join(headers, ", "), "none"))
	s.Add("expected statuses of "+owner, cmp.Or(strings.Join(statuses, ", "), "200"))
}
