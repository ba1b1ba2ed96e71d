package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/internal/autoscale"
	"meridian/internal/autoscale/driver"
	"meridian/internal/text/calendar"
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

// autoscale compiles the autoscale settings.
func (c *compiler) autoscale() {
	c.out.Autoscale = map[routing.LocationName]*Autoscale{}
	names := map[string]int{}
	for i := range c.doc.Autoscale {
		d, p := &c.doc.Autoscale[i], top("autoscale").item(i)
		c.r.unique(names, lower(d.Name), i, p.key("name"), "%s is already the name of autoscale[%d]; names must be unique", quote(d.Name))
		setting := Autoscale{
			Setting:  autoscale.Setting{Name: d.Name, Profiles: c.autoscaleProfiles(d.Profiles, p.key("profiles"))},
			Disabled: !orDefault(d.Enabled, true),
			Webhooks: c.webhooks(d.Notifications, p.key("notifications")),
		}
		c.assignSetting(&setting, c.scaledLocations(d, p), p)
	}
	for i := range c.out.Regions {
		r := &c.out.Regions[i]
		if c.out.Autoscale[r.Name] != nil && c.doc.Locations[locationAt(c.doc, r.Name)].SlowStart == nil {
			r.Warmup = time.Minute // default slow start for locations whose units change automatically
		}
	}
	c.checkSampleCount()
}

// checkSampleCount limits the number of metric samples, because every node stores those
// of all locations.
func (c *compiler) checkSampleCount() {
	const most = 1_000_000 // 56 MB
	n := 0
	for _, a := range c.out.Autoscale {
		for series, window := range a.Setting.Windows() {
			n += int(window / max(1, series.Grain))
		}
	}
	if p := top("autoscale"); n > most && !c.r.hasErrorWithin(p) {
		c.r.fail(p, "the rules need %d samples across all locations, but the limit is %d; use a longer timeGrain or a shorter timeWindow", n, most)
	}
}

// scaledLocations returns the locations that a setting selects, either with its
// locations key or, as in Azure, with the dimensions of its rules. It returns nil if
// the setting applies to all locations.
func (c *compiler) scaledLocations(d *AutoscaleDocument, p *path) map[routing.LocationName]bool {
	var only map[routing.LocationName]bool
	if d.Locations != nil {
		only = c.allDeclared(d.Locations, p.key("locations"))
	}
	for i := range d.Profiles {
		for j := range d.Profiles[i].Rules {
			t, at := &d.Profiles[i].Rules[j].MetricTrigger, p.key("profiles").item(i).key("rules").item(j).key("metricTrigger")
			list, key := t.Dimensions, "dimensions"
			if len(list) == 0 {
				list, key = t.PortalDimensions, "Dimensions"
			}
			for k := range list {
				values := at.key(key).item(k).key("Values")
				measured := c.allDeclared(list[k].Values, values)
				if only == nil {
					only = measured
				} else if !maps.Equal(only, measured) {
					c.r.fail(values, "must list the same locations as the autoscale setting, because each location is scaled by its own metrics")
				}
			}
		}
	}
	return only
}

// assignSetting assigns a setting to the locations in only, or to all locations if only
// is nil. The number of units in a location must be a multiple of its number of zones.
func (c *compiler) assignSetting(setting *Autoscale, only map[routing.LocationName]bool, p *path) {
	var covered []*LocationDocument
	zoned := map[int]string{0: ""} // one example location for each number of zones
	for i := range c.doc.Locations {
		l := &c.doc.Locations[i]
		id := l.id()
		if c.hasInvalidName(top("locations").item(i)) || only != nil && !only[id] {
			continue
		}
		if other := c.out.Autoscale[id]; other != nil {
			c.r.fail(p.key("locations"), "setting %s applies to location %s, but so does setting %s; a location can have only one autoscale setting",
				quote(setting.Setting.Name), quote(l.Name), quote(other.Setting.Name))
			continue
		}
		own := *setting
		own.Setting.Multiple = len(l.Zones)
		c.out.Autoscale[id] = &own
		covered, zoned[len(l.Zones)] = append(covered, l), l.Name
	}
	c.checkSetting(setting.Setting, zoned, p)
	if len(c.doc.Locations) == 0 {
		c.r.fail(p, "the service has no locations to scale; add them under locations")
	}
	for _, l := range covered {
		if !setting.Disabled {
			c.checkCapacity(&setting.Setting, l, p)
		}
	}
}

// checkSetting validates a setting once for each distinct number of zones among its
// locations, and reports at most one problem per key.
func (c *compiler) checkSetting(s autoscale.Setting, zoned map[int]string, p *path) {
	broken, reported := c.r.hasErrorWithin(p), map[string]bool{}
	for _, s.Multiple = range slices.Sorted(maps.Keys(zoned)) {
		for _, issue := range s.Check() {
			at := p.below(issue.Path)
			_, given := c.r.root.find(at)
			switch {
			case issue.Warning && broken, !given && c.r.hasErrorWithin(at.up): // caused by an error that was already reported
			case !issue.Warning && s.Multiple > 1: // an error that does not depend on zones was reported in an earlier iteration
				c.r.fail(at, "%s (for %s)", issue.Problem, quote(zoned[s.Multiple]))
			case !issue.Warning:
				c.r.fail(at, "%s", issue.Problem)
			case !reported[issue.Path]:
				c.r.warn(at, "%s", issue.Problem)
				reported[issue.Path] = true
			}
		}
	}
}

