package azure

import "strings"

// regions imports the regions of an API Management service as locations. Their
// gateways are nodes here, which register themselves.
func (im *importer) regions(r *resource) {
	im.called(r.name())
	if location := r.get("location").text(); !holed(location) {
		im.primaries[strings.ToLower(r.name())] = location
	}
	im.region(r.node, r.get("location"), r.properties.get("disableGateway"), true)
	others := r.properties.get("additionalLocations")
	im.shaped(others, others.isList(), "a list of regions")
	for _, other := range others.items() {
		im.region(other, other.get("location"), other.get("disableGateway"), false)
	}
	for name, value := range map[string]string{"virtualNetworkType": "Internal", "publicNetworkAccess": "Disabled"} {
		if at := r.properties.get(name); strings.EqualFold(at.text(), value) {
			im.change(at, "%s: reached from inside a network alone in Azure; here by all who reach an address of gateway.listen", value)
		}
	}
	im.ignore(r.node, "the service itself but for its regions: host names, networks and certificates are set at each node here")
}

// region imports one region.
func (im *importer) region(n, name, disabled node, primary bool) {
	switch {
	case im.hole1(n) || im.hole(name) || im.hole(disabled):
		return
	case name.text() == "":
		im.ignore(name, "a region that is not known: want it under locations")
		return
	}
	body := table{{"name", name.text()}}
	if primary && len(im.elements[locations]) == 0 {
		body.set("primary", true)
	}
	if disabled.yes() {
		body.set("disableGateway", true)
	}
	im.size(n, &body)
	im.add(locations, &element{at: n, name: locationKey(name.text()), body: body})
}

// locationKey returns what two spellings of a location have in common.
func locationKey(name string) string { return strings.ToLower(strings.ReplaceAll(name, " ", "")) }

// size converts the number of nodes of a region and their zones.
func (im *importer) size(n node, body *table) {
	capacity, ok := wholeOf(n.get("sku").get("capacity").v)
	if why := holeIn(n.get("sku").v); why != "" {
		im.change(n.get("sku"), "the capacity is not known (%s): taken for 1", printable(why))
	}
	if !ok || capacity < 1 {
		capacity = 1
	}
	body.set("sku", table{{"capacity", capacity}})
	if zones := n.get("zones"); holeIn(zones.v) != "" {
		im.change(zones, "the zones are not known (%s): none are stated", printable(holeIn(zones.v)))
	} else if len(zones.items()) > 0 {
		body.set("zones", each(keepText)(im, zones))
	}
}
