package steering

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

// noticeableFailures is the share of failed requests that tells a failure from mere slowness.
const noticeableFailures = 0.05

// diverted is the share of relayed requests that stands for Move.Diverts.
const diverted = 0.9

const warning, info = catalogue.Warning, catalogue.Info

// finding puts a decision into words. Its Profile is empty if it concerns a whole location.
type finding struct {
	steering.Target
	severity, code string
	label          string // for tables
	text           string
}

func (f *finding) subject() string {
	if f.Profile == "" {
		return "location/" + string(f.Location)
	}
	return fmt.Sprintf("profileLocation/%s/%s", f.Profile, f.Location)
}

func (f *finding) sentence() string {
	if f.Profile == "" {
		return fmt.Sprintf("%s: %s", f.Location, f.text)
	}
	return fmt.Sprintf("%s in %s: %s", f.Profile, f.Location, f.text)
}

func percent(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) }

func shareOf(slots uint16) float64 { return float64(slots) / routing.Slots }

// allFindings describes all decisions, in a stable order.
func allFindings(l *snapshot.Live, d *steering.Decisions) (out []finding) {
	for _, at := range slices.Sorted(maps.Keys(d.Locations)) {
		if f := locationFinding(l, at, d.Locations[at]); f.code != "" {
			out = append(out, f)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Profiles)) {
		out = append(out, profileFindings(l, d, name)...)
	}
	return out
}

func anyApplies(l *snapshot.Live) bool {
	return slices.ContainsFunc(l.Service.Services, func(id routing.ProfileID) bool { return l.SteeringMode(id) == routing.SteeringApply })
}

func locationFinding(l *snapshot.Live, at routing.LocationName, load steering.Location) finding {
	found := func(severity, code, action string) finding {
		text := fmt.Sprintf("%.0f requests/s arrive, and its capacity is %.0f. %s", load.Load, load.Capacity, action)
		return finding{steering.Target{Location: at}, severity, code, "full", text}
	}
	switch {
	case load.KeepsExcess && load.Full:
		return found(warning, catalogue.OverCapacity, "Its gateways relay the excess only for profiles whose requests other locations accept")
	case load.NoRoom && load.Full:
		return found(warning, catalogue.NoRoom, noRoomText)
	case load.Full && !anyApplies(l) && slices.ContainsFunc(l.Service.Services, l.SteeringStopped):
		return found(warning, catalogue.OverCapacity, stoppedText)
	case load.Full && !anyApplies(l):
		return found(info, catalogue.OverCapacity, "Nothing is moved, because no profile has steering: apply")
	case load.Full:
		return found(warning, catalogue.OverCapacity, "Its gateways relay the excess if routing permits a location with room")
	case load.Shed > 0:
		return found(warning, catalogue.LoadShifted, "To keep it within that capacity, "+shedText(load.Shed))
	}
	return finding{}
}

const stoppedText = "Nothing is moved, because an operator has stopped steering"

const noRoomText = "No other location that its clients may use has room. Add capacity"

func shedText(slots uint16) string {
	return "DNS sends " + percent(shareOf(slots)) + " of its clients elsewhere if routing permits another location"
}

// profileFindings describes the decisions for one profile, with at most one finding per location.
// A finding without a code is left out of the status, which reports it for the whole location.
func profileFindings(l *snapshot.Live, d *steering.Decisions, name routing.ProfileName) (out []finding) {
	id, known := l.Structure.ProfileID(name)
	p := d.Profiles[name]
	if !known || len(p.Moves) == 0 {
		return nil
	}
	s := situation{profile: p, mode: l.SteeringMode(id), fixed: !l.Steerable(id), frozen: snapshot.Frozen(l.Outcome), available: locationsWhere(l, id, snapshot.Assessment.TakesClients)}
	s.stopped, s.singleActive = l.SteeringStopped(id), l.Service.Plan.Profiles[id].SingleActive
	s.spare = locationsWhere(l, id, snapshot.Assessment.Spare)
	for _, at := range s.available {
		s.Move, s.target = p.Moves[at], steering.Target{Profile: name, Location: at}
		s.failed = p.Failed[at]
		f, load := s.failureFinding(), s.loadFinding()
		if f.label == "" || f.severity == info && load.severity == warning {
			f = load
		}
		if f.label != "" {
			out = append(out, f)
		}
	}
	return out
}

