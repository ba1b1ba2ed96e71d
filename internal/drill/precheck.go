package drill

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/internal/catalogue"
	"meridian/routing"
)

// LocationState is the state of a location for the precheck.
type LocationState struct {
	Name     routing.LocationName
	Enabled  bool // true unless an operator has disabled the location
	Drilled  bool // true if a drill is running in the location
	Healthy  bool // true if the location's health status is up
	Internal bool // true if the location serves only internal clients
	// Nodes is the number of gateways that are reachable and not stopping.
	Nodes int
	// UnitRPS is the configured capacity of one gateway in requests per second, or 0 if unknown.
	UnitRPS float64
	// Load is the current number of requests per second from the location's clients.
	Load      float64
	LoadKnown bool
}

// PrecheckInput is the input of Precheck.
type PrecheckInput struct {
	Spec Spec
	Now  time.Time
	// Locations lists all locations. For a drill of one profile, it lists only that profile's
	// locations.
	Locations []LocationState
	// Elsewhere is true if the drilled profile can fail over to an available endpoint that belongs
	// to no location.
	Elsewhere bool
	// MinEnabled is the number of locations that must stay enabled, from the
	// safety.minEnabledLocations setting.
	MinEnabled int
	// Bypass allows the drill even if fewer than MinEnabled locations would stay enabled.
	Bypass bool
	// Running lists the active drills that affect the same clients. The drill being checked is
	// ignored if it is listed.
	Running []Spec
	// Blocked lists the periods in which drills are not allowed.
	Blocked []Interval
	// Signals holds the results of checking the URL and metric conditions in Spec.Signals.Block.
	Signals []Reading
	Outage  OutageInput
	// Forecast predicts the load on the other locations. It is nil if there is no traffic data.
	Forecast *Forecast
	Standbys []StandbyFault
}

// StandbyFault is a known fault of a service's application outside the drilled location.
type StandbyFault struct {
	Service routing.ProfileName
	Why     string
	Down    bool // no other location can serve its clients
}

// Precheck checks whether a drill is safe to start. It returns the findings that block the drill,
// followed by warnings.
//
// Spec.Force turns blocking findings into warnings, except when:
//   - the location does not exist
//   - the outage cannot be simulated
//   - too few locations would stay enabled (PrecheckInput.Bypass overrides this check)
func Precheck(in PrecheckInput) []Finding {
	own := slices.IndexFunc(in.Locations, func(l LocationState) bool { return l.Name == in.Spec.Location })
	if own < 0 {
		return []Finding{{Severity: Refuse, Rule: catalogue.CheckLocation, Text: fmt.Sprintf("location %q does not exist", in.Spec.Location)}}
	}
	c := prechecker{PrecheckInput: in, drilled: in.Locations[own]}
	for _, l := range in.Locations {
		if l.Name != in.Spec.Location && l.Enabled && !l.Drilled && l.Internal == c.drilled.Internal {
			l.Nodes = max(l.Nodes, in.Forecast.units(l.Name))
			c.remaining = append(c.remaining, l)
		}
	}
	for _, check := range []func(*prechecker){
		(*prechecker).location, (*prechecker).outage, (*prechecker).minEnabled, (*prechecker).otherDrills, (*prechecker).health,
		(*prechecker).capacity, (*prechecker).signals, (*prechecker).windows, (*prechecker).measurable, (*prechecker).failover,
		(*prechecker).recoveryLimit, (*prechecker).standbys,
	} {
		check(&c)
	}
	slices.SortStableFunc(c.findings, func(a, b Finding) int { return strings.Compare(string(a.Severity), string(b.Severity)) })
	return c.findings
}

// prechecker is the state of a Precheck.
type prechecker struct {
	PrecheckInput
	drilled LocationState
	// remaining lists the locations that would take over the drilled location's traffic.
	remaining []LocationState
	findings  []Finding
}

func (c *prechecker) failover() {
	if c.Spec.Obstacle != "" {
		c.warn(catalogue.CheckFailover, "the drill cannot pass, because failover is not ready: %s", c.Spec.Obstacle)
	}
}

func (c *prechecker) warn(rule, format string, args ...any) {
	c.findings = append(c.findings, Finding{Severity: Warn, Rule: rule, Text: fmt.Sprintf(format, args...)})
}

