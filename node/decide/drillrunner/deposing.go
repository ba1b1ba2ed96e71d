package drillrunner

import (
	"fmt"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/text/shorten"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// checkDeposing warns if a drill would depose the active location of a profile, and records that in s. It refuses
// a scheduled drill that would leave a profile without a standby, because nobody may be there to release it.
func checkDeposing(l *snapshot.Live, s *drill.Spec) ([]api.Finding, error) {
	var deposed, exposed []string
	for _, id := range affectedProfiles(l, s) {
		name := l.Service.Plan.Profiles[id].Name
		if s.Portion() < 1 || l.Active[name].Location != s.Location || !l.Service.ManualFailback[name] {
			continue
		}
		if deposed = append(deposed, string(name)); standbys(l, id) < 2 {
			exposed = append(exposed, string(name))
		}
	}
	if deposed == nil {
		return nil, nil
	}
	text := fmt.Sprintf("the drill deposes %s as the active location of %s", s.Location, configs.Listed(deposed))
	if exposed != nil {
		text += ", which leaves " + configs.Listed(exposed) + " without a standby"
		if s.Schedule != "" && !s.AllowDeposing {
			return nil, api.Errorf(api.Conflict, "%s. Schedule drills of the other profiles instead, or set "+
				"allowDeposing if someone releases the location after each drill", text)
		}
	}
	text += ". Requests return only after meridian profile release and meridian profile switchover"
	s.Context.Warning = shorten.To(text, drill.MaxObstacle)
	return []api.Finding{{Rule: catalogue.CheckFailover, Severity: "warning", Text: text}}, nil
}

// standbys counts the locations that could take over from the active one of a profile.
func standbys(l *snapshot.Live, id routing.ProfileID) (n int) {
	active := l.Active[l.Service.Plan.Profiles[id].Name]
	for _, c := range l.ElectionView(id).Candidates {
		usable := c.Fitness == election.Fit || c.Fitness == election.Unchecked
		if usable && c.Location != active.Location && !active.Deposed.Has(c.Location) {
			n++
		}
	}
	return n
}
