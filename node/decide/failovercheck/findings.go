package failovercheck

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/network/arrivals"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// finding is one reason why clients would stay in a lost location.
type finding struct {
	cause    string
	text     string
	profiles []string // the services that it affects; empty if it is not specific to any

	blocks    bool // health checks are meant to move these clients, and would not
	unserved  bool // they would move, but to an application that does not work; status already says so
	chosen    bool // an operator has asked for it, and status already says so
	transient bool // it is normal for a moment

	since   time.Time
	settled bool
}

func (f *finding) String() string {
	if len(f.profiles) == 0 {
		return f.text
	}
	return fmt.Sprintf("clients of %s would stay, because %s", problems.Abbreviate(f.profiles), f.text)
}

func describe(o snapshot.Obstacle, s snapshot.Stuck) finding {
	f := finding{profiles: s.Profiles, blocks: true}
	switch o {
	case snapshot.NoAlternative:
		f.cause, f.blocks, f.text = "no_alternative", false, "every other endpoint is disabled or down"
	case snapshot.NoCheck:
		f.cause, f.blocks, f.text = "no_check", false, "its endpoint has alwaysServe, and so no health check"
	case snapshot.Paused:
		f.cause, f.chosen, f.text = "paused", true, "automatic failover is paused"
	case snapshot.Forced:
		f.cause, f.chosen, f.text = "forced", true, fmt.Sprintf("%s is forced up", s.Target)
	case snapshot.Activated:
		f.cause, f.chosen, f.text = "activated", true, "an operator has activated this location"
	case snapshot.TooFewVotes:
		f.cause, f.transient = "votes", true
		f.text = fmt.Sprintf("too few of the other locations vote on %s. For details, run: meridian health --matrix", s.Target)
	case snapshot.NoObserver:
		f.cause, f.transient = "observers", true
		f.text = "no other location has a node with the probe role that is in contact"
	case snapshot.NoReference:
		f.cause = "references"
		f.text = "the remaining nodes would suspect their own network, since none of their references responds. " +
			"Add an address outside your regions to probe.references"
	case snapshot.NotChecked:
		f.cause = "not_checked"
		f.text = fmt.Sprintf("no other location can probe %s (%s). To see why, run on one of their nodes: meridian health probe %[1]s",
			s.Target, s.Reason)
	}
	return f
}

// lostApplications notes the services whose application works only in a location.
func (e *evidence) lostApplications(location routing.LocationName) (out []finding) {
	var broken, deposed, single []string
	for _, id := range e.live.Service.Services {
		name := string(e.live.Service.Plan.Profiles[id].Name)
		switch rest, lost := e.live.WithoutLocation(id, location); {
		case !lost:
		case rest.Down():
			broken = append(broken, name)
		case rest == snapshot.Deposed:
			deposed = append(deposed, name)
		default:
			single = append(single, name)
		}
	}
	add := func(f finding, services []string, why string) {
		if len(services) > 0 {
			f.text = fmt.Sprintf("%s would not survive its loss, because %s", problems.Abbreviate(services), why)
			out = append(out, f)
		}
	}
	add(finding{cause: "application", unserved: true}, broken, "the application works in no other location")
	add(finding{cause: "deposed"}, deposed, "its standby is deposed")
	add(finding{cause: "single_region"}, single, "no other location in service has backends")
	return out
}

// uncheckedTargets notes the targets in a location whose own failure nobody would notice.
func (e *evidence) uncheckedTargets(location routing.LocationName) []finding {
	var targets []string
	for i := range e.subjects {
		if s := &e.subjects[i]; s.Near == location && e.live.Statuses[s.Target].NotChecked != "" {
			targets = append(targets, string(s.Target))
		}
	}
	if len(targets) == 0 {
		return nil
	}
	return []finding{{cause: "unchecked_targets", text: fmt.Sprintf(
		"if only %s failed, clients would stay, because no location can probe that address", problems.Abbreviate(targets))}}
}

// ambiguousFamilies notes that two locations that cannot reach each other over one address family
// need more evidence to tell which of them has lost it.
func (e *evidence) ambiguousFamilies(location routing.LocationName) (out []finding) {
	if len(e.voters) != 2 || !slices.Contains(e.voters, location) {
		return nil
	}
	var probed [2]bool
	for _, g := range e.live.Index.Gateways[location] {
		if arrivals.IsPublic(g.Addr) && e.live.Statuses[g.Target].NotChecked == "" {
			probed[routing.Client{Addr: g.Addr}.Family()] = true
		}
	}
	for _, f := range []routing.Family{routing.IPv4, routing.IPv6} {
		if probed == [2]bool{true, true} && e.lacksReference[f] {
			out = append(out, finding{cause: f.String(), text: fmt.Sprintf(
				"if only its %s network failed, some clients could stay, "+
					"because two locations cannot tell which of them has lost it. Add a public %[1]s address to probe.references", f)})
		}
	}
	return out
}

func problemOf(location routing.LocationName, findings []finding) api.Problem {
	severity := catalogue.Info
	state, texts := "limited", []string(nil)
	for i := range findings {
		f := &findings[i]
		if f.blocks || f.unserved {
			state = "not ready"
		}
		if f.blocks && !f.chosen {
			severity = catalogue.Warning
		}
		texts = append(texts, f.String())
	}
	return api.NewProblem(catalogue.FailoverNotReady, "location/"+string(location),
		"failover from %s is %s: %s", location, state, strings.Join(texts, ". Also, ")).As(severity).From(api.Instant(findings[0].since))
}
