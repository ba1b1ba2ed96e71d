package views

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/problems"
	"meridian/routing/geo"
)

// geoTableProblem reports name servers that use different built-in location
// tables. It is not a warning, because operators wait for a clean status between
// the steps of a rolling upgrade, during which the tables are expected to differ.
func geoTableProblem(nodes []members.Registration, add problems.Add) {
	names := make(map[string][]string) // by table
	for i := range nodes {
		if n := &nodes[i]; n.Has(intent.RoleDNS) {
			table := cmp.Or(n.GeoBuiltIn, string(geo.Countries))
			names[table] = append(names[table], n.Name)
		}
	}
	if len(names) < 2 {
		return
	}
	var groups []string
	for _, table := range slices.Sorted(maps.Keys(names)) {
		slices.Sort(names[table])
		groups = append(groups, table+" on "+problems.Abbreviate(names[table]))
	}
	add(catalogue.GeoTableDiffers, "cluster", "name servers use different built-in location tables (%s), so they may give a client different answers; "+
		"upgrade all nodes and set geo.builtIn to the same value in their node files", strings.Join(groups, "; "))
}
