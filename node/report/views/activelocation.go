package views

import (
	"cmp"
	"fmt"
	"strings"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/node/state/election"
	"meridian/routing"
)

// activeLocation describes the active location of a profile. It returns nil without singleActive.
func (l liveView) activeLocation(id routing.ProfileID) *api.ActiveLocation {
	p := &l.Service.Plan.Profiles[id]
	if !p.SingleActive {
		return nil
	}
	a := l.Active[p.Name]
	switch {
	case a.Obstacle == election.Undecided:
		return &api.ActiveLocation{NoMajority: true, Text: "no location is active, because it is not known which has the latest data"}
	case a.Unavailable():
		missing := cmp.Or(strings.Join(a.Awaited.List(), ", "), "too many locations")
		return &api.ActiveLocation{
			NoMajority: true, Text: "no location is active here, because this node is out of contact with " + missing,
		}
	case a.Location == "":
		return &api.ActiveLocation{Text: "no active location has been chosen yet"}
	}
	out := &api.ActiveLocation{Location: string(a.Location), Text: fmt.Sprintf("%s is the active location", a.Location)}
	if out.Activated = l.ForcedLocation(id) == a.Location; out.Activated {
		out.Text += ", because an operator has activated it"
	}
	if out.Switching = a.Switching; a.Switching {
		out.Text += ", but gets no requests until the switchover is complete"
	}
	if a.Deposed != "" {
		out.Deposed = new(api.List[string](a.Deposed.List()))
		out.Text += " (deposed: " + strings.Join(*out.Deposed, ", ") + ")"
	}
	return out
}

// showActiveLocation adds the active location to a profile, and corrects the fields that depend on it.
func (l liveView) showActiveLocation(id routing.ProfileID, p *api.Profile) {
	if p.Active = l.activeLocation(id); p.Active == nil {
		return
	}
	if p.Why = p.Active.Text + "; " + p.Why; p.Active.NoMajority {
		p.Serving = "off"
	}
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		endpoint, _ := l.Structure.EndpointID(routing.ProfileName(p.Name), routing.EndpointName(e.Name))
		role := l.Snapshot.EndpointState(endpoint).Role
		e.Candidate = e.Candidate && role == routing.Active
		if e.Standby = role == routing.Standby || role == routing.Excluded; e.Standby {
			e.Why = "standby; " + e.Why
		}
	}
}

// noteActiveLocation names the active location in a trace. Routing itself explains a missing majority.
func (l liveView) noteActiveLocation(id routing.ProfileID, trace *routing.Trace) {
	if a := l.activeLocation(id); a != nil && !a.NoMajority {
		addNote(trace, a.Text)
	}
}

// activations reports the overrides that activate a location.
func (l liveView) activations() (out []api.Problem) {
	add := problems.Collect(&out)
	for _, id := range l.Service.Services {
		t := l.ActivationTarget(id)
		e := l.Outcome.Effective[t]
		if e.By == nil {
			continue
		}
		set := fmt.Sprintf("%s was activated for profile %s%s", e.Text, t.Object.Name(), l.describeOverride(e.By))
		undo := fmt.Sprintf("To remove the override, run: meridian profile activate %s auto", t.Object.Name())
		if err := l.CheckActivation(id, routing.LocationName(e.Text)); err != nil {
			add(catalogue.ActivationIgnored, string(t.Object), "%s, but that is ignored for now, because %v. %s", set, err, undo)
		} else if l.ForcedLocation(id) == "" {
			add(catalogue.ActivationIgnored, string(t.Object), "%s, but that is ignored, because another location "+
				"may have been active since. %s", set, undo)
		} else {
			add(catalogue.LocationActivated, string(t.Object),
				"%s, so automatic failover and the majority rule are off for that profile. %s", set, undo)
		}
	}
	return out
}
