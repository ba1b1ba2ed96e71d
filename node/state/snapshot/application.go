package snapshot

import (
	"time"

	"meridian/routing"
)

// Application is what is known against the application of a service in one location. It does not
// lower the rank, because the gateways there can send requests elsewhere.
type Application uint8

// The states of an application. Greater values are worse.
const (
	NoFault          Application = iota
	SomeBackendsDown             // some APIs or listeners have no working backend there
	NoBackends                   // all its backends are in other locations
	Deposed                      // see election.Record
	RequestsFail                 // its backends can be used, but requests do not succeed
	BackendsDown
)

// String completes the sentence "The service cannot rely on the location, because …".
func (a Application) String() string {
	return [...]string{
		"", "some of its APIs or listeners have no working backend there", "it has no backends there",
		"it is deposed, because its data may be stale",
		"its requests do not succeed there", "its backends there are down",
	}[a]
}

// Down reports whether the application exists in the location, and does not work.
func (a Application) Down() bool { return a >= RequestsFail }

// Faulty reports whether all or part of the application does not work.
func (a Application) Faulty() bool { return a.Down() || a == SomeBackendsDown }

// Applications holds what package application has concluded from the reports of all gateways. In
// the zero value, everything works. Read In through Assessment.Application.
type Applications struct {
	In           map[Deployment]Application
	Failing      map[routing.ProfileName]ServiceFailure
	DownBackends map[string]bool // unusable or failing in their own locations, by name in lower case
}

// Deployment is a service in one location.
type Deployment struct {
	Profile  routing.ProfileName
	Location routing.LocationName
}

// ServiceFailure describes a service whose clients are not served.
type ServiceFailure struct {
	// Since is when this node noticed it, which is usually 5 to 20 s after it began.
	Since   time.Time
	Symptom Symptom
}

// Symptom says how a service fails.
type Symptom uint8

// The symptoms.
const (
	NoUsableBackend Symptom = iota // no gateway in an enabled location has one
	ServerErrors
	Rejections // 4xx responses, failed TLS handshakes, or clients that give up waiting
)

// Serves reports whether the location is in service, and could serve clients without any other location.
func (a Assessment) Serves() bool { return a.Usable() && !a.Withheld() && a.Application < NoBackends }

// addApplication sets the fields that the state of a service's application decides.
func (l *Live) addApplication(a *Assessment, profile routing.ProfileID, location routing.LocationName) {
	name := l.Service.Plan.Profiles[profile].Name
	a.Application = l.Applications.In[Deployment{name, location}]
	if l.Active[name].Deposed.Has(location) {
		a.Application = max(a.Application, Deposed)
	}
	if _, failing := l.Applications.Failing[name]; failing && a.Reason != ReasonDisabled && a.Reason != ReasonDrill {
		a.Reason = ReasonDown
	} else if a.Application.Faulty() {
		a.Reason = a.Reason.Impaired()
	}
}

// WithoutLocation reports whether a service's application would be lost with a location although
// other locations could take its clients. If so, it returns the worst state among those.
func (l *Live) WithoutLocation(service routing.ProfileID, location routing.LocationName) (rest Application, lost bool) {
	if a := l.AssessProfile(service)[location]; a.Application == NoBackends || a.Rank == routing.TierOff {
		return NoFault, false
	}
	if _, rest = l.BestApplication(service, location); rest >= NoBackends {
		return rest, true
	}
	return NoFault, false
}

// BestApplication returns the location in service whose application is in the best state, or "". If none
// can serve alone, it returns the worst, because the others depend on it. It ignores the location except.
func (l *Live) BestApplication(
	service routing.ProfileID, except routing.LocationName,
) (at routing.LocationName, state Application) {
	preference := [...]int{NoBackends: 1, RequestsFail: 2, BackendsDown: 3, SomeBackendsDown: 4, NoFault: 5}
	for name, a := range l.AssessProfile(service) {
		inService := a.Serves() || a.Application >= NoBackends && !a.Withheld() && a.Rank != routing.TierOff
		preferred := at == "" || preference[a.Application] > preference[state] || a.Application == state && name < at
		if name != except && inService && preferred {
			at, state = name, a.Application
		}
	}
	return at, state
}

// FailingDestination returns a location other than except that may get a service's clients, and would
// fail their requests instead of relaying them. It returns "" if there is none.
func (l *Live) FailingDestination(service routing.ProfileID, except routing.LocationName) (at routing.LocationName) {
	for name, a := range l.AssessProfile(service) {
		if name != except && a.TakesClients() && a.Application == RequestsFail {
			at = max(at, name)
		}
	}
	return at
}
