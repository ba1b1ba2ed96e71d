package scaling

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"meridian/configs"
	"meridian/internal/autoscale"
	"meridian/node/observe/load"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// evaluation is the result of evaluating a location's autoscale rules.
type evaluation struct {
	autoscale.Decision
	in           autoscale.Input // the input of the evaluation
	at           time.Time
	present      int                        // the number of units that the location is meant to have
	profile      *autoscale.Profile         // the active profile; nil if there is none
	suspended    string                     // why the rules are suspended; empty if they are not
	failed       map[autoscale.Series]error // queries that failed
	reservation  *reservation               // to store with the next request; may be nil
	missingSince time.Time                  // since when a metric has been missing; zero if none is
}

// evaluate evaluates the rules. It returns nil if no autoscale setting covers the
// location.
func (s *Scaler) evaluate(ctx context.Context, l *snapshot.Live, is *situation) *evaluation {
	here := s.opts.Location
	covered := l.Service.Autoscale[here]
	if covered == nil {
		return nil
	}
	f := &evaluation{at: time.Now(), present: is.present, suspended: suspendReason(l, covered, here, is.isolated)}
	f.profile = covered.Setting.Active(f.at)
	in := autoscale.Input{
		Setting: &covered.Setting, Samples: autoscale.Samples{}, Since: s.lastDisabled(), Begun: s.opts.Metrics.Since(here), Units: is.present,
		State: is.request.state(), Partial: map[autoscale.Series]bool{}, Now: f.at,
	}
	maps.Copy(in.Samples, s.opts.Metrics.Samples(here, f.at))
	f.failed = s.query(ctx, f.profile, &in)
	f.in, f.Decision = in, autoscale.Evaluate(in)
	s.applyHold(l, f, is.request.reserved())
	return f
}

// with returns what the rules would decide if the location had the given number of
// units and no cooldown were running.
func (f *evaluation) with(units int) autoscale.Decision {
	in := f.in
	in.Units, in.State = units, autoscale.State{}
	return autoscale.Evaluate(in)
}

// suspendReason returns why the rules of a location are suspended, or "" if they are
// not.
func suspendReason(l *snapshot.Live, a *configs.Autoscale, here routing.LocationName, alone bool) string {
	switch {
	case alone:
		return "the acting node may be isolated, because it cannot reach some nodes in its location, nor most other locations"
	case a.Disabled:
		return "the autoscale setting is disabled"
	case l.Assess(here).Withheld():
		return "the location is disabled, and keeps its units for the clients that will return"
	case snapshot.Frozen(l.Outcome):
		return "a freeze is active, which also pauses autoscaling"
	}
	return ""
}

// lastDisabled returns when the location was last seen disabled. Metrics from before
// then are ignored, because the location had no clients.
func (s *Scaler) lastDisabled() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disabledAt
}

// query runs the Prometheus queries of a profile concurrently and adds the results to
// in. It returns the errors by series.
func (s *Scaler) query(ctx context.Context, p *autoscale.Profile, in *autoscale.Input) map[autoscale.Series]error {
	if p == nil {
		return nil
	}
	var mu sync.Mutex
	var asking sync.WaitGroup
	failed := map[autoscale.Series]error{}
	named := autoscale.Setting{Profiles: []autoscale.Profile{*p}}
	for series, window := range named.Windows() {
		if series.Query == "" {
			continue
		}
		asking.Go(func() {
			cells, err := s.opts.Query(ctx, series, window, in.Now)
			mu.Lock()
			defer mu.Unlock()
			in.Samples[series], in.Partial[series] = cells, errors.Is(err, load.ErrPartial)
			if err != nil {
				failed[series] = err
			}
		})
	}
	asking.Wait()
	return failed
}

// missingGrace is how long a metric must be missing before that is reported as a
// problem. It allows for late reports.
const missingGrace = 10 * time.Second

// trackMissing records since when a metric of the active profile has been missing or
// partial. last is the previous evaluation.
func (f *evaluation) trackMissing(last *evaluation) {
	if f == nil || f.suspended != "" || !slices.ContainsFunc(f.Readings, func(r autoscale.Reading) bool { return r.Missing || r.Partial }) {
		return
	}
	f.missingSince = f.at
	if last != nil && !last.missingSince.IsZero() {
		f.missingSince = last.missingSince
	}
}

// metricMissing reports whether a metric of the active profile has been missing for
// missingGrace.
func (f *evaluation) metricMissing(now time.Time) bool {
	return f != nil && !f.missingSince.IsZero() && now.Sub(f.missingSince) >= missingGrace
}

// atMaximum reports whether a rule calls for more units than the profile allows.
func (f *evaluation) atMaximum() bool {
	if f == nil || f.suspended != "" || f.profile == nil || f.present < f.profile.Maximum {
		return false
	}
	for i, r := range f.Readings {
		if r.Fires && f.profile.Rules[i].Action.Direction == autoscale.Increase {
			return true
		}
	}
	return false
}

// wantsChange reports whether the rules call for a new request. They do not repeat the
// latest request while it is pending or was only just executed.
func (f *evaluation) wantsChange(last *request, open, fresh bool) bool {
	if f == nil || f.suspended != "" {
		return false
	}
	if f.Units == f.present { // withdraw the failing request of a drill that no longer needs it
		return open && last.reserved() != nil && f.reservation == nil
	}
	return last == nil || last.to != f.Units || !open && !fresh
}
