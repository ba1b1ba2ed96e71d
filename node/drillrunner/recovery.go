package drillrunner

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"meridian/internal/drill"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/support/lifecycle"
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
func (d *Runner) checkRecovery(r *drillRun, l *current.Live, now time.Time) {
	precedes := func(n members.Registration) bool { return n.Name < d.opts.Node }
	due := l.Service.Protective && !r.spec.Context.DNSOnly && !r.check.running && !now.Before(r.check.next)
	_, detection := drill.DetectionRange(r.monitors)
	expected := map[drill.Mode]time.Duration{drill.Loss: r.spec.Context.TTL, drill.Outage: r.spec.Context.TTL + detection}
	if !due || now.Sub(r.began) < expected[r.spec.Mode] || slices.ContainsFunc(d.opts.Peers.Reachable(), precedes) {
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
func failingStandby(l *current.Live, s *drill.Spec) string {
	for _, id := range drilledProfiles(l, s) {
		if _, lost := l.WithoutLocation(id, s.Location); lost || len(endpointsAt(l, id, s.Location)) == 0 {
			continue
		}
		for at, a := range l.AssessProfile(id) {
			if at != s.Location && a.TakesClients() && a.Application == current.RequestsFail {
				return fmt.Sprintf("requests for %s do not succeed in %s", l.Service.Plan.Profiles[id].Name, at)
			}
		}
	}
	return ""
}

// standbyFaults lists the drilled services that are known not to work fully without the location.
func standbyFaults(l *current.Live, s *drill.Spec) (out []drill.StandbyFault) {
	for _, id := range drilledProfiles(l, s) {
		rest, lost := l.WithoutLocation(id, s.Location)
		for at, a := range l.AssessProfile(id) {
			if !lost && at != s.Location && a.TakesClients() && a.Application.Faulty() {
				rest = max(rest, a.Application)
			}
		}
		if rest != current.NoFault && !l.Service.Unused(id) && len(endpointsAt(l, id, s.Location)) > 0 {
			name := l.Service.Plan.Profiles[id].Name
			down := lost && (rest.Down() || l.Service.Protective && s.Mode != drill.Drain)
			out = append(out, drill.StandbyFault{Service: name, Why: rest.String(), Down: down})
		}
	}
	return out
}
