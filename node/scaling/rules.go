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
	"meridian/node/current"
	"meridian/node/load"
	"meridian/routing"
)

// found is the result of an evaluation.
type found struct {
	autoscale.Decision
	in      autoscale.Input // what it was made from
	at      time.Time
	present int                        // units that the location is meant to have
	profile *autoscale.Profile         // that is active; nil: none is
	waits   string                     // why rules change nothing now; empty: they may
	failed  map[autoscale.Series]error // queries that failed
	lacking time.Time                  // since when a metric is missing; the zero time: none is
}

// evaluate has the rules decide; nil if no setting covers the location.
func (s *Scaling) evaluate(ctx context.Context, l *current.Live, is *situation) *found {
	here := s.Config.Location
	covered := l.Service.Autoscale[here]
	if covered == nil {
		return nil
	}
	f := &found{at: time.Now(), present: is.present, waits: waits(l, covered, here, is.alone)}
	f.profile = covered.Setting.Active(f.at)
	in := autoscale.Input{
		Setting: &covered.Setting, Samples: autoscale.Samples{}, Since: s.back(), Begun: s.load.Since(here), Units: is.present,
		State: is.order.state(), Partial: map[autoscale.Series]bool{}, Now: f.at,
	}
	maps.Copy(in.Samples, s.load.Samples(here))
	f.failed = s.query(ctx, f.profile, &in)
	f.in, f.Decision = in, autoscale.Evaluate(in)
	return f
}

// with returns what the rules would decide if the location had a number of units,
// and no cooldown lasted.
func (f *found) with(units int) autoscale.Decision {
	in := f.in
	in.Units, in.State = units, autoscale.State{}
	return autoscale.Evaluate(in)
}

// waits returns why rules change nothing of a location now; empty: they may.
func waits(l *current.Live, a *configs.Autoscale, here routing.LocationName, alone bool) string {
	switch {
	case alone:
		return "the acting node reaches neither all others of the location nor most locations: it may be cut off"
	case a.Disabled:
		return "the setting is not enabled"
	case l.Off(here), l.LossDrill(here):
		return "the location is disabled: it keeps its units for the clients that come back"
	case current.Frozen(l.Outcome):
		return "verdicts are frozen: only operators change what clients get"
	}
	return ""
}

// back returns when the location was last disabled: what was measured until then
// does not count, for it had no clients.
func (s *Scaling) back() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.off
}

// query adds the samples of Prometheus servers that a profile names, all asked at
// once, and returns what went wrong.
func (s *Scaling) query(ctx context.Context, p *autoscale.Profile, in *autoscale.Input) map[autoscale.Series]error {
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
			cells, err := s.load.Query(ctx, series, window, in.Now)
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

// lackTime is how long a metric has to be missing before it is a problem: reports may
// be late.
const lackTime = 10 * time.Second

// follow notes since when a metric of the active profile is missing or partial. last is the
// result of the evaluation before.
func (f *found) follow(last *found) {
	if f == nil || f.waits != "" || !slices.ContainsFunc(f.Readings, func(r autoscale.Reading) bool { return r.Missing || r.Partial }) {
		return
	}
	f.lacking = f.at
	if last != nil && !last.lacking.IsZero() {
		f.lacking = last.lacking
	}
}

// lacks reports whether a metric of the active profile is missing for long.
func (f *found) lacks(now time.Time) bool {
	return f != nil && !f.lacking.IsZero() && now.Sub(f.lacking) >= lackTime
}

// full reports whether a rule asks for more units than the profile allows.
func (f *found) full() bool {
	if f == nil || f.waits != "" || f.profile == nil || f.present < f.profile.Maximum {
		return false
	}
	for i, r := range f.Readings {
		if r.Fires && f.profile.Rules[i].Action.Direction == autoscale.Increase {
			return true
		}
	}
	return false
}

// wants reports whether rules order another number. They do not repeat the latest
// order while it is open, or fresh.
func (f *found) wants(last *ordered, open, fresh bool) bool {
	if f == nil || f.waits != "" || f.Units == f.present {
		return false
	}
	return last == nil || last.to != f.Units || !open && !fresh
}
