package configs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/timezone"
	"meridian/configs/yamldoc"
	"meridian/internal/drill"
	"meridian/internal/text/calendar"
	"meridian/routing"
)

// Limits for the duration of a drill.
const (
	minDrill = time.Minute
	maxDrill = 24 * time.Hour
)

// drillCompiler compiles the scheduled drills.
type drillCompiler struct {
	*compiler
	locations *locationCompiler
	profiles  *profileCompiler
}

// compile converts the scheduled drills.
func (c *drillCompiler) compile() {
	taken := map[string]int{}
	for i := range c.doc.Drills {
		d, p := &c.doc.Drills[i], yamldoc.Top("drills").Item(i)
		name := lower(d.Name)
		c.uniqueLabel(name, taken, i, p.Key("name"))
		out := drill.Schedule{
			Spec: drill.Spec{
				Schedule: name, Mode: drill.Mode(cmp.Or(d.Mode, string(drill.Drain))),
				For: time.Duration(yamldoc.Or(d.For, 0)), Share: float64(d.Share%100) / 100,
				Hypothesis: c.hypothesis(&d.Hypothesis, p.Key("hypothesis")),
				Signals: drill.Signals{
					Block: c.signals(d.Signals.Block, p.Key("signals").Key("block")),
					Abort: c.signals(d.Signals.Abort, p.Key("signals").Key("abort")),
				},
				Reason: "schedule " + name, By: "schedule " + name, AllowDeposing: d.AllowDeposing,
			},
			Window: c.window(&d.Window, p.Key("window")),
		}
		if !c.r.HasError(p.Key("location")) {
			out.Spec.Location = c.locations.declared(d.Location, p.Key("location"))
		}
		if d.Profile != "" {
			out.Spec.Profile = c.profileIn(d.Profile, out.Spec.Location, p.Key("profile"))
		}
		if out.Spec.Mode == drill.Outage && out.Spec.Portion() < 1 {
			c.r.Fail(p.Key("share"), "%d%% is not allowed in outage mode, which affects all clients of the location", d.Share)
		}
		if out.Spec.Mode != drill.Outage && d.Hypothesis.MaxDetectionTime != nil {
			c.r.Fail(p.Key("hypothesis").Key("maxDetectionTime"), "needs mode: outage, because the other modes skip detection")
		}
		if d.For != nil {
			c.r.CheckDuration(out.Spec.For, minDrill, min(maxDrill, out.Window.Duration), p.Key("for"))
		}
		for j := range d.Blocked {
			out.Blocked = append(out.Blocked, c.blocked(&d.Blocked[j], out.Window.Zone, p.Key("blocked").Item(j)))
		}
		c.out.Drills = append(c.out.Drills, out)
	}
}

// profileIn resolves the profile of a drill, which needs an endpoint in the location.
func (c *drillCompiler) profileIn(text string, location routing.LocationName, p *yamldoc.Path) routing.ProfileName {
	name := c.profileName(text)
	id, known := c.profiles.byName[name]
	if !known || c.out.Derived[name] {
		c.r.Fail(p, "%s is not a profile of this document", yamldoc.Quote(text))
		return name
	}
	if location != "" && !c.out.hasEndpointIn(routing.ProfileID(id), location) {
		c.r.Fail(p, "no endpoint of profile %s belongs to location %s", yamldoc.Quote(text), location)
	}
	return name
}

// window compiles the weekly time window of a drill.
func (c *drillCompiler) window(d *WindowDocument, p *yamldoc.Path) drill.Window {
	if c.r.HasError(p) {
		return drill.Window{Zone: time.UTC}
	}
	out := drill.Window{Duration: time.Duration(yamldoc.Or(d.Duration, 0)), Days: c.weekdays(d.Days, p.Key("days"))}
	if d.Duration != nil {
		c.r.CheckDuration(out.Duration, minDrill, maxDrill, p.Key("duration"))
	}
	out.Zone = yamldoc.Parsed(c.r, d.TimeZone, p.Key("timeZone"), timezone.Parse)
	const layout = "15:04"
	at, err := time.Parse(layout, d.Start)
	if err != nil || len(d.Start) != len(layout) {
		c.r.Fail(p.Key("start"), "%s must be a time of day between 00:00 and 23:59", yamldoc.Quote(d.Start))
		return out
	}
	out.Start = time.Duration(at.Hour())*time.Hour + time.Duration(at.Minute())*time.Minute
	return out
}

// weekdays converts day names to weekdays, sorted from Sunday.
func (c *compiler) weekdays(names []string, p *yamldoc.Path) []time.Weekday {
	var out []time.Weekday
	for day := time.Sunday; day <= time.Saturday; day++ {
		if slices.Contains(names, day.String()) {
			out = append(out, day)
		}
	}
	if len(names) == 0 {
		c.r.Fail(p, "must list at least one day")
	}
	for i, day := range names {
		if slices.Contains(names[:i], day) && day != "" {
			c.r.Fail(p.Item(i), "%s is listed twice", day)
		}
	}
	return out
}

