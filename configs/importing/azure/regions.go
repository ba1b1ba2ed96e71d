package azure

import (
	"strings"

	"meridian/configs/importing"
)

// regions imports the regions of an API Management service as locations. It lists no
// gateways, because nodes register their own.
func (im *importer) regions(r *resource) {
	im.setServiceName(r.name())
	if location := r.get("location").text(); !hasUnresolved(location) {
		im.primaries[strings.ToLower(r.name())] = location
	}
	im.region(r.node, r.get("location"), r.properties.get("disableGateway"), true)
	others := r.properties.get("additionalLocations")
	im.expectShape(others, others.isList(), "a list of regions")
	for _, other := range others.items() {
		im.region(other, other.get("location"), other.get("disableGateway"), false)
	}
	for name, value := range map[string]string{"virtualNetworkType": "Internal", "publicNetworkAccess": "Disabled"} {
		if at := r.properties.get(name); strings.EqualFold(at.text(), value) {
			im.change(at, "%s restricts access to a private network in Azure, but Meridian serves any client that can reach a gateway.listen address", value)
		}
	}
	im.clientAuthOf(r)
	im.ignore(r.node, "only the regions of the service and its settings for client certificates are imported; configure host names, networks and server certificates in the node files")
}

// region imports one region.
func (im *importer) region(n, name, disabled node, primary bool) {
	switch {
	case im.refuseFullyUnresolved(n) || im.refuseUnresolved(name) || im.refuseUnresolved(disabled):
		return
	case name.text() == "":
		im.ignore(name, "the region has no name; add it under locations by hand")
		return
	}
	body := table{{"name", name.text()}}
	if primary && len(im.elements[locations]) == 0 {
		body.Set("primary", true)
	}
	if disabled.isTrue() {
		body.Set("disableGateway", true)
	}
	im.size(n, &body)
	im.add(locations, &element{at: n, name: locationKey(name.text()), body: body})
}

// locationKey normalizes a location name, so that "West US" and westus are equal.
func locationKey(name string) string { return strings.ToLower(strings.ReplaceAll(name, " ", "")) }

// size converts the number of nodes of a region and their zones.
func (im *importer) size(n node, body *table) {
	capacity, ok := intOf(n.get("sku").get("capacity").v)
	if why := firstUnresolved(n.get("sku").v); why != "" {
		im.change(n.get("sku"), "cannot evaluate the capacity (%s); assuming 1", importing.Printable(why))
	}
	if !ok || capacity < 1 {
		capacity = 1
	}
	body.Set("sku", table{{"capacity", capacity}})
	if zones := n.get("zones"); firstUnresolved(zones.v) != "" {
		im.change(zones, "cannot evaluate the availability zones (%s); leaving them out", importing.Printable(firstUnresolved(zones.v)))
	} else if len(zones.items()) > 0 {
		body.Set("zones", each(keepText)(im, zones))
	}
}