// refuse adds a finding that blocks the drill. If forced is set, it adds a warning instead.
func (c *prechecker) refuse(forced bool, rule, format string, args ...any) {
	f := Finding{Severity: Refuse, Rule: rule, Text: fmt.Sprintf(format, args...)}
	if forced {
		f.Severity, f.Forced = Warn, true
	}
	c.findings = append(c.findings, f)
}

func (c *prechecker) location() {
	switch {
	case !c.drilled.Enabled:
		c.refuse(c.Spec.Force, catalogue.CheckLocation, "%s is already disabled, so a drill would have no effect", c.drilled.Name.Label())
	case !c.drilled.Healthy:
		c.refuse(c.Spec.Force, catalogue.CheckLocation, "%s is already down, so a drill would have no effect", c.drilled.Name.Label())
	}
}

// measurable warns if a limit concerns requests, but the location has no gateway to count requests.
func (c *prechecker) measurable() {
	if c.drilled.Nodes == 0 && c.Spec.Hypothesis.countsRequests() {
		c.warn(catalogue.CheckMeasurable, "no Meridian gateway is running in %s to count requests, so the limits cannot be met; "+
			"limit the recovery time, or use --abort-unless with a URL or a metric instead", c.drilled.Name.Label())
	}
}

// recoveryLimit warns if the TTL alone uses up the allowed recovery time.
func (c *prechecker) recoveryLimit() {
	limit, ttl := c.Spec.Hypothesis.MaxRecoverySeconds, c.Spec.Context.TTL
	relayed := c.Spec.Mode == Drain && c.drilled.Load > 0
	if limit != nil && !relayed && ttl > 0 && *limit <= ttl.Seconds() {
		c.warn(catalogue.CheckMeasurable, "the recovery time cannot meet its limit of %s, because it includes "+
			"the longest TTL of %s; raise the limit or lower the TTL", seconds(*limit), duration(ttl))
	}
}

func (c *prechecker) minEnabled() {
	left := 0
	for _, l := range c.Locations {
		if l.Name != c.drilled.Name && l.Enabled && !l.Drilled {
			left++
		}
	}
	if c.Spec.Portion() == 1 && left < c.MinEnabled && !c.Elsewhere {
		c.refuse(c.Bypass, catalogue.CheckMinEnabled, "%s would remain, but safety.minEnabledLocations requires at least %d", count(left, "enabled location"), c.MinEnabled)
	}
}

func (c *prechecker) otherDrills() {
	for _, o := range c.Running {
		if o.ID != c.Spec.ID {
			c.refuse(c.Spec.Force, catalogue.CheckOtherDrill, "drill %s is already running in %s", o.ID, o.Location.Label())
		}
	}
}

func (c *prechecker) health() {
	up := 0
	for _, l := range c.remaining {
		if l.Healthy {
			up++
			continue
		}
		c.refuse(c.Spec.Force, catalogue.CheckRemainingHealth, "%s is not healthy", l.Name.Label())
	}
	if up == 0 && !c.Elsewhere {
		c.refuse(c.Spec.Force, catalogue.CheckRemainingHealth, "no other location is up, so the drill would end immediately")
	}
}

func (c *prechecker) standbys() {
	const text = "service %s cannot rely on its standby, because %s"
	for _, f := range c.Standbys {
		if f.Down {
			c.refuse(c.Spec.Force, catalogue.CheckRemainingHealth, text, f.Service, f.Why)
		} else {
			c.warn(catalogue.CheckRemainingHealth, text, f.Service, f.Why)
		}
	}
}

func (c *prechecker) signals() {
	for _, r := range c.Signals {
		if !r.Green {
			c.refuse(c.Spec.Force, catalogue.CheckBlockingSignal, "blocking signal %s is red: %s", r.Signal, r.Text)
		}
	}
}

func (c *prechecker) windows() {
	for _, w := range c.Blocked {
		if w.overlaps(Interval{From: c.Now, To: c.Now.Add(c.Spec.For)}) {
			c.refuse(c.Spec.Force, catalogue.CheckBlockedWindow, "drills are blocked from %s to %s", w.From.UTC().Format(time.RFC3339), w.To.UTC().Format(time.RFC3339))
		}
	}
}

