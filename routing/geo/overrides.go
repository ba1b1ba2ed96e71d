package geo

import (
	"errors"
	"fmt"
	"net/netip"

	"meridian/routing"
)

const maxOverrides = 100_000

// Override sets the location of a network's clients, regardless of the databases. The longest
// matching prefix applies. An override without a code inherits it from the enclosing override, or
// else from the databases.
type Override struct {
	// Prefix is the network to which the override applies. Its host bits must be zero.
	Prefix netip.Prefix
	// Geo is the clients' geographic code. If it is empty, the code is inherited. routing.World
	// marks it as unknown.
	Geo routing.GeoCode
	// Coordinates is the clients' position. If it is nil, the default coordinates of their country
	// or state are used.
	Coordinates *Coordinates
}

// overrideLayer converts overrides to a map from addresses to geolocation records. The error lists
// every invalid override.
func overrideLayer(overrides []Override, from source) (*layer, error) {
	if len(overrides) > maxOverrides {
		return nil, fmt.Errorf("geo: there are %d overrides, but the limit is %d", len(overrides), maxOverrides)
	}
	seen := make(map[netip.Prefix]bool, len(overrides))
	facts := newFactList()
	var intervals familyIntervals
	var errs []error
	for i, o := range overrides {
		f, err := o.fact(from)
		if err == nil && seen[o.Prefix] {
			err = errors.New("another override already has this prefix")
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("geo: override %d (%s): %w", i+1, o.Prefix, err))
			continue
		}
		seen[o.Prefix] = true
		intervals.add(o.Prefix, facts.id(f))
	}
	merge := func(outer, inner uint32) uint32 {
		return facts.id(override(facts.list[outer], facts.list[inner]))
	}
	l := &layer{ipv4: flatten(intervals.ipv4, merge), ipv6: flatten(intervals.ipv6, merge)}
	l.facts = facts.list
	return l, errors.Join(errs...)
}

// fact validates the override and converts it to a geolocation record.
func (o *Override) fact(from source) (fact, error) {
	f := fact{geoFrom: from, atFrom: from}
	if err := checkPrefix(o.Prefix); err != nil {
		return f, err
	}
	if o.Geo == "" && o.Coordinates == nil {
		return f, errors.New("must have a geographic code or coordinates")
	}
	if o.Geo != "" {
		code, err := routing.ParseGeoCode(string(o.Geo))
		if err != nil {
			return f, err
		}
		f.geo = code
	}
	if o.Coordinates == nil {
		return f, nil
	}
	f.at, f.located = pointOf(*o.Coordinates), true
	return f, o.Coordinates.Validate()
}

// checkPrefix refuses prefixes that are not masked or hold IPv4-mapped addresses.
func checkPrefix(p netip.Prefix) error {
	switch {
	case !p.IsValid():
		return errors.New("prefix: must be a network such as 192.0.2.0/24")
	case p != p.Masked():
		return fmt.Errorf("prefix %s: has host bits set; use %s", p, p.Masked())
	case p.Addr().Is4In6():
		return fmt.Errorf("prefix %s: must be written as an IPv4 prefix, not as an IPv4-mapped one (::ffff:0:0/96)", p)
	}
	return nil
}
