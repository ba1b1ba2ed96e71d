package drillrunner

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"meridian/internal/drill"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// confirmTime is how long requests must keep failing before a drill is aborted.
const confirmTime = 4 * time.Second

// recoveryCheck is the state of the check that aborts a drill whose clients do not recover.
type recoveryCheck struct {
	running bool
	next    time.Time
	since   drill.Stamp // when a service was first overdue, or zero if none is
}

// checkRecovery starts the check of a running drill if it is due. It reads all logs, so only the
// reachable node with the lowest name runs it, and less often if it is slow. The caller must hold d.mu.
func (d *Runner) checkRecovery(r *drillRun, l *snapshot.Live, now time.Time) {
	precedes := func(n members.Registration) bool { return n.Name < d.opts.Node }
	due := !r.spec.Context.DNSOnly && !r.check.running && !now.Before(r.check.next)
	_, detection := drill.DetectionRange(r.Monitors)
	expected := map[drill.Mode]time.Duration{drill.Loss: r.spec.Context.TTL, drill.Outage: r.spec.Context.TTL + detection}
	if !due || now.Sub(r.Began) < expected[r.spec.Mode] || slices.ContainsFunc(d.opts.Peers.Reachable(), precedes) {
		return
	}
	r.check.running = true
	since := r.check.since
	d.opts.Group.Go(func() {
		var cached time.Duration
		for _, id := range drilledProfiles(l, &r.spec) {
			cached = max(cached, l.Service.FollowTime(id))
		}
		why, last := d.collect(d.opts.Group.Context(), r).Overdue(cached)
		if since = min(cmp.Or(since, last), last); last.Since(since) >= confirmTime {
			d.endDrill(r.spec.ID, drill.Aborted, drill.RecoveryCheck, why)
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		pause := max(1500*time.Millisecond, lifecycle.Cooldown(time.Since(now)))
		if since != r.check.since { // confirm a new failure soon
			pause = min(pause, confirmTime)
		}
		r.check = recoveryCheck{next: now.Add(pause), since: since}
	})
}

// failingStandby describes one of several standbys that is still in DNS although its requests fail, or returns "".
// Steering hides most of those failures from a drill, but keeps testing the standby with real requests.
func failingStandby(l *snapshot.Live, s *drill.Spec) string {
	for _, id := range drilledProfiles(l, s) {
		_, lost := l.WithoutLocation(id, s.Location)
		if at := l.FailingDestination(id, s.Location); at != "" && !lost && len(endpointsAt(l, id, s.Location)) > 0 {
			return fmt.Sprintf("requests for %s do not succeed in %s", l.Service.Plan.Profiles[id].Name, at)
		}
	}
	return ""
}

// standbyFaults lists the drilled services that are known not to work fully without the location.
// recovering is set if backends may only be down because of an earlier drill.
func standbyFaults(l *snapshot.Live, s *drill.Spec, recovering bool) (out []drill.StandbyFault) {
	for _, id := range drilledProfiles(l, s) {
		if l.Service.Unused(id) || len(endpointsAt(l, id, s.Location)) == 0 {
			continue
		}
		name := l.Service.Plan.Profiles[id].Name
		rest, lost := standbyState(l, id, s.Location)
		down := lost && (rest.Down() || s.Mode != drill.Drain)
		if l.FollowsPrimary(name) && l.Active[name].Location == s.Location && s.Mode != drill.Drain {
			out = append(out, drill.StandbyFault{Service: name, Why: "a drill does not move its primary database", Down: true})
		} else if _, failing := l.Applications.Failing[name]; failing && !down {
			out = append(out, drill.StandbyFault{Service: name, Why: "it is already failing", Down: true})
		} else if rest != snapshot.NoFault {
			down = down && (!recovering || rest != snapshot.BackendsDown)
			out = append(out, drill.StandbyFault{Service: name, Why: rest.String(), Down: down})
		}
	}
	return out
}

// standbyState is like Live.WithoutLocation, but also returns a fault that only some standbys have.
func standbyState(l *snapshot.Live, id routing.ProfileID, drilled routing.LocationName) (snapshot.Application, bool) {
	rest, lost := l.WithoutLocation(id, drilled)
	for at, a := range l.AssessProfile(id) {
		if !lost && at != drilled && a.TakesClients() && a.Application.Faulty() {
			rest = max(rest, a.Application)
		}
	}
	return rest, lost
}

// anotherWasLost reports whether a drill has just failed the backend probes of another location.
func (d *Runner) anotherWasLost(location routing.LocationName) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.runs {
		failsProbes := r.spec.Mode != drill.Drain && r.spec.Profile == "" && r.spec.Portion() == 1
		if r.spec.Location != location && failsProbes && time.Since(r.Ended) < time.Minute {
			return true
		}
	}
	return false
}
