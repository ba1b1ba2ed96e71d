package route53

import (
	"cmp"
	"strings"

	"meridian/configs/importing"
)

// Describe returns the record sets as Route 53 serves them. It does not use their translation.
func (l *Listing) Describe() (out []importing.RecordSet) {
	regions, hasActive := indexRegions(l), map[groupKey]bool{}
	for i := range l.Sets {
		s := &l.Sets[i]
		key, err := s.groupKey()
		if err != nil { // Translate reports it
			continue
		}
		set := importing.RecordSet{
			Name: key.name, Type: key.rrtype, Values: s.values(),
			Routed:  s.policies()[0] != simple,
			Standby: strings.EqualFold(s.Failover, "SECONDARY") || s.Weight != nil && *s.Weight == 0,
			Checked: s.HealthCheckID != "",
			Region:  cmp.Or(s.statedRegion(), regions.locate(s, s.targets()...).name),
		}
		if s.TTL != nil {
			set.TTL = uint32(*s.TTL)
		}
		if alias := s.AliasTarget; alias != nil {
			name, _ := parseName(alias.DNSName)
			set.Alias, set.EvaluatesTarget = string(name), alias.EvaluateTargetHealth
		}
		if geo := s.GeoLocation; geo != nil && geo.CountryCode != "*" {
			set.Area = strings.TrimSuffix(geo.CountryCode+"-"+geo.SubdivisionCode, "-")
		}
		hasActive[key] = hasActive[key] || !set.Standby
		out = append(out, set)
	}
	for i := range out {
		out[i].Standby = out[i].Standby && hasActive[groupKey{out[i].Name, out[i].Type}]
	}
	return out
}