// situation holds what is known about a profile in a location.
type situation struct {
	steering.Move
	target        steering.Target
	profile       steering.Profile
	mode          routing.SteeringMode
	fixed, frozen bool
	stopped       bool // by an operator
	singleActive  bool
	available     []routing.LocationName
	spare         []routing.LocationName // out of service, and not known to fail
	failed        float64                // share of the recent requests
}

func (s *situation) found(severity, code, label, evidence, action string) finding {
	return finding{s.target, severity, code, label, evidence + ". " + action}
}

func (s *situation) failureFinding() finding {
	avoided := s.Phase == outlier.Avoided
	switch {
	case s.Diverts && s.Relay < diverted:
		return s.found(warning, catalogue.LocationAvoided, "avoided", "none of its requests succeeds",
			"Its gateways relay reads and writes to other locations, until a request succeeds there again")
	case avoided && s.mode == routing.SteeringApply:
		return s.avoidedFinding()
	case s.Phase == outlier.Comparing && s.mode == routing.SteeringApply:
		action := "Its gateways try " + percent(s.Relay) + " of requests in other locations, to see if they fare better"
		return s.found(warning, catalogue.MoveTrial, "trial", s.comparison(), action+s.exclusions())
	case (s.Failing || avoided) && s.failed >= noticeableFailures:
		return s.found(warning, catalogue.RequestsFailing, "failing", percent(s.failed)+" of requests fail or are abandoned", s.whyNotMoved())
	case avoided:
		return s.found(info, catalogue.WouldAvoid, "would avoid", s.comparison(), s.whyNotMoved())
	case s.Phase == outlier.Undone && s.mode == routing.SteeringApply:
		return s.found(info, catalogue.MoveUndone, "move undone", s.comparison(), s.whyNotMoved())
	case s.Failing && !s.Reported:
		return s.found(info, catalogue.RequestsSlow, "slow", "many recent requests were slow or got no response", s.whyNotMoved())
	}
	return finding{}
}

func (s *situation) avoidedFinding() finding {
	action := "Its gateways try to relay " + percent(s.Relay) + " of requests to other locations"
	if s.Helps {
		action = "Its gateways relay up to " + percent(s.Relay) + " of requests to other locations, where they fare better"
	}
	if s.Reported {
		action = shedText(s.Shed())
	} else if s.Shed() > 0 {
		action += ". " + shedText(s.Shed())
	}
	if s.Strained {
		action += ". More would harm the clients of the other locations"
	}
	if s.Returning && s.Stage >= outlier.LoadedStage && s.failed < noticeableFailures {
		action = "It is recovering, and keeps at least " + percent(s.Share()) + " of its traffic"
		return s.found(warning, catalogue.LocationReturning, "returning", s.comparison(), action)
	}
	return s.found(warning, catalogue.LocationAvoided, "avoided", s.comparison(), action+s.exclusions())
}

// comparison gives the measurements on which the decision was based.
func (s *situation) comparison() string { return s.Evidence("requests") }

// exclusions returns a sentence that names the locations which get none of the moved requests, or "".
func (s *situation) exclusions() string {
	excluded := s.profile.Excluded[s.target.Location]
	if len(excluded) == 0 || s.Reported {
		return ""
	}
	return ". None go to " + strings.Join(excluded, " or ") + ", where results are poor too"
}

// everywhere reports whether all available locations meet a condition.
func (s *situation) everywhere(meets func(steering.Move) bool) bool {
	return !slices.ContainsFunc(s.available, func(at routing.LocationName) bool { return !meets(s.profile.Moves[at]) })
}

