package configs

import "meridian/routing"

// EndpointWarning returns a warning about an endpoint of the compiled plan, for
// findings that need more than the document, such as the client table. It points
// at the endpoint, or at its location if the document does not list the endpoint.
func (b *Bundle) EndpointWarning(profile routing.ProfileID, endpoint int, location routing.LocationID, message string) Problem {
	p := top("locations").item(int(location))
	if int(profile) < len(b.doc.Profiles) && endpoint < len(b.doc.Profiles[profile].Endpoints) {
		p = top("profiles").item(int(profile)).key("endpoints").item(endpoint)
	}
	r := report{src: b.r.src, root: b.r.root}
	r.warn(p, "%s", message)
	return r.problems[0]
}
