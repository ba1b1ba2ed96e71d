package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/configs/netparse"
	"meridian/configs/timezone"
	"meridian/configs/yamldoc"
	"meridian/internal/autoscale"
	"meridian/internal/autoscale/driver"
	"meridian/routing"
)

// Autoscale is the autoscale setting of one location.
type Autoscale struct {
	Setting  autoscale.Setting
	Disabled bool             // the setting is displayed but does not scale
	Webhooks []driver.Webhook // notified of every change
}

// Acts reports whether the setting exists and is enabled. a may be nil.
func (a *Autoscale) Acts() bool { return a != nil && !a.Disabled }

// autoscaleCompiler compiles the autoscale settings.
type autoscaleCompiler struct {
	*compiler
	secrets   *secretCompiler
	locations *locationCompiler
}

// compile compiles the autoscale settings.
func (c *autoscaleCompiler) compile() {
	c.out.Autoscale = map[routing.LocationName]*Autoscale{}
	names := map[string]int{}
	for i := range c.doc.Autoscale {
		d, p := &c.doc.Autoscale[i], yamldoc.Top("autoscale").Item(i)
		c.r.Unique(names, lower(d.Name), i, p.Key("name"), "%s is already the name of autoscale[%d]; names must be unique", yamldoc.Quote(d.Name))
		setting := Autoscale{
			Setting:  autoscale.Setting{Name: d.Name, Profiles: c.autoscaleProfiles(d.Profiles, p.Key("profiles"))},
			Disabled: !yamldoc.Or(d.Enabled, true),
			Webhooks: c.webhooks(d.Notifications, p.Key("notifications")),
		}
		c.assignSetting(&setting, c.scaledLocations(d, p), p)
	}
	for i := range c.out.Regions {
		r := &c.out.Regions[i]
		at := slices.IndexFunc(c.doc.Locations, func(l LocationDocument) bool { return l.id() == r.Name })
		if c.out.Autoscale[r.Name] != nil && c.doc.Locations[at].SlowStart == nil {
			r.Warmup = time.Minute // default slow start for locations whose units change automatically
		}
	}
	c.checkSampleCount()
}

// checkSampleCount limits the number of metric samples, because every node stores those
// of all locations.
func (c *autoscaleCompiler) checkSampleCount() {
	const most = 1_000_000 // 56 MB
	n := 0
	for _, a := range c.out.Autoscale {
		for series, window := range a.Setting.Windows() {
			n += int(window / max(1, series.Grain))
		}
	}
	if p := yamldoc.Top("autoscale"); n > most && !c.r.HasErrorWithin(p) {
		c.r.Fail(p, "the rules need %d samples across all locations, but the limit is %d; use a longer timeGrain or a shorter timeWindow", n, most)
	}
}

// scaledLocations returns the locations that a setting selects, either with its
// locations key or, as in Azure, with the dimensions of its rules. It returns nil if
// the setting applies to all locations.
func (c *autoscaleCompiler) scaledLocations(d *AutoscaleDocument, p *yamldoc.Path) map[routing.LocationName]bool {
	var only map[routing.LocationName]bool
	if d.Locations != nil {
		only = c.locations.allDeclared(d.Locations, p.Key("locations"))
	}
	for i := range d.Profiles {
		for j := range d.Profiles[i].Rules {
			t, at := &d.Profiles[i].Rules[j].MetricTrigger, p.Key("profiles").Item(i).Key("rules").Item(j).Key("metricTrigger")
			list, key := t.Dimensions, "dimensions"
			if len(list) == 0 {
				list, key = t.PortalDimensions, "Dimensions"
			}
			for k := range list {
				values := at.Key(key).Item(k).Key("Values")
				measured := c.locations.allDeclared(list[k].Values, values)
				if only == nil {
					only = measured
				} else if !maps.Equal(only, measured) {
					c.r.Fail(values, "must list the same locations as the autoscale setting, because each location is scaled by its own metrics")
				}
			}
		}
	}
	return only
}