// obstacle explains why no move can begin, or returns "".
func (s *situation) obstacle() string {
	switch {
	case s.mode == routing.SteeringOff:
		return "Nothing is moved, because steering is off"
	case s.stopped:
		return stoppedText
	case len(s.available) < 2:
		return "No other location is available"
	case s.singleActive:
		return "Nothing is moved, because only health checks and operators change the active location"
	case s.fixed:
		return "Nothing is moved, because the routing method does not allow it (a Priority profile needs steerToStandby)"
	case s.frozen:
		return "Nothing is moved, because automatic failover is paused"
	}
	return ""
}

func (s *situation) whyNotMoved() string {
	switch obstacle := s.obstacle(); {
	case s.FailOpen && s.mode == routing.SteeringApply:
		return "It may be cut off from the other locations, so its name servers send clients to their usual locations (fail-open)"
	case len(s.spare) > 0 && s.everywhere(func(m steering.Move) bool { return m.Failing }):
		return "All locations in service are affected, and " + string(s.spare[0]) + " is disabled or in a drill"
	case obstacle != "":
		return obstacle
	case s.Phase == outlier.Avoided:
		return "Nothing is moved, but the location would be avoided with steering: apply"
	case s.everywhere(func(m steering.Move) bool { return m.Failing }):
		return "All locations are affected, so moving traffic would not help"
	case s.mode == routing.SteeringObserve:
		return "Nothing is moved, because steering only observes"
	case s.Phase == outlier.Undone:
		return "A move was undone, because " + s.whyUndone()
	}
	return "Nothing is moved until another location proves clearly better"
}

func (s *situation) whyUndone() string {
	switch {
	case s.Strained:
		return "the location that got the requests became worse"
	case s.TurnedAway.Bad > 0:
		return "other locations did not accept the requests. Sessions may be tied to a region"
	case s.Moved.Of == 0 && !s.Reported:
		return "no request could move. Residency, routing or capacity may leave no alternative"
	}
	return "requests fared no better elsewhere"
}

// loadAction describes what is done about the location's load, in a sentence and as a label.
func (s *situation) loadAction() (action, label string) {
	nothing := cmp.Or(s.obstacle(), "Nothing is moved")
	switch {
	case s.ShedLoad == 0:
		return nothing, "full"
	case s.mode == routing.SteeringApply:
		return shedText(s.ShedLoad), "shedding"
	case s.stopped:
		return nothing, "would shed"
	}
	share := percent(shareOf(s.ShedLoad))
	return "With steering: apply, DNS would send up to " + share + " of its clients elsewhere", "would shed"
}

func (s *situation) loadFinding() finding {
	action, label := s.loadAction()
	switch evidence := "its reported load averages " + percent(s.Load); {
	case s.KeepsExcess && s.mode == routing.SteeringApply:
		return s.found(info, catalogue.MoveUndone, "move undone", "other locations rejected the requests beyond its capacity",
			"Sessions may be tied to a region, so it serves them itself unless they begin to fail")
	case s.Load >= reportedFull && s.everywhere(func(m steering.Move) bool { return m.Load >= reportedFull || m.Phase == outlier.Avoided }):
		return s.found(warning, catalogue.NoRoom, "no room", evidence, noRoomText)
	case s.Load >= reportedFull:
		return s.found(warning, catalogue.OverCapacity, label, evidence, action)
	case s.ShedLoad > 0 && s.Reported && s.mode == routing.SteeringApply:
		return s.found(warning, catalogue.LoadShifted, label, evidence, action)
	case s.ShedLoad > 0 && s.Reported:
		return s.found(info, catalogue.LoadShifted, label, evidence, action)
	case s.ShedLoad > 0:
		return s.found(info, "", label, "the location lacks capacity for all of its clients", action)
	}
	return finding{}
}

// reportedFull is the reported load at which a location is full. It is below 1, because a
// saturated server may never report more than 100%.
const reportedFull = 0.98
