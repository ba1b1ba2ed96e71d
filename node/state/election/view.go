package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// Fitness says how well a location could serve a profile. Greater values are better.
type Fitness uint8

// The values of Fitness.
const (
	Disabled  Fitness = iota // by an operator
	Failed                   // it is down
	Held                     // it is down, but passes its probes again
	Withdrawn                // by a drill or a forced health status
	Unchecked                // it has no health status yet
	Fit
)

// Candidate is a location of a profile.
type Candidate struct {
	Location routing.LocationName
	Fitness  Fitness
	// Confirmed is true if it is Failed, and its gateways have already waited for the failover delay.
	Confirmed bool
	// Down is true if its probes fail, whatever its overrides are.
	Down bool
	// Drilled is true if its failure may only be simulated.
	Drilled bool
	// Barred is true if an operator has forced it down.
	Barred bool
	// Gateways is true if it serves the profile through gateways.
	Gateways bool
	// ExpectsNodes is true if the plan relies on gateways there, even if none has registered.
	ExpectsNodes bool
}

// View is what the plan, the overrides and the health statuses say about a profile.
type View struct {
	Candidates []Candidate // in the order of their priority
	Activation Activation
	Frozen     bool
	Delay      time.Duration

	ManualFailback bool
	FollowsPrimary bool // it has primaryCheck
}

// Replaces reports whether overrides have taken a location out of service, and left another that could take over.
func (v *View) Replaces(location routing.LocationName) bool {
	remains := func(c Candidate) bool { return c.Location != location && c.Fitness != Disabled }
	fitness := v.candidate(location).Fitness
	return (fitness == Disabled || fitness == Withdrawn) && slices.ContainsFunc(v.Candidates, remains)
}

// hasGateways reports whether any location serves the profile through gateways.
func (v *View) hasGateways() bool {
	return slices.ContainsFunc(v.Candidates, func(c Candidate) bool { return c.Gateways || c.ExpectsNodes })
}

// deposes reports whether a location that was replaced must stay passive.
func (v *View) deposes() bool { return v.ManualFailback || v.FollowsPrimary }

// top returns the location with the best priority.
func (v *View) top() routing.LocationName {
	if len(v.Candidates) == 0 {
		return ""
	}
	return v.Candidates[0].Location
}

func (v *View) locations() (all Locations) {
	for _, c := range v.Candidates {
		all = all.with(c.Location)
	}
	return all
}

// HasGatewaysIn reports whether a location serves the profile through gateways.
func (v *View) HasGatewaysIn(location routing.LocationName) bool {
	return v.candidate(location).Gateways
}

func (v *View) index(location routing.LocationName) int {
	return slices.IndexFunc(v.Candidates, func(c Candidate) bool { return c.Location == location })
}

// candidate returns the zero Candidate for a location that the profile does not have.
func (v *View) candidate(location routing.LocationName) (c Candidate) {
	if i := v.index(location); i >= 0 {
		c = v.Candidates[i]
	}
	return c
}
