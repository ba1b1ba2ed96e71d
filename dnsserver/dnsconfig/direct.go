package dnsconfig

import (
	"strings"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// DirectSuffix ends the first label of a direct name.
const DirectSuffix = "-01"

// DirectNames describes the names STEM-LOCATION-01 below one parent, without listing every pair of
// a service and a location. The zero value has no names.
type DirectNames struct {
	Parent    dnswire.Name
	Services  map[string]routing.ProfileID // by stem
	Locations map[string]routing.ProfileID // by location ID; the profile that answers for the location
}

// Find returns the service and the location of a name's first label, which must be in lower case.
func (d *DirectNames) Find(label string) (service routing.ProfileID, location string, ok bool) {
	label, hasSuffix := strings.CutSuffix(label, DirectSuffix)
	stem, location, _ := strings.CutLast(label, "-") // location IDs have no hyphens
	service, hasService := d.Services[stem]
	_, hasLocation := d.Locations[location]
	return service, location, hasSuffix && hasService && hasLocation
}
