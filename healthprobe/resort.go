package healthprobe

import (
	"slices"

	"meridian/routing"
)

// failures counts the current votes against a target by their reason.
type failures struct {
	impaired, refused, other int
	networkLost              bool
}

func countFailures(votes []Vote, s *Subject, counts func(routing.LocationName) bool) (f failures) {
	for i := range votes {
		v := &votes[i]
		switch {
		case v.Health != routing.Down || !v.current(FreshFor(s.Interval)) || !counts(v.Location):
		case v.Reason.impaired():
			f.impaired++
		case v.Abstains: // its silence may be its own
		case v.Reason == ReasonRefused:
			f.refused++
		default:
			f.other++
			f.networkLost = f.networkLost || v.Reason == ReasonNetworkLost
		}
	}
	return f
}

// rank records in d how likely a target that is down is to work nevertheless. wasUp says that it has
// passed its check before.
func (s *Subject) rank(d *Decision, votes []Vote, wasUp bool) {
	own := countFailures(votes, s, func(l routing.LocationName) bool { return l == s.Own })
	f := countFailures(votes, s, func(l routing.LocationName) bool { return l != s.Own })
	if f == (failures{}) && d.Electors == 1 {
		f = own
	}
	switch {
	case d.Up > d.Down:
		d.Resort = routing.Held
	case d.Up > 0, d.NotChecked != "", s.Relays && f.impaired > 0 && f.impaired >= f.refused+f.other:
		d.Resort = routing.Impaired
	case f.networkLost:
		d.Resort = routing.Broken
	default:
		d.Resort = routing.Unresponsive
		d.stopped = wasUp && f.refused > 0 && f.impaired+f.other == 0
	}
}

// impaired reports whether a failure shows that the target's server is running and can be reached.
func (r Reason) impaired() bool {
	return slices.Contains([]Reason{
		ReasonStatus, ReasonBody, ReasonNotServing, ReasonGRPCStatus,
		ReasonTLSExpired, ReasonTLSNotYetValid, ReasonTLSNameMismatch, ReasonTLSUnknownAuthority, ReasonTLSAlert,
	}, r)
}
