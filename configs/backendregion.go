package configs

import (
	"cmp"

	"meridian/routing"
	"meridian/routing/geo"
)

// mergeRegionKeys moves the region of each backend to azureRegion. Older releases
// know only that key, so the canonical document uses it, and a plan has the same
// hash whichever key its author wrote.
func (b *Bundle) mergeRegionKeys() {
	for i := range b.doc.Backends {
		d := &b.doc.Backends[i]
		if d.Region != "" && d.AzureRegion != "" && routing.ParseLocationName(d.Region) != routing.ParseLocationName(d.AzureRegion) {
			b.r.fail(top("backends").item(i).key("azureRegion"), "%s conflicts with region %s; the two keys mean the same, so remove azureRegion", quote(d.AzureRegion), quote(d.Region))
		}
		d.AzureRegion, d.Region = cmp.Or(d.Region, d.AzureRegion), ""
	}
}

// regionKey returns the key that the author used for the region of the backend at p.
func (c *compiler) regionKey(p *path) string {
	if _, given := c.r.root.find(p.key("region")); given {
		return "region"
	}
	return "azureRegion"
}

// backendRegion returns the id of a backend's region, and warns if gateways cannot
// tell how far away it is.
func (c *compiler) backendRegion(text string, p *path) string {
	if text == "" || c.r.hasError(p) {
		return ""
	}
	id := c.locationOf(text, p)
	if id == "" {
		c.r.fail(p, "%s must contain letters or digits, such as \"West US 2\"", quote(text))
		return ""
	}
	const effect = "so pools with prefer: region treat this backend as the farthest"
	at, isPlace := c.places[id]
	if isPlace && c.out.Places[at].Coordinates != nil {
		return string(id)
	}
	_, knownByID := geo.Region(id)
	_, knownByName := geo.RegionOf(text)
	switch {
	case isPlace:
		c.r.warn(p, "%s has no known coordinates, %s; set the latitude and longitude of the location", quote(text), effect)
	case knownByID:
	case knownByName:
		c.r.warn(p, "%s has the id %s, which AWS and Google Cloud both use, %s; put aws or gcp in front of the name, or add it under locations", quote(text), id, effect)
	default:
		c.r.warn(p, "%s is neither a location of this service nor a known region of Azure, AWS or Google Cloud, %s", quote(text), effect)
	}
	return string(id)
}
