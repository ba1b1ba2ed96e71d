package election

import (
	"cmp"

	"meridian/routing"
)

// Cause says why a location became active.
type Cause string

// The causes.
const (
	CauseFirst      Cause = "first"      // no location was active
	CauseForced     Cause = "forced"     // an operator has activated it
	CauseWithdrawn  Cause = "withdrawn"  // an operator or a drill has taken the previous one out of service
	CauseDown       Cause = "down"       // the previous one has failed
	CausePreferred  Cause = "preferred"  // it has a better priority
	CauseSwitchover Cause = "switchover" // an operator has moved the profile there
	CausePrimary    Cause = "primary"    // it passes its primaryCheck
)

// Record names the active location of a profile. The zero Record names none.
type Record struct {
	Version  uint64               `json:"version"` // grows with each change
	Location routing.LocationName `json:"location,omitempty"`
	Previous routing.LocationName `json:"previous,omitempty"`
	Cause    Cause                `json:"cause,omitempty"`
	// Deposed lists the locations whose data may be stale.
	Deposed Locations `json:"deposed,omitempty"`
	// Top is the location with the best priority when Location was chosen. Priorities cause no move until the
	// plan puts another location ahead of it.
	Top routing.LocationName `json:"top,omitempty"`
	// Claim is the latest one that the Record includes.
	Claim Claim `json:"claim,omitzero"`
	// Fenced is true if every gateway of Location is known to stop when its lease expires.
	Fenced bool `json:"fenced,omitempty"`
	// Closed is the Version at which Location stopped admitting requests, or 0 if it is open.
	Closed     uint64     `json:"closed,omitempty"`
	Switchover Switchover `json:"switchover,omitzero"`
}

// Switchover is a move that an operator has begun.
type Switchover struct {
	To      routing.LocationName `json:"to"`
	Paused  bool                 `json:"paused,omitempty"`  // the operator must continue it
	Drained bool                 `json:"drained,omitempty"` // the previous location has no more requests
}

// Claim is a choice of the active location that was made without the Raft group.
type Claim struct {
	// Generation is greater than that of every Claim that the author knew.
	Generation uint64 `json:"generation"`
	// Locations has the chosen location. If it has none or several, nobody knows which has the latest data.
	Locations Locations `json:"locations,omitempty"`
	Deposed   Locations `json:"deposed,omitempty"`
	// ByDatabase is true if it follows a primaryCheck. Deposed then replaces that of the Record.
	ByDatabase bool `json:"byDatabase,omitempty"`
	// Lapsed is true if the profile has been served without singleActive, which makes the Record meaningless.
	Lapsed bool `json:"lapsed,omitempty"`
}

// merge returns the later of two claims, or their union if neither author knew of the other.
func (c Claim) merge(o Claim) Claim {
	switch {
	case c.Generation > o.Generation:
		return c
	case c.Generation < o.Generation:
		return o
	}
	c.Locations, c.Deposed = c.Locations.union(o.Locations), c.Deposed.union(o.Deposed)
	c.ByDatabase, c.Lapsed = c.ByDatabase && o.ByDatabase, c.Lapsed && o.Lapsed
	return c
}

// undecided reports whether the profile has had an active location, but nobody knows which one has the latest data.
func (r Record) undecided() bool {
	return r.Location == "" && r.Claim.Generation > 0 && !r.Claim.Lapsed
}

// isNew reports whether the first location has yet to be chosen.
func (r Record) isNew() bool { return r.Location == "" && !r.undecided() }

// withClaim applies a Claim that has been merged with r.Claim.
func (r Record) withClaim(c Claim) Record {
	if c == r.Claim {
		return r
	}
	if c.Lapsed {
		return Record{Version: r.Version, Claim: c}
	}
	to, cause, deposed := c.Locations.only(), CausePrimary, c.Deposed
	if !c.ByDatabase {
		cause, deposed = CauseForced, deposed.union(r.Deposed)
		if to != "" {
			deposed = deposed.with(r.Location)
		}
	}
	if to != r.Location || !c.ByDatabase {
		r = r.openedAt(to, cause)
	}
	r.Claim, r.Deposed = c, deposed.without(to)
	return r
}

// openedAt returns an open Record for a location.
func (r Record) openedAt(to routing.LocationName, cause Cause) Record {
	if to != r.Location {
		r.Previous, r.Location, r.Cause = cmp.Or(r.Location, r.Previous), to, cause
	}
	r.Top, r.Fenced, r.Closed, r.Switchover, r.Deposed = "", false, 0, Switchover{}, r.Deposed.without(to)
	return r
}

// closed returns a closed Record. It must be committed as the next Version.
func (r Record) closed() Record {
	r.Closed = cmp.Or(r.Closed, r.Version+1)
	return r
}

// deposed returns the locations that must not become active.
func (r Record) deposed(v *View) Locations {
	if !v.deposes() {
		return ""
	}
	return r.Deposed.without(r.Location)
}

// holds reports whether Location stays active although another has a better priority.
func (r Record) holds(v *View) bool { return (r.Top != "" || v.ManualFailback) && v.index(r.Top) <= 0 }

// nextTop returns Top for a location that stays active. It follows the plan unless a move to the new top is due.
func (r Record) nextTop(v *View) routing.LocationName {
	if top := v.top(); v.ManualFailback && r.Location != "" && (r.holds(v) || top == r.Location || r.Deposed.Has(top)) {
		return top
	}
	return r.Top
}
