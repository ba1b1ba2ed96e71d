package importmerge

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/configs"
	"meridian/internal/network/dnswire"
)

// zoneOf returns the innermost zone of the existing document that contains a name, or "".
func (m *merger) zoneOf(name dnswire.Name) dnswire.Name {
	zone, _ := dnswire.ZoneOf(m.zones, name)
	return zone
}

// innerZone is like zoneOf, but returns only a zone that is below the imported one.
func (m *merger) innerZone(name dnswire.Name) dnswire.Name {
	if zone := m.zoneOf(name); len(zone) > len(m.from.Zone()) {
		return zone
	}
	return ""
}

// joinZone makes the existing document serve the imported zone, and returns the text of its records.
func (m *merger) joinZone(existing nameIndex) (records string, err error) {
	records = text(m.into.Keys, "records")
	zone := m.from.Zone()
	listed := slices.IndexFunc(m.into.List("hostnames"), func(h object) bool {
		return strings.EqualFold(strings.TrimSuffix(text(h, "name"), ".")+".", string(zone))
	})
	switch outer := m.zoneOf(zone); {
	case outer == zone, m.from.Keys["records"] == nil && m.from.Keys["profiles"] == nil:
	case outer == "" && listed >= 0:
		m.set(fmt.Sprintf("hostnames[%d].dns", listed), "zone")
		existing.add(zone, profileType)
		m.note("the host name %s becomes a further zone, which needs its own delegation", zone)
	case outer == "":
		entry := object{"name": strings.TrimSuffix(string(zone), "."), "dns": "zone"}
		if _, routed := m.from.Zones[0].Profiles[zone]; routed {
			entry["profile"] = string(zone)
		} else {
			entry["staticApex"] = true
		}
		m.add("hostnames", entry)
		m.note("%s is added as a further zone, which needs its own delegation", zone)
	case existing[zone]["NS"] != nil:
		m.note("%s becomes part of the zone %s, so its delegation is removed", zone, outer)
		maps.DeleteFunc(existing, func(name dnswire.Name, _ map[string][]string) bool { return name.IsSubdomainOf(zone) })
		return m.withoutDelegation(records, zone)
	default:
		m.note("%s becomes part of the zone %s", zone, outer)
	}
	return records, nil
}

// withoutDelegation removes the lines of a delegation and of its glue.
func (m *merger) withoutDelegation(records string, zone dnswire.Name) (string, error) {
	parse := func(text string) []dnswire.Record {
		all, _ := dnswire.ParseRecords(text, m.into.Zone(), configs.RecordTTL, dnswire.Root) // the caller compiles it
		return all
	}
	lines := strings.SplitAfter(records, "\n")
	kept := slices.DeleteFunc(parse(records), func(r dnswire.Record) bool {
		if r.Name.IsSubdomainOf(zone) {
			lines[r.Line-1] = ""
		}
		return r.Name.IsSubdomainOf(zone)
	})
	records = strings.Join(lines, "")
	same := func(a, b dnswire.Record) bool { return a.Name == b.Name && a.TTL == b.TTL && a.Data() == b.Data() }
	if !slices.EqualFunc(kept, parse(records), same) {
		return "", fmt.Errorf("removing the delegation of %s would change the records after it; remove it by hand", zone)
	}
	return records, nil
}
