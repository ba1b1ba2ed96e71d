package configs

import (
	"meridian/routing"
	"meridian/routing/geo"
)

// overrides compiles geo.overrides.
func (c *compiler) overrides() {
	taken := map[string]int{}
	for i := range c.doc.Geo.Overrides {
		d, p := &c.doc.Geo.Overrides[i], top("geo").key("overrides").item(i)
		prefix, err := parseNetwork(d.CIDR)
		if !c.r.check(p.key("cidr"), err) ||
			!c.r.unique(taken, prefix.String(), i, p.key("cidr"), "%s is already listed as geo.overrides[%d]", prefix) {
			continue
		}
		out := geo.Override{Prefix: prefix}
		if d.Code != "" {
			out.Geo = parsed(c.r, d.Code, p.key("code"), routing.ParseGeoCode)
		}
		c.overridePlace(d, &out, p)
		c.out.Overrides = append(c.out.Overrides, out)
	}
}

// overridePlace sets the coordinates of an override, either directly or from a
// location.
func (c *compiler) overridePlace(d *OverrideDocument, out *geo.Override, p *path) {
	lat, lon := d.Latitude != nil, d.Longitude != nil
	switch {
	case c.r.hasErrorWithin(p):
	case lat != lon:
		c.r.fail(p, "the override for %s must set latitude and longitude together", d.CIDR)
	case lat && d.Location != "":
		c.r.fail(p, "the override for %s cannot have both coordinates and a location", d.CIDR)
	case !lat && d.Location == "" && d.Code == "":
		c.r.fail(p, "the override for %s must set code, location, or latitude and longitude", d.CIDR)
	case lat:
		out.Coordinates = &geo.Coordinates{Latitude: *d.Latitude, Longitude: *d.Longitude}
	case d.Location != "":
		if at, known := c.places[c.locationOf(d.Location, p.key("location"))]; known && c.out.Places[at].Coordinates != nil {
			out.Coordinates = c.out.Places[at].Coordinates
		} else if at, known := geo.RegionOf(d.Location); known {
			out.Coordinates = &at
		} else {
			c.r.fail(p.key("location"), "the coordinates of %s are unknown; use a known cloud region, or a location of this service that has coordinates", quote(d.Location))
		}
	}
}