// checkCapacity checks the limits of a setting against the sku and minHealthyGateways
// of a location.
func (c *compiler) checkCapacity(s *autoscale.Setting, l *LocationDocument, p *path) {
	normal := l.SKU.Capacity == 0
	for i := range s.Profiles {
		profile, at := &s.Profiles[i], p.key("profiles").item(i).key("capacity")
		if l.SKU.Maximum != 0 && profile.Maximum > l.SKU.Maximum {
			c.r.fail(at.key("maximum"), "%d is greater than %d, the sku.maximum of location %s", profile.Maximum, l.SKU.Maximum, quote(l.Name))
		}
		if len(l.Gateways) == 0 && profile.Minimum < l.MinHealthyGateways {
			c.r.fail(at.key("minimum"), "%d is less than %d, the minHealthyGateways of location %s, so scaling in could make the location unhealthy",
				profile.Minimum, l.MinHealthyGateways, quote(l.Name))
		}
		normal = normal || profile.Minimum <= l.SKU.Capacity && l.SKU.Capacity <= profile.Maximum
	}
	if !normal && !c.r.hasErrorWithin(p) {
		c.r.fail(p.key("profiles"), "location %s has sku.capacity %d, but no profile allows that number; it must be between the minimum and maximum of at least one profile",
			quote(l.Name), l.SKU.Capacity)
	}
}

func (c *compiler) autoscaleProfiles(docs []AutoscaleProfileDocument, p *path) []autoscale.Profile {
	var out []autoscale.Profile
	names := map[string]int{}
	for i := range docs {
		d, at := &docs[i], p.item(i)
		c.r.unique(names, lower(d.Name), i, at.key("name"), "%s is already the name of profiles[%d]; names must be unique within a setting", quote(d.Name))
		least := cmp.Or(d.Capacity.Minimum, 1)
		profile := autoscale.Profile{Name: d.Name, Minimum: least, Maximum: d.Capacity.Maximum, Default: cmp.Or(d.Capacity.Default, least)}
		for j := range d.Rules {
			profile.Rules = append(profile.Rules, c.autoscaleRule(&d.Rules[j], at.key("rules").item(j)))
		}
		if d.FixedDate != nil {
			profile.Date = c.fixedDate(d.FixedDate, at.key("fixedDate"))
		}
		if d.Recurrence != nil {
			profile.Weekly = c.weekly(&d.Recurrence.Schedule, at.key("recurrence").key("schedule"))
		}
		out = append(out, profile)
	}
	return out
}

func (c *compiler) fixedDate(d *AutoscaleDateDocument, p *path) *autoscale.Date {
	zone := parsed(c.r, d.TimeZone, p.key("timeZone"), parseTimeZone)
	moment := func(text string) (time.Time, error) { return parseLocalTime(text, zone) }
	return &autoscale.Date{Start: parsed(c.r, d.Start, p.key("start"), moment), End: parsed(c.r, d.End, p.key("end"), moment)}
}

// parseLocalTime parses a local date and time in zone. A UTC offset of zero is ignored,
// because Azure appends one regardless of the zone. Any other offset must match the
// zone's offset at that time.
func parseLocalTime(text string, zone *time.Location) (time.Time, error) {
	clock := strings.TrimSuffix(strings.TrimSuffix(text, "Z"), "+00:00")
	for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if t, err := time.Parse(layout, clock); err == nil {
			minute := time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute
			return calendar.DayOf(t, time.UTC).At(minute, zone).Add(time.Duration(t.Second()) * time.Second), nil
		}
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00"} {
		if t, err := time.Parse(layout, text); err == nil {
			if own := t.In(zone).Format("-07:00"); own != t.Format("-07:00") {
				return time.Time{}, fmt.Errorf("%s does not match timeZone, whose UTC offset at that time is %s; use that offset or omit it", quote(text), own)
			}
			return t.In(zone), nil
		}
	}
	return time.Time{}, fmt.Errorf("%s must be a local date and time in timeZone, such as 2026-12-24T18:00", quote(text))
}

func (c *compiler) weekly(d *AutoscaleScheduleDocument, p *path) *autoscale.Weekly {
	out := &autoscale.Weekly{Zone: parsed(c.r, d.TimeZone, p.key("timeZone"), parseTimeZone), Days: c.weekdays(d.Days, p.key("days"))}
	if len(d.Hours) == 0 {
		c.r.fail(p.key("hours"), "must contain one hour between 0 and 23")
		return out
	}
	out.Hour = d.Hours[0]
	if len(d.Minutes) > 0 {
		out.Minute = d.Minutes[0]
	}
	return out
}

