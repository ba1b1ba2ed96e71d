package overrides

import (
	"fmt"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// checkSteeringStop validates a command if it stops or resumes the steering of one profile. Overrides
// can always be reset.
func checkSteeringStop(g *snapshot.Generation, in intent.Input, c intent.Command) error {
	profile, one := c.Object.ProfileSteering()
	if !one || c.Reset && hasOverride(in, c.Object) {
		return nil
	}
	id, err := g.NamedProfile(profile)
	if err != nil || g.IsService(id) {
		return err
	}
	if users := g.Users(id, id); len(users) > 0 {
		return api.Errorf(api.Invalid, "profile %s is not steered on its own; name the profile that uses it (%s)",
			profile, configs.Listed(users))
	}
	return api.Errorf(api.Invalid, "profile %s is never steered, because it is generated for a location or node", profile)
}

// steeringNotes explains where a command that stops or resumes steering has less effect than the
// operator may expect. l is the state before the command.
func (o *Overrides) steeringNotes(l *snapshot.Live, c intent.Command) (notes []string) {
	if c.Property != intent.SteeringStopped {
		return nil
	}
	if c.Reset {
		return stillStopped(l, c.Object)
	}
	if earlier := l.SteeringStop(c.Object); c.For > 0 && earlier != nil && earlier.For == 0 {
		notes = append(notes, "steering stays stopped after this override expires, because an earlier one has no expiry")
	}
	if id, err := l.NamedProfile(c.Object.Name()); c.Object != intent.ServiceObject && err == nil {
		notes = append(notes, stillSteered(l, id)...)
	}
	return notes
}

// stillSteered names the services that a profile nests, because their moves also change its answers.
func stillSteered(l *snapshot.Live, id routing.ProfileID) (notes []string) {
	for _, nested := range l.Tree(id)[1:] {
		if l.SteeringMode(nested) == routing.SteeringApply {
			notes = append(notes, fmt.Sprintf("the nested profile %s is steered on its own. "+
				"To stop that too, run: meridian steering stop %[1]s", l.Service.Plan.Profiles[nested].Name))
		}
	}
	return notes
}

// stillStopped returns a note if steering is resumed for an object, but an override with another scope
// remains.
func stillStopped(l *snapshot.Live, resumed intent.Object) []string {
	if profile, one := resumed.ProfileSteering(); one {
		if l.SteeringStop(intent.ServiceObject) == nil {
			return nil
		}
		return []string{"steering of " + profile + " stays stopped, because it is stopped for all profiles. " +
			"To resume that, run: meridian steering resume"}
	}
	var names []string
	for _, id := range l.Service.Services {
		if name := string(l.Service.Plan.Profiles[id].Name); l.SteeringStop(intent.ProfileSteeringObject(name)) != nil {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"steering stays stopped for " + configs.Listed(names) +
		". To resume a profile that was stopped on its own, run: meridian steering resume PROFILE"}
}