// assignSetting assigns a setting to the locations in only, or to all locations if only
// is nil. The number of units in a location must be a multiple of its number of zones.
func (c *autoscaleCompiler) assignSetting(setting *Autoscale, only map[routing.LocationName]bool, p *yamldoc.Path) {
	var covered []*LocationDocument
	zoned := map[int]string{0: ""} // one example location for each number of zones
	for i := range c.doc.Locations {
		l := &c.doc.Locations[i]
		id := l.id()
		if c.locations.hasInvalidName(yamldoc.Top("locations").Item(i)) || only != nil && !only[id] {
			continue
		}
		if other := c.out.Autoscale[id]; other != nil {
			c.r.Fail(p.Key("locations"), "setting %s applies to location %s, but so does setting %s; a location can have only one autoscale setting",
				yamldoc.Quote(setting.Setting.Name), yamldoc.Quote(l.Name), yamldoc.Quote(other.Setting.Name))
			continue
		}
		own := *setting
		own.Setting.Multiple = len(l.Zones)
		c.out.Autoscale[id] = &own
		covered, zoned[len(l.Zones)] = append(covered, l), l.Name
	}
	c.checkSetting(setting.Setting, zoned, p)
	if len(c.doc.Locations) == 0 {
		c.r.Fail(p, "the service has no locations to scale; add them under locations")
	}
	for _, l := range covered {
		if !setting.Disabled {
			c.checkCapacity(&setting.Setting, l, p)
		}
	}
}

// checkSetting validates a setting once for each distinct number of zones among its
// locations, and reports at most one problem per key.
func (c *autoscaleCompiler) checkSetting(s autoscale.Setting, zoned map[int]string, p *yamldoc.Path) {
	broken, reported := c.r.HasErrorWithin(p), map[string]bool{}
	for _, s.Multiple = range slices.Sorted(maps.Keys(zoned)) {
		for _, issue := range s.Check() {
			at := p.Below(issue.Path)
			given := c.r.Has(at)
			switch {
			case issue.Warning && broken, !given && c.r.HasErrorWithin(at.Up): // caused by an error that was already reported
			case !issue.Warning && s.Multiple > 1: // an error that does not depend on zones was reported in an earlier iteration
				c.r.Fail(at, "%s (for %s)", issue.Problem, yamldoc.Quote(zoned[s.Multiple]))
			case !issue.Warning:
				c.r.Fail(at, "%s", issue.Problem)
			case !reported[issue.Path]:
				c.r.Warn(at, "%s", issue.Problem)
				reported[issue.Path] = true
			}
		}
	}
}

// checkCapacity checks the limits of a setting against the sku and minHealthyGateways
// of a location.
func (c *autoscaleCompiler) checkCapacity(s *autoscale.Setting, l *LocationDocument, p *yamldoc.Path) {
	normal := l.SKU.Capacity == 0
	for i := range s.Profiles {
		profile, at := &s.Profiles[i], p.Key("profiles").Item(i).Key("capacity")
		if l.SKU.Maximum != 0 && profile.Maximum > l.SKU.Maximum {
			c.r.Fail(at.Key("maximum"), "%d is greater than %d, the sku.maximum of location %s", profile.Maximum, l.SKU.Maximum, yamldoc.Quote(l.Name))
		}
		if len(l.Gateways) == 0 && profile.Minimum < l.MinHealthyGateways {
			c.r.Fail(at.Key("minimum"), "%d is less than %d, the minHealthyGateways of location %s, so scaling in could make the location unhealthy",
				profile.Minimum, l.MinHealthyGateways, yamldoc.Quote(l.Name))
		}
		normal = normal || profile.Minimum <= l.SKU.Capacity && l.SKU.Capacity <= profile.Maximum
	}
	if !normal && !c.r.HasErrorWithin(p) {
		c.r.Fail(p.Key("profiles"), "location %s has sku.capacity %d, but no profile allows that number; it must be between the minimum and maximum of at least one profile",
			yamldoc.Quote(l.Name), l.SKU.Capacity)
	}
}

