package record

// Restriction limits the backends that one request or connection may use.
type Restriction interface {
	// Access classifies a backend by its region and host name. Either may be empty.
	Access(region, host string) Access
}

// Access says whether a request may use a backend.
type Access uint8

// The kinds of access.
const (
	Allowed Access = iota
	Avoided        // its location is disabled for the request's profile, so pools prefer others
	Foreign        // like Standby, but its location is not in the profile, so it is allowed if the target has no other kind
	Lost           // a drill of the request's profile simulates the loss of its location
	Outside        // it is outside the request's residency boundary
	Standby        // only one location of the request's profile is active, and it is in another one
	Remote         // the request is for a direct name, and it is in another location
)

// Denied reports whether the backend must not be used, even as a last resort.
func (a Access) Denied() bool { return a >= Lost }
