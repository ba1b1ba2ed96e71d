package route53

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"meridian/routing/geo"
)

// regionIndex holds the regions that latency and geoproximity records state, so that other records
// of the same servers follow the same location. An entry is empty if the records disagree.
type regionIndex map[string]string

func indexRegions(l *Listing) regionIndex {
	x := regionIndex{}
	for i := range l.Sets {
		s := &l.Sets[i]
		region := s.statedRegion()
		if !knownRegion(region) {
			continue
		}
		for _, target := range s.targets() {
			if other, seen := x[targetKey(target)]; !seen {
				x[targetKey(target)] = region
			} else if other != region {
				x[targetKey(target)] = ""
			}
		}
	}
	return x
}

func (s *RecordSet) statedRegion() string {
	if s.GeoProximityLocation != nil {
		return s.GeoProximityLocation.AWSRegion
	}
	return s.Region
}

// targets returns the values of a record set, or the target of its alias.
func (s *RecordSet) targets() []string {
	if s.AliasTarget != nil {
		return []string{s.AliasTarget.DNSName}
	}
	return s.values()
}

func targetKey(target string) string { return strings.ToLower(strings.TrimSuffix(target, ".")) }

func knownRegion(name string) (known bool) {
	if strings.Count(name, "-") >= 2 {
		_, known = geo.RegionOf(name)
	}
	return known
}

// locate returns the region that all the targets of a record set are in, if it is known.
func (x regionIndex) locate(s *RecordSet, targets ...string) (common location) {
	for i, target := range targets {
		region, stated := x[targetKey(target)]
		if !stated {
			region = regionInIdentifier(s.SetIdentifier)
		}
		if region = cmp.Or(regionInHost(target), region); i > 0 && region != common.name {
			return location{}
		}
		common.name = region
	}
	return common
}

// regionInIdentifier returns the only region in a SetIdentifier such as shop-us-east-1, or "".
func regionInIdentifier(id string) (region string) {
	words := strings.FieldsFunc(strings.ToLower(id), func(r rune) bool { return strings.ContainsRune("-_ ./:", r) })
	for ; len(words) >= 3; words = words[1:] {
		name := strings.Join(words[:3], "-")
		if len(words[0]) != 2 || !knownRegion(name) { // Azure's names, such as west-us-2, are known too
			continue
		}
		if region != "" {
			return ""
		}
		region = name
	}
	return region
}

// regionInHost returns the region in the host name of an AWS resource, or "".
func regionInHost(host string) string {
	labels := strings.Split(strings.ToLower(host), ".")
	inAWS := false
	for _, label := range slices.Backward(labels) {
		if label = strings.TrimPrefix(label, "s3-website-"); inAWS && knownRegion(label) {
			return label
		}
		inAWS = inAWS || slices.Contains([]string{"amazonaws", "elasticbeanstalk", "awsapprunner", "aws"}, label)
	}
	return ""
}

// statedLocation returns the location of a latency or geoproximity record.
// A Local Zone is placed in its parent region. A region with unknown coordinates makes the group unsupported.
func (g *Group) statedLocation(s *RecordSet) location {
	region := s.Region
	switch p := s.GeoProximityLocation; {
	case p == nil && region == "":
		return location{}
	case p == nil:
	case p.Coordinates != nil:
		return g.point(p.Coordinates.Latitude, p.Coordinates.Longitude)
	case p.LocalZoneGroup != "":
		parts := strings.Split(p.LocalZoneGroup, "-")
		region = strings.Join(parts[:min(3, len(parts))], "-")
		g.Approximate("the Local Zone group %q is placed in its parent region", p.LocalZoneGroup)
	default:
		region = p.AWSRegion
	}
	if !knownRegion(region) {
		g.Refuse("the coordinates of the region %q are unknown; replace it with a nearby region in the listing", region)
	}
	return location{name: region}
}

// point returns a location that is named after its coordinates, such as 49.22N 74.01W.
func (g *Group) point(latitude, longitude string) location {
	parse := func(text string, limit float64, side, opposite string) (float64, string) {
		degrees, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(degrees) || math.Abs(degrees) > limit {
			g.Refuse("the coordinate %q must be between -%v and %v", text, limit, limit)
		}
		if degrees < 0 {
			side = opposite
		}
		return degrees, fmt.Sprintf("%.2f%s", math.Abs(degrees), side)
	}
	north, first := parse(latitude, 90, "N", "S")
	east, second := parse(longitude, 180, "E", "W")
	return location{first + " " + second, true, north, east}
}
