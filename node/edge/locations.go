package edge

import (
	"meridian/gateway/backend"
	"meridian/node/current"
	"meridian/routing"
)

// backendLocations returns the locations whose backends a gateway at here avoids,
// and those that are lost in a drill.
//
// A gateway does not avoid its own location. While that is disabled, it serves
// only requests that are meant for it, such as tests through its direct name.
func backendLocations(l *current.Live, here routing.LocationName) backend.Locations {
	out := backend.Locations{Avoided: map[string]bool{}, Lost: map[string]bool{}}
	for i := range l.Service.Regions {
		name := l.Service.Regions[i].Name
		out.Avoided[string(name)] = l.Off(name) && name != here
		out.Lost[string(name)] = l.LossDrill(name)
	}
	return out
}

// locationStateOf returns api.Backend.LocationState.
func locationStateOf(l *current.Live, b *backend.Backend) string {
	switch name := routing.LocationName(b.Region); {
	case l.LossDrill(name):
		return "lost"
	case l.Off(name):
		return "disabled"
	}
	return ""
}