// blocked compiles a date range during which a drill does not start.
func (c *drillCompiler) blocked(d *BlockedDocument, zone *time.Location, p *yamldoc.Path) drill.Interval {
	from, to := yamldoc.Parsed(c.r, d.From, p.Key("from"), parseDay), yamldoc.Parsed(c.r, d.To, p.Key("to"), parseDay)
	if !from.IsZero() && !to.IsZero() && to.Before(from) {
		c.r.Fail(p.Key("to"), "the last day %s is before the first day %s", d.To, d.From)
	}
	return drill.Days(calendar.DayOf(from, time.UTC), calendar.DayOf(to, time.UTC), zone)
}

// parseDay parses a date of the form 2026-12-20.
func parseDay(text string) (time.Time, error) {
	t, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return time.Time{}, fmt.Errorf("%s must be a date such as 2026-12-20", yamldoc.Quote(text))
	}
	return t, nil
}

func (c *drillCompiler) hypothesis(d *HypothesisDocument, p *yamldoc.Path) drill.Hypothesis {
	out := drill.Hypothesis{
		MaxErrorRate:    d.MaxErrorRate,
		MaxShiftSeconds: c.timeLimit(d.MaxShiftTime, time.Second, p.Key("maxShiftTime")),
		MaxP99Millis:    c.timeLimit(d.MaxP99, time.Millisecond, p.Key("maxP99")),

		MaxDetectionSeconds: c.timeLimit(d.MaxDetectionTime, time.Second, p.Key("maxDetectionTime")),
		MaxDNSSeconds:       c.timeLimit(d.MaxDNSTime, time.Second, p.Key("maxDnsTime")),
		MaxRecoverySeconds:  c.timeLimit(d.MaxRecoveryTime, time.Second, p.Key("maxRecoveryTime")),
	}
	if d.MaxErrors != nil {
		out.MaxErrors = new(uint64(max(0, *d.MaxErrors)))
	}
	return out
}

// timeLimit converts a limit of a hypothesis to the given unit. It returns nil if the
// limit is not set.
func (c *drillCompiler) timeLimit(d *yamldoc.Duration, unit time.Duration, p *yamldoc.Path) *float64 {
	if d == nil {
		return nil
	}
	c.r.CheckDuration(time.Duration(*d), time.Millisecond, 24*time.Hour, p)
	return new(float64(*d) / float64(unit))
}

// signals converts the signals of a drill.
func (c *drillCompiler) signals(docs []SignalDocument, p *yamldoc.Path) []drill.Signal {
	var out []drill.Signal
	taken := map[string]int{}
	for i := range docs {
		d, at := &docs[i], p.Item(i)
		c.uniqueLabel(lower(d.Name), taken, i, at.Key("name"))
		s := drill.Signal{
			Name: lower(d.Name), URL: d.URL, Metric: d.Metric, Op: d.Op, Threshold: yamldoc.Or(d.Threshold, 0),
			Every: time.Duration(yamldoc.Or(d.Every, yamldoc.Duration(time.Second))), Failures: cmp.Or(d.Failures, 2),
		}
		c.r.CheckDuration(s.Every, time.Second, time.Minute, at.Key("every"))
		if c.checkSignal(d, at); d.URL != "" {
			s.Status = cmp.Or(d.Status, 200)
		}
		out = append(out, s)
	}
	return out
}

// checkSignal checks that a signal has either a URL or a metric, and only the keys that
// belong to it.
func (c *drillCompiler) checkSignal(d *SignalDocument, p *yamldoc.Path) {
	switch {
	case c.r.HasErrorWithin(p):
	case (d.URL == "") == (d.Metric == ""):
		c.r.Fail(p, "signal %s must have exactly one of url and metric", yamldoc.Quote(d.Name))
	case d.URL != "":
		if d.Op != "" || d.Threshold != nil {
			c.r.Fail(p, "signal %s has a url, so it cannot have op or threshold; those keys require metric",
				yamldoc.Quote(d.Name))
		}
		if !netparse.ValidWebURL(d.URL) {
			c.r.Fail(p.Key("url"), "%s must be an http or https URL without credentials or a fragment", netparse.QuoteURL(d.URL))
		}
	default:
		if d.Status != 0 {
			c.r.Fail(p.Key("status"), "%d cannot be used with metric; status requires url", d.Status)
		}
		if d.Op == "" || d.Threshold == nil {
			c.r.Fail(p, "signal %s has a metric, so it needs both op and threshold", yamldoc.Quote(d.Name))
		}
	}
}