func (c *autoscaleCompiler) autoscaleProfiles(docs []AutoscaleProfileDocument, p *yamldoc.Path) []autoscale.Profile {
	var out []autoscale.Profile
	names := map[string]int{}
	for i := range docs {
		d, at := &docs[i], p.Item(i)
		c.r.Unique(names, lower(d.Name), i, at.Key("name"), "%s is already the name of profiles[%d]; names must be unique within a setting", yamldoc.Quote(d.Name))
		least := cmp.Or(d.Capacity.Minimum, 1)
		profile := autoscale.Profile{Name: d.Name, Minimum: least, Maximum: d.Capacity.Maximum, Default: cmp.Or(d.Capacity.Default, least)}
		for j := range d.Rules {
			profile.Rules = append(profile.Rules, c.autoscaleRule(&d.Rules[j], at.Key("rules").Item(j)))
		}
		if d.FixedDate != nil {
			profile.Date = c.fixedDate(d.FixedDate, at.Key("fixedDate"))
		}
		if d.Recurrence != nil {
			profile.Weekly = c.weekly(&d.Recurrence.Schedule, at.Key("recurrence").Key("schedule"))
		}
		out = append(out, profile)
	}
	return out
}

func (c *autoscaleCompiler) fixedDate(d *AutoscaleDateDocument, p *yamldoc.Path) *autoscale.Date {
	zone := yamldoc.Parsed(c.r, d.TimeZone, p.Key("timeZone"), timezone.Parse)
	moment := func(text string) (time.Time, error) { return timezone.ParseLocal(text, zone) }
	return &autoscale.Date{Start: yamldoc.Parsed(c.r, d.Start, p.Key("start"), moment), End: yamldoc.Parsed(c.r, d.End, p.Key("end"), moment)}
}

func (c *autoscaleCompiler) weekly(d *AutoscaleScheduleDocument, p *yamldoc.Path) *autoscale.Weekly {
	out := &autoscale.Weekly{Zone: yamldoc.Parsed(c.r, d.TimeZone, p.Key("timeZone"), timezone.Parse), Days: c.weekdays(d.Days, p.Key("days"))}
	if len(d.Hours) == 0 {
		c.r.Fail(p.Key("hours"), "must contain one hour between 0 and 23")
		return out
	}
	out.Hour = d.Hours[0]
	if len(d.Minutes) > 0 {
		out.Minute = d.Minutes[0]
	}
	return out
}

func (c *autoscaleCompiler) autoscaleRule(d *AutoscaleRuleDocument, p *yamldoc.Path) autoscale.Rule {
	t, a := &d.MetricTrigger, &d.ScaleAction
	merges := map[string]autoscale.Merge{
		"": autoscale.Average, "Average": autoscale.Average, "Min": autoscale.Minimum, "Minimum": autoscale.Minimum,
		"Max": autoscale.Maximum, "Maximum": autoscale.Maximum, "Sum": autoscale.Total, "Total": autoscale.Total,
		"Count": autoscale.Count, "Last": autoscale.Last,
	}
	return autoscale.Rule{
		Series:      c.series(t, p.Key("metricTrigger")),
		Window:      time.Duration(yamldoc.Or(t.TimeWindow, yamldoc.Duration(30*time.Minute))),
		Statistic:   merges[t.Statistic],
		Aggregation: merges[t.TimeAggregation],
		Operator: map[string]autoscale.Operator{
			"GreaterThan": autoscale.GreaterThan, "GreaterThanOrEqual": autoscale.GreaterThanOrEqual,
			"LessThan": autoscale.LessThan, "LessThanOrEqual": autoscale.LessThanOrEqual,
			"Equals": autoscale.Equals, "NotEquals": autoscale.NotEquals,
		}[t.Operator],
		Threshold: yamldoc.Or(t.Threshold, 0),
		PerUnit:   t.DividePerInstance,
		Action: autoscale.Action{
			Direction: map[string]autoscale.Direction{"Increase": autoscale.Increase, "Decrease": autoscale.Decrease}[a.Direction],
			Change: map[string]autoscale.Change{
				"": autoscale.ChangeCount, "ChangeCount": autoscale.ChangeCount,
				"PercentChangeCount": autoscale.PercentChangeCount, "ExactCount": autoscale.ExactCount,
			}[a.Type],
			Value:    cmp.Or(a.Value, 1),
			Cooldown: time.Duration(yamldoc.Or(a.Cooldown, yamldoc.Duration(5*time.Minute))),
		},
	}
}

