package configs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"meridian/internal/drill"
	"meridian/internal/text/calendar"
	"meridian/routing"
)

// Limits for the duration of a drill.
const (
	minDrill = time.Minute
	maxDrill = 24 * time.Hour
)

// drills converts the scheduled drills.
func (c *compiler) drills() {
	taken := map[string]int{}
	for i := range c.doc.Drills {
		d, p := &c.doc.Drills[i], top("drills").item(i)
		name := lower(d.Name)
		c.uniqueLabel(name, taken, i, p.key("name"))
		out := drill.Schedule{
			Spec: drill.Spec{
				Schedule: name, Mode: drill.Mode(cmp.Or(d.Mode, string(drill.Drain))),
				For: time.Duration(orDefault(d.For, 0)), Share: float64(d.Share%100) / 100,
				Hypothesis: c.hypothesis(&d.Hypothesis, p.key("hypothesis")),
				Signals: drill.Signals{
					Block: c.signals(d.Signals.Block, p.key("signals").key("block")),
					Abort: c.signals(d.Signals.Abort, p.key("signals").key("abort")),
				},
				Reason: "schedule " + name, By: "schedule " + name,
			},
			Window: c.window(&d.Window, p.key("window")),
		}
		if !c.r.hasError(p.key("location")) {
			out.Spec.Location = c.declared(d.Location, p.key("location"))
		}
		if d.Profile != "" {
			out.Spec.Profile = c.drilledProfile(d.Profile, out.Spec.Location, p.key("profile"))
		}
		if out.Spec.Mode == drill.Outage && out.Spec.Portion() < 1 {
			c.r.fail(p.key("share"), "%d%% is not allowed in outage mode, which affects all clients of the location", d.Share)
		}
		if out.Spec.Mode != drill.Outage && d.Hypothesis.MaxDetectionTime != nil {
			c.r.fail(p.key("hypothesis").key("maxDetectionTime"), "needs mode: outage, because the other modes skip detection")
		}
		if d.For != nil {
			c.r.checkDuration(out.Spec.For, minDrill, min(maxDrill, out.Window.Duration), p.key("for"))
		}
		for j := range d.Blocked {
			out.Blocked = append(out.Blocked, c.blocked(&d.Blocked[j], out.Window.Zone, p.key("blocked").item(j)))
		}
		c.out.Drills = append(c.out.Drills, out)
	}
}

// drilledProfile resolves the profile of a drill, which needs an endpoint in the location.
func (c *compiler) drilledProfile(text string, location routing.LocationName, p *path) routing.ProfileName {
	name := c.profileName(text)
	id, known := c.byName[name]
	if !known || c.out.Derived[name] {
		c.r.fail(p, "%s is not a profile of this document", quote(text))
		return name
	}
	for _, part := range routing.WalkProfiles(routing.ProfileID(id), c.children, nil) {
		if location == "" || slices.ContainsFunc(c.out.Plan.Profiles[part].Endpoints, func(e routing.Endpoint) bool { return e.Home() == location }) {
			return name
		}
	}
	c.r.fail(p, "no endpoint of profile %s belongs to location %s", quote(text), location)
	return name
}

// window compiles the weekly time window of a drill.
func (c *compiler) window(d *WindowDocument, p *path) drill.Window {
	if c.r.hasError(p) {
		return drill.Window{Zone: time.UTC}
	}
	out := drill.Window{Duration: time.Duration(orDefault(d.Duration, 0)), Days: c.weekdays(d.Days, p.key("days"))}
	if d.Duration != nil {
		c.r.checkDuration(out.Duration, minDrill, maxDrill, p.key("duration"))
	}
	out.Zone = parsed(c.r, d.TimeZone, p.key("timeZone"), parseTimeZone)
	const layout = "15:04"
	at, err := time.Parse(layout, d.Start)
	if err != nil || len(d.Start) != len(layout) {
		c.r.fail(p.key("start"), "%s must be a time of day between 00:00 and 23:59", quote(d.Start))
		return out
	}
	out.Start = time.Duration(at.Hour())*time.Hour + time.Duration(at.Minute())*time.Minute
	return out
}

// weekdays converts day names to weekdays, sorted from Sunday.
func (c *compiler) weekdays(names []string, p *path) []time.Weekday {
	var out []time.Weekday
	for day := time.Sunday; day <= time.Saturday; day++ {
		if slices.Contains(names, day.String()) {
			out = append(out, day)
		}
	}
	if len(names) == 0 {
		c.r.fail(p, "must list at least one day")
	}
	for i, day := range names {
		if slices.Contains(names[:i], day) && day != "" {
			c.r.fail(p.item(i), "%s is listed twice", day)
		}
	}
	return out
}

