package configs

import (
	"cmp"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/routing"
	"meridian/routing/geo"
)

// LearnMode says whether a service measures the round-trip times of its clients and
// routes by them.
type LearnMode string

// The values of geo.learn.
const (
	LearnOff     LearnMode = "off"     // nothing is measured
	LearnObserve LearnMode = "observe" // times are measured, but no answer changes
	LearnApply   LearnMode = "apply"   // Performance profiles route by the measured times
)

// Learning holds the settings for latency measurement.
type Learning struct {
	Mode        LearnMode
	Exploration float64 // share of answers, from 0 to 1
	Interval    time.Duration
	Beacon      bool
}

const defaultLearnInterval = 15 * time.Second

// learning reads the settings for latency measurement.
func (c *compiler) learning() {
	d := &c.doc.Geo
	c.out.Learning = Learning{
		Mode:        cmp.Or(LearnMode(d.Learn), LearnApply),
		Exploration: yamldoc.Or(d.ExplorationPercent, 0) / 100,
		Interval:    c.r.DurationOr(d.LearnInterval, defaultLearnInterval, time.Second, time.Hour, yamldoc.Top("geo").Key("learnInterval")),
		Beacon:      d.Beacon,
	}
	if c.out.Learning.Mode == LearnApply {
		c.out.Plan.Exploration = c.out.Learning.Exploration
	}
}

// ServesBeacon reports whether gateways serve the beacon.
func (l Learning) ServesBeacon() bool { return l.Beacon && l.Mode != LearnOff }

// overrides compiles geo.overrides.
func (c *locationCompiler) overrides() {
	taken := map[string]int{}
	for i := range c.doc.Geo.Overrides {
		d, p := &c.doc.Geo.Overrides[i], yamldoc.Top("geo").Key("overrides").Item(i)
		prefix, err := netparse.Network(d.CIDR)
		if !c.r.Check(p.Key("cidr"), err) ||
			!c.r.Unique(taken, prefix.String(), i, p.Key("cidr"), "%s is already listed as geo.overrides[%d]", prefix) {
			continue
		}
		out := geo.Override{Prefix: prefix}
		if d.Code != "" {
			out.Geo = yamldoc.Parsed(c.r, d.Code, p.Key("code"), routing.ParseGeoCode)
		}
		c.overridePlace(d, &out, p)
		c.out.Overrides = append(c.out.Overrides, out)
	}
}

// overridePlace sets the coordinates of an override, either directly or from a
// location.
func (c *locationCompiler) overridePlace(d *OverrideDocument, out *geo.Override, p *yamldoc.Path) {
	lat, lon := d.Latitude != nil, d.Longitude != nil
	switch {
	case c.r.HasErrorWithin(p):
	case lat != lon:
		c.r.Fail(p, "the override for %s must set latitude and longitude together", d.CIDR)
	case lat && d.Location != "":
		c.r.Fail(p, "the override for %s cannot have both coordinates and a location", d.CIDR)
	case !lat && d.Location == "" && d.Code == "":
		c.r.Fail(p, "the override for %s must set code, location, or latitude and longitude", d.CIDR)
	case lat:
		out.Coordinates = &geo.Coordinates{Latitude: *d.Latitude, Longitude: *d.Longitude}
	case d.Location != "":
		if at, known := c.places[c.idOf(d.Location, p.Key("location"))]; known && c.out.Places[at].Coordinates != nil {
			out.Coordinates = c.out.Places[at].Coordinates
		} else if at, known := geo.RegionOf(d.Location); known {
			out.Coordinates = &at
		} else {
			c.r.Fail(p.Key("location"), "the coordinates of %s are unknown; use a known cloud region, or a location of this service that has coordinates", yamldoc.Quote(d.Location))
		}
	}
}