func (c *compiler) autoscaleRule(d *AutoscaleRuleDocument, p *path) autoscale.Rule {
	t, a := &d.MetricTrigger, &d.ScaleAction
	merges := map[string]autoscale.Merge{
		"": autoscale.Average, "Average": autoscale.Average, "Min": autoscale.Minimum, "Minimum": autoscale.Minimum,
		"Max": autoscale.Maximum, "Maximum": autoscale.Maximum, "Sum": autoscale.Total, "Total": autoscale.Total,
		"Count": autoscale.Count, "Last": autoscale.Last,
	}
	return autoscale.Rule{
		Series:      c.series(t, p.key("metricTrigger")),
		Window:      time.Duration(orDefault(t.TimeWindow, Duration(30*time.Minute))),
		Statistic:   merges[t.Statistic],
		Aggregation: merges[t.TimeAggregation],
		Operator: map[string]autoscale.Operator{
			"GreaterThan": autoscale.GreaterThan, "GreaterThanOrEqual": autoscale.GreaterThanOrEqual,
			"LessThan": autoscale.LessThan, "LessThanOrEqual": autoscale.LessThanOrEqual,
			"Equals": autoscale.Equals, "NotEquals": autoscale.NotEquals,
		}[t.Operator],
		Threshold: orDefault(t.Threshold, 0),
		PerUnit:   t.DividePerInstance,
		Action: autoscale.Action{
			Direction: map[string]autoscale.Direction{"Increase": autoscale.Increase, "Decrease": autoscale.Decrease}[a.Direction],
			Change: map[string]autoscale.Change{
				"": autoscale.ChangeCount, "ChangeCount": autoscale.ChangeCount,
				"PercentChangeCount": autoscale.PercentChangeCount, "ExactCount": autoscale.ExactCount,
			}[a.Type],
			Value:    cmp.Or(a.Value, 1),
			Cooldown: time.Duration(orDefault(a.Cooldown, Duration(5*time.Minute))),
		},
	}
}

// series compiles the source of a rule's metric, which is either a built-in metric or a
// Prometheus query.
func (c *compiler) series(d *AutoscaleTriggerDocument, p *path) autoscale.Series {
	out := autoscale.Series{Grain: time.Duration(orDefault(d.TimeGrain, Duration(time.Minute)))}
	switch q := d.Prometheus; {
	case (d.MetricName == "") == (q == nil):
		if !c.r.hasErrorWithin(p) {
			c.r.fail(p, "exactly one of metricName and prometheus must be set")
		}
	case q == nil:
		out.Metric = parsed(c.r, d.MetricName, p.key("metricName"), parseMetric)
	default:
		at := p.key("prometheus")
		if out.URL, out.Query = q.URL, q.Query; q.URL != "" && !validWebURL(q.URL) {
			c.r.fail(at.key("url"), "%s must be a URL such as http://prometheus.example.com:9090, without credentials or a fragment", quoteURL(q.URL))
		}
		if a := q.Authorization; a != nil {
			out.Scheme, out.Secret = cmp.Or(a.Scheme, "Bearer"), a.Secret
			if !httpguts.ValidHeaderFieldName(out.Scheme) {
				c.r.fail(at.key("authorization").key("scheme"), "%s must be an authentication scheme such as Bearer or Basic", quote(a.Scheme))
			}
			c.secret(a.Secret, at.key("authorization").key("secret"))
		}
	}
	return out
}

// parseMetric returns the canonical name of a built-in metric, ignoring case.
func parseMetric(name string) (string, error) {
	known := autoscale.Metrics()
	i := slices.IndexFunc(known, func(m string) bool { return strings.EqualFold(m, name) })
	if i < 0 {
		return "", fmt.Errorf("%s is not a built-in metric (other metrics need a prometheus query); %s", quote(name), suggest(name, known, "metrics"))
	}
	return known[i], nil
}

// webhooks compiles the webhooks of an autoscale setting.
func (c *compiler) webhooks(docs []AutoscaleNotificationDocument, p *path) []driver.Webhook {
	var out []driver.Webhook
	for i := range docs {
		at := p.item(i)
		if m := docs[i].Email; m != nil && (m.SendToSubscriptionAdministrator || m.SendToSubscriptionCoAdministrators || len(m.CustomEmails) > 0) {
			c.r.warn(at.key("email"), "email notifications are not supported; use a webhook to a service that sends email")
		}
		for j, d := range docs[i].Webhooks {
			uri := at.key("webhooks").item(j).key("serviceUri")
			url := c.expandNamedValues(d.ServiceURI, uri)
			if url == d.ServiceURI && url != "" { // a URL with a named value is not validated, because the value may be a secret
				parsed(c.r, url, uri, parseServiceURI)
			}
			out = append(out, driver.Webhook{URL: url, Properties: d.Properties, Timeout: webhookTimeout})
		}
	}
	return out
}