// series compiles the source of a rule's metric, which is either a built-in metric or a
// Prometheus query.
func (c *autoscaleCompiler) series(d *AutoscaleTriggerDocument, p *yamldoc.Path) autoscale.Series {
	out := autoscale.Series{Grain: time.Duration(yamldoc.Or(d.TimeGrain, yamldoc.Duration(time.Minute)))}
	switch q := d.Prometheus; {
	case (d.MetricName == "") == (q == nil):
		if !c.r.HasErrorWithin(p) {
			c.r.Fail(p, "exactly one of metricName and prometheus must be set")
		}
	case q == nil:
		out.Metric = yamldoc.Parsed(c.r, d.MetricName, p.Key("metricName"), parseMetric)
	default:
		at := p.Key("prometheus")
		if out.URL, out.Query = q.URL, q.Query; q.URL != "" && !netparse.ValidWebURL(q.URL) {
			c.r.Fail(at.Key("url"), "%s must be a URL such as http://prometheus.example.com:9090, without credentials or a fragment", netparse.QuoteURL(q.URL))
		}
		if a := q.Authorization; a != nil {
			out.Scheme, out.Secret = cmp.Or(a.Scheme, "Bearer"), a.Secret
			if !httpguts.ValidHeaderFieldName(out.Scheme) {
				c.r.Fail(at.Key("authorization").Key("scheme"), "%s must be an authentication scheme such as Bearer or Basic", yamldoc.Quote(a.Scheme))
			}
			c.secrets.value(a.Secret, at.Key("authorization").Key("secret"))
		}
	}
	return out
}

// parseMetric returns the canonical name of a built-in metric, ignoring case.
func parseMetric(name string) (string, error) {
	known := autoscale.Metrics()
	i := slices.IndexFunc(known, func(m string) bool { return strings.EqualFold(m, name) })
	if i < 0 {
		return "", fmt.Errorf("%s is not a built-in metric (other metrics need a prometheus query); %s", yamldoc.Quote(name), suggest(name, known, "metrics"))
	}
	return known[i], nil
}

// webhooks compiles the webhooks of an autoscale setting.
func (c *autoscaleCompiler) webhooks(docs []AutoscaleNotificationDocument, p *yamldoc.Path) []driver.Webhook {
	var out []driver.Webhook
	for i := range docs {
		at := p.Item(i)
		if m := docs[i].Email; m != nil && (m.SendToSubscriptionAdministrator || m.SendToSubscriptionCoAdministrators || len(m.CustomEmails) > 0) {
			c.r.Warn(at.Key("email"), "email notifications are not supported; use a webhook to a service that sends email")
		}
		for j, d := range docs[i].Webhooks {
			uri := at.Key("webhooks").Item(j).Key("serviceUri")
			url := c.secrets.expand(d.ServiceURI, uri)
			if url == d.ServiceURI && url != "" { // a URL with a named value is not validated, because the value may be a secret
				yamldoc.Parsed(c.r, url, uri, netparse.ServiceURI)
			}
			out = append(out, driver.Webhook{URL: url, Properties: d.Properties, Timeout: WebhookTimeout})
		}
	}
	return out
}

// WebhookTimeout is the default timeout for webhook requests.
const WebhookTimeout = 10 * time.Second