// blocked compiles a date range during which a drill does not start.
func (c *compiler) blocked(d *BlockedDocument, zone *time.Location, p *path) drill.Interval {
	from, to := parsed(c.r, d.From, p.key("from"), parseDay), parsed(c.r, d.To, p.key("to"), parseDay)
	if !from.IsZero() && !to.IsZero() && to.Before(from) {
		c.r.fail(p.key("to"), "the last day %s is before the first day %s", d.To, d.From)
	}
	return drill.Days(calendar.DayOf(from, time.UTC), calendar.DayOf(to, time.UTC), zone)
}

// parseDay parses a date of the form 2026-12-20.
func parseDay(text string) (time.Time, error) {
	t, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return time.Time{}, fmt.Errorf("%s must be a date such as 2026-12-20", quote(text))
	}
	return t, nil
}

func (c *compiler) hypothesis(d *HypothesisDocument, p *path) drill.Hypothesis {
	out := drill.Hypothesis{
		MaxErrorRate:    d.MaxErrorRate,
		MaxShiftSeconds: c.timeLimit(d.MaxShiftTime, time.Second, p.key("maxShiftTime")),
		MaxP99Millis:    c.timeLimit(d.MaxP99, time.Millisecond, p.key("maxP99")),

		MaxDetectionSeconds: c.timeLimit(d.MaxDetectionTime, time.Second, p.key("maxDetectionTime")),
		MaxDNSSeconds:       c.timeLimit(d.MaxDNSTime, time.Second, p.key("maxDnsTime")),
		MaxRecoverySeconds:  c.timeLimit(d.MaxRecoveryTime, time.Second, p.key("maxRecoveryTime")),
	}
	if d.MaxErrors != nil {
		out.MaxErrors = new(uint64(max(0, *d.MaxErrors)))
	}
	return out
}

// timeLimit converts a limit of a hypothesis to the given unit. It returns nil if the
// limit is not set.
func (c *compiler) timeLimit(d *Duration, unit time.Duration, p *path) *float64 {
	if d == nil {
		return nil
	}
	c.r.checkDuration(time.Duration(*d), time.Millisecond, 24*time.Hour, p)
	return new(float64(*d) / float64(unit))
}

// signals converts the signals of a drill.
func (c *compiler) signals(docs []SignalDocument, p *path) []drill.Signal {
	var out []drill.Signal
	taken := map[string]int{}
	for i := range docs {
		d, at := &docs[i], p.item(i)
		c.uniqueLabel(lower(d.Name), taken, i, at.key("name"))
		s := drill.Signal{
			Name: lower(d.Name), URL: d.URL, Metric: d.Metric, Op: d.Op, Threshold: orDefault(d.Threshold, 0),
			Every: time.Duration(orDefault(d.Every, Duration(time.Second))), Failures: cmp.Or(d.Failures, 2),
		}
		c.r.checkDuration(s.Every, time.Second, time.Minute, at.key("every"))
		if c.checkSignal(d, at); d.URL != "" {
			s.Status = cmp.Or(d.Status, 200)
		}
		out = append(out, s)
	}
	return out
}

// checkSignal checks that a signal has either a URL or a metric, and only the keys that
// belong to it.
func (c *compiler) checkSignal(d *SignalDocument, p *path) {
	switch {
	case c.r.hasErrorWithin(p):
	case (d.URL == "") == (d.Metric == ""):
		c.r.fail(p, "signal %s must have exactly one of url and metric", quote(d.Name))
	case d.URL != "":
		if d.Op != "" || d.Threshold != nil {
			c.r.fail(p, "signal %s has a url, so it cannot have op or threshold; those keys require metric", quote(d.Name))
		}
		if !validWebURL(d.URL) {
			c.r.fail(p.key("url"), "%s must be an http or https URL without credentials or a fragment", quoteURL(d.URL))
		}
	default:
		if d.Status != 0 {
			c.r.fail(p.key("status"), "%d cannot be used with metric; status requires url", d.Status)
		}
		if d.Op == "" || d.Threshold == nil {
			c.r.fail(p, "signal %s has a metric, so it needs both op and threshold", quote(d.Name))
		}
	}
}
