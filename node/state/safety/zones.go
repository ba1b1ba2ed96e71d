package safety

import (
	"fmt"
	"slices"

	"meridian/dnsserver"
	"meridian/node/state/snapshot"
)

// zoneDifference lists the records that differ between the zones of two plans, ignoring
// the answers of profiles. Lines start with "- " for removed and "+ " for added
// records, and are sorted.
func zoneDifference(before, after []dnsserver.Zone) []string {
	was, is := map[string]bool{}, map[string]bool{}
	for _, z := range before {
		z.Records = z.ChangedRecords(after)
		zoneLines(z, was)
	}
	for _, z := range after {
		z.Records = z.ChangedRecords(before)
		zoneLines(z, is)
	}
	var out []string
	for line := range was {
		if !is[line] {
			out = append(out, "- "+line)
		}
	}
	for line := range is {
		if !was[line] {
			out = append(out, "+ "+line)
		}
	}
	slices.SortFunc(out, func(a, b string) int {
		return slices.Compare([]string{a[2:], a[:1]}, []string{b[2:], b[:1]})
	})
	return out
}

// zoneLines collects the records of a zone, without those of profiles and the
// SOA record, which changes with every plan.
func zoneLines(z dnsserver.Zone, into map[string]bool) {
	for _, line := range snapshot.DelegationLines(z) {
		into[line] = true
	}
	for i := range z.Records {
		into[z.Records[i].RR.String()] = true
	}
	for name := range z.Profiles {
		into[fmt.Sprintf("%s (name of a profile)", name)] = true
	}
}