// capacity checks that the remaining locations can serve the load during the drill. It normally
// relies on the forecast. The forecast lags behind sudden increases, so the current total load is
// checked too.
func (c *prechecker) capacity() {
	load, capacity := c.movedLoad(), 0.0
	var unknown []string
	for _, l := range append([]LocationState{c.drilled}, c.remaining...) {
		if !l.LoadKnown {
			unknown = append(unknown, "load of "+l.Name.Label())
		}
	}
	for _, l := range c.remaining {
		load += l.Load
		if l.UnitRPS <= 0 {
			unknown = append(unknown, "capacity of "+l.Name.Label())
		}
		capacity += l.capacity()
	}
	switch {
	case c.Forecast != nil && c.Forecast.Loads != nil && (len(unknown) > 0 || load <= capacity || c.Spec.Profile != ""):
		c.forecastCapacity()
	case len(unknown) > 0:
		c.warn(catalogue.CheckCapacity, "cannot check capacity without knowing the %s", strings.Join(unknown, ", the "))
	case load > capacity && c.Spec.Profile != "": // the profile's share of the load is unknown, so only warn
		c.warn(catalogue.CheckCapacity, "if profile %s has all traffic of %s, the load of %s rps would exceed the remaining locations' capacity of %s rps",
			c.Spec.Profile, c.drilled.Name.Label(), formatThousands(load), formatThousands(capacity))
	case load > capacity:
		c.refuse(c.Spec.Force, catalogue.CheckCapacity, "the load of %s rps would exceed the remaining locations' capacity of %s rps",
			formatThousands(load), formatThousands(capacity))
	case c.Spec.Profile == "":
		c.worstCaseCapacity()
	}
}

// worstCaseCapacity warns about each location that could not absorb all of the moved load, because
// Performance routing may send it all to one location.
func (c *prechecker) worstCaseCapacity() {
	for _, l := range c.remaining {
		if all := l.Load + c.movedLoad(); all > l.capacity() {
			c.warn(catalogue.CheckCapacity, "if all traffic moved to %s, its load of %s rps would exceed its capacity of %s rps",
				l.Name.Label(), formatThousands(all), formatThousands(l.capacity()))
		}
	}
}

// movedLoad returns the requests per second that leave the drilled location.
func (c *prechecker) movedLoad() float64 { return c.drilled.Load * c.Spec.Portion() }

// capacity returns the requests per second that the location's reachable gateways can serve, or 0
// if it is unhealthy.
func (l LocationState) capacity() float64 {
	if !l.Healthy {
		return 0
	}
	return l.UnitRPS * float64(l.Nodes)
}

// formatThousands rounds a count or a rate to an integer and formats it with thousands separators.
func formatThousands(v float64) string {
	s := strconv.FormatFloat(math.Round(v), 'f', -1, 64)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Member is one of a profile's locations. Its Tier says whether the location is available, in a
// drill, down or disabled.
type Member struct {
	Location routing.LocationName
	Tier     routing.Tier
}

// Yields reports whether a drill must end because clients have no other location to go to. It
// returns false if the drilled location is disabled, because ending the drill would not help.
func Yields(location routing.LocationName, members []Member) (why string, yields bool) {
	own, others := false, 0
	for _, m := range members {
		switch {
		case m.Location == location:
			own = own || m.Tier != routing.TierOff
		case m.Tier == routing.TierAvailable:
			return "", false
		default:
			others++
		}
	}
	if !own {
		return "", false
	}
	if others == 1 {
		return "the only other location is unavailable", true
	}
	return fmt.Sprintf("none of the %d other locations is available", others), true
}

// Severity says whether a problem that Precheck found blocks the drill or is only a warning.
type Severity string

// These are the severities of a Finding.
const (
	Refuse Severity = "refuse" // the drill does not start
	Warn   Severity = "warn"
)

// Finding is one result of the precheck.
type Finding struct {
	Severity Severity `json:"severity"`
	Rule     string   `json:"rule"`
	Text     string   `json:"text"`
	// Forced is true if the finding would have blocked the drill, but the operator chose to
	// proceed.
	Forced bool `json:"forced,omitempty"`
}

// Refusal returns the first finding that prevents the drill from starting.
func Refusal(list []Finding) (Finding, bool) {
	for _, f := range list {
		if f.Severity == Refuse {
			return f, true
		}
	}
	return Finding{}, false
}
