package overrides

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/gateway/backend"
	"meridian/internal/catalogue"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// checkApplications examines commands that take the last working copy of an application out of
// service. It returns warnings, or an error if it refuses them. Drills have their own checks.
func checkApplications(l, next *snapshot.Live, commands []intent.Command) (out []api.Finding, err error) {
	i := slices.IndexFunc(commands, func(c intent.Command) bool { return !c.Drill && c.Property != intent.Verdict })
	if i < 0 || len(l.Applications.In)+len(l.Applications.DownBackends)+len(l.Active) == 0 {
		return nil, nil
	}
	c, check := commands[i], catalogue.CheckMinEnabled
	var found []safety.Stranding
	switch {
	case c.Property == intent.BackendStatus:
		found, check = strandedPools(l, next), catalogue.CheckEmptyPool
	case c.Property.Sheds() && c.Property.Off(c.Text):
		found = strandedByDrain(l, c.Object)
	default:
		next.Snapshot = next.SnapshotFrom(l, snapshot.Changes{Nodes: true})
		found = safety.Strandings(l, next)
	}
	for _, s := range found {
		if s.Refused && !backendJustEnabled(l) && !slices.Contains(c.Bypass, check) {
			return nil, api.Errorf(api.Conflict, "%s. Repair that first, or use --bypass %s with a reason", s.Text, check)
		}
		out = append(out, api.Finding{Rule: api.FindingLastRegion, Severity: "warning", Text: s.Text})
	}
	return out, nil
}

// backendJustEnabled reports whether the gateways may still list an enabled backend as unusable.
func backendJustEnabled(l *snapshot.Live) bool {
	const reportDelay = 4 * time.Second
	return slices.ContainsFunc(l.Overrides, func(h intent.Held) bool {
		return h.Property == intent.BackendStatus && h.Text != snapshot.Disabled && h.Age+time.Since(l.Folded) < reportDelay
	})
}

// strandedPools lists the pools whose last working member would be disabled.
func strandedPools(l, next *snapshot.Live) (out []safety.Stranding) {
	for i := range l.Service.Pools {
		if p := &l.Service.Pools[i]; hasWorkingMember(l, p) && !hasWorkingMember(next, p) {
			out = append(out, safety.Stranding{
				Text:    fmt.Sprintf("pool %s would have no working member, because the others are down, disabled or passive", p.Name),
				Refused: true,
			})
		}
	}
	return out
}

func hasWorkingMember(l *snapshot.Live, p *backend.Pool) bool {
	return slices.ContainsFunc(p.Members, func(m backend.Member) bool {
		return isEnabled(l, m) && !l.Applications.DownBackends[strings.ToLower(m.Backend)] && !isExcluded(l, p, m)
	})
}

// isExcluded reports whether a profile with singleActive uses a pool, and cannot fail over to a member.
func isExcluded(l *snapshot.Live, p *backend.Pool, m backend.Member) bool {
	uses := func(api int) bool { return strings.EqualFold(l.Service.APIs[api].Backend, p.Name) }
	return slices.ContainsFunc(l.SingleActiveProfiles(), func(id routing.ProfileID) bool {
		i := slices.Index(l.Index.Backends, strings.ToLower(m.Backend))
		return i >= 0 && slices.ContainsFunc(l.Service.Uses[id].APIs, uses) &&
			l.CannotTakeOver(l.Service.Plan.Profiles[id].Name, routing.LocationName(l.Service.Backends[i].Region))
	})
}

// strandedByDrain warns if the clients of a drained location would reach an application that does not work.
func strandedByDrain(l *snapshot.Live, object intent.Object) (out []safety.Stranding) {
	services, location := l.Service.Services, routing.LocationName(object.Name())
	if id, at, ok := l.ProfileLocationOf(object); ok {
		services, location = []routing.ProfileID{id}, at
	}
	for _, id := range services {
		if rest, lost := l.WithoutLocation(id, location); lost && rest.Down() && l.AssessFor(id, location).Serves() {
			out = append(out, safety.Stranding{
				Text: fmt.Sprintf("%s is the last working location of %s", location, l.Service.Plan.Profiles[id].Name),
			})
		}
	}
	return out
}
