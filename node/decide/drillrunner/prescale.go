package drillrunner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/text/shorten"
	"meridian/node/state/snapshot"
)

// gatewayPoll is how often a drill that waits for gateways counts them.
const gatewayPoll = 250 * time.Millisecond

// applyTimeout limits the wait for other nodes after the wait for gateways.
const applyTimeout = 5 * time.Second

// prepare runs the prechecks, and scales the receiving locations if they pass. It waits up to
// wait for the new gateways, and then checks again with those that are healthy.
func (d *Runner) prepare(ctx context.Context, l *snapshot.Live, spec *drill.Spec, t api.ChangeOptions, blocked []drill.Interval, wait time.Duration) ([]api.Finding, error) {
	notes, err := checkDeposing(l, spec)
	if err != nil {
		return nil, err
	}
	if d.opts.Obstacle != nil && spec.Services == nil { // a playbook does not rely on automatic failover
		why := cmp.Or(d.opts.Obstacle(spec.Location, spec.Profile), failingStandby(l, spec))
		spec.Obstacle = shorten.To(why, drill.MaxObstacle)
	}
	forecast := d.opts.Forecast(ctx, l, spec, len(t.Profiles) == 0) // a limited caller may not scale
	findings := d.precheck(ctx, l, *spec, t, blocked, forecast)
	if t.DryRun {
		return slices.Concat(showFindings(findings), notes, plannedScaling(forecast)), nil
	}
	if _, refused := drill.Refusal(findings); !refused && forecast != nil {
		spec.Scaling = forecast.Scaling
		if err := d.scale(ctx, spec, wait); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(spec.Scaling, drill.Scaling.Grows) {
		l = d.opts.Snapshots.Load()
		findings = d.precheck(ctx, l, *spec, t, blocked, d.opts.Forecast(ctx, l, spec, false))
	}
	out, missing := append(showFindings(findings), notes...), ""
	for _, s := range spec.Scaling {
		f := api.Finding{Rule: api.RuleScaling, Severity: "info", Text: s.String()}
		if s.Healthy < s.To {
			f.Severity = "warning"
			missing += fmt.Sprintf("; %s (check `meridian autoscale show %s`, and try again)", s, s.Location)
		}
		out = append(out, f)
	}
	if f, refused := drill.Refusal(findings); refused {
		return nil, api.Errorf(api.Conflict, "cannot start a drill of %s, because safety check %s failed: %s%s", spec.Subject(), f.Rule, f.Text, missing)
	}
	return out, nil
}

func plannedScaling(f *drill.Forecast) (out []api.Finding) {
	if f == nil {
		return nil
	}
	for _, s := range f.Scaling {
		if s.Grows() {
			text := fmt.Sprintf("the drill first scales %s from %d to %d gateways", s.Location.Label(), s.From, s.To)
			out = append(out, api.Finding{Rule: api.RuleScaling, Severity: "info", Text: text})
		}
	}
	return out
}

// scale requests the gateways in spec.Scaling, and records how many become healthy in time.
// Interrupting the request cancels the drill.
func (d *Runner) scale(ctx context.Context, spec *drill.Spec, wait time.Duration) error {
	for _, s := range spec.Scaling {
		if !s.Grows() {
			continue
		}
		if err := d.opts.Reserve(ctx, spec, s, wait); err != nil {
			return err
		}
		d.event(spec, api.Event{Kind: catalogue.DrillScaling}, "the drill of %s waits up to %s for %s to scale from %d to %d gateways", spec.Subject(), wait, s.Location.Label(), s.From, s.To)
	}
	for began := time.Now(); ; {
		ready := true
		for i := range spec.Scaling {
			s := &spec.Scaling[i]
			if s.Grows() && s.Healthy < s.To {
				s.Waited = time.Since(began)
			}
			s.Healthy = d.opts.Gateways(d.opts.Snapshots.Load(), s.Location)
			ready = ready && (!s.Grows() || s.Healthy >= s.To)
		}
		if ready || time.Since(began) >= wait {
			return nil
		}
		if !backoff.Sleep(ctx.Done(), gatewayPoll) {
			return api.Errorf(api.Unavailable, "the drill of %s was cancelled while it waited for new gateways", spec.Subject())
		}
	}
}
