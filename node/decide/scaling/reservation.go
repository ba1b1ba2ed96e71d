package scaling

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/autoscale"
	"meridian/internal/drill"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// reservationTime is how long units are held for a drill that has not started.
	reservationTime = drill.MaxScalingWait + time.Minute
	// maxReturnTime limits how long they are held afterwards, while clients return.
	maxReturnTime = 10 * time.Minute
)

// reservation is stored with a request that adds units for a drill. The acting node ends it, so
// it does not depend on the node that started the drill.
type reservation struct {
	Drilled intent.Object `json:"drilled"`
	At      time.Time     `json:"at"`
	Units   int           `json:"units"`
	Before  int           `json:"before"` // the number of units without any drill
}

// waiting reports whether the drill has yet to start, and still may. v may be nil.
func (v *reservation) waiting(l *snapshot.Live, now time.Time) bool {
	return v != nil && now.Sub(v.At) < reservationTime && !slices.ContainsFunc(l.Overrides, func(h intent.Held) bool {
		return h.Layer == intent.Drill && h.Object == v.Drilled && h.ID.Time.Wall().After(v.At)
	})
}

func (o *request) reserved() *reservation {
	if o == nil {
		return nil
	}
	return o.Reservation
}

// MaxUnits returns the size to which autoscaling may grow a location now, or 0 if it cannot act.
// A drill therefore scales nothing while autoscaling is disabled or a freeze is active.
func (s *Scaler) MaxUnits(l *snapshot.Live, at routing.LocationName) int {
	a := l.Service.Autoscale[at]
	if a == nil || suspendReason(l, a, at, false) != "" {
		return 0
	}
	r := s.roster(time.Now())
	p := a.Setting.Active(r.now)
	if _, acting := r.acting(at); !acting || p == nil {
		return 0
	}
	return p.Maximum
}

// Reserve requests units for a drill that will start within wait.
func (s *Scaler) Reserve(ctx context.Context, spec *drill.Spec, need drill.Scaling, wait time.Duration) error {
	l, r, at := s.opts.Snapshots.Load(), s.roster(time.Now()), need.Location
	is, last := overview(l, &r, &configs.Region{Name: at}), latestRequest(l, at)
	v := &reservation{Drilled: snapshot.ObjectOf(spec.Profile, spec.Location), At: r.now.UTC(), Units: need.To, Before: is.Wanted}
	if old := last.reserved(); old != nil {
		if old.Drilled == v.Drilled && min(old.Units, is.Wanted) >= v.Units && old.waiting(l, r.now.Add(wait)) {
			return nil // a new request would interrupt the driver
		}
		v.Before = old.Before
	}
	state, why := last.nextCooldowns(nil, r.now), sanitizeReason("preparing for a drill of "+spec.Subject())
	state.Reservation = v
	c, err := command(at, is.Units, max(need.To, is.Wanted), state, spec.By, why, last.history(!r.applied(at, last.id())))
	if err == nil {
		_, err = s.submit(ctx, c)
	}
	return err
}

// hold is the number of units that running drills need, and the time by which their clients
// would have returned if they ended now.
type hold struct {
	units int
	until time.Time
}

// followDrills updates s.hold.
// The units are held until clients have had twice the longest FollowTime to return, up to maxReturnTime.
func (s *Scaler) followDrills(l *snapshot.Live, now time.Time) {
	units := 0
	for _, h := range snapshot.Drills(l.Outcome) {
		spec, _ := drill.DecodeSpec(h.Detail) // Drills has checked it
		for _, need := range spec.Scaling {
			if need.Location == s.opts.Location {
				units = max(units, need.To)
			}
		}
	}
	if units == 0 {
		return
	}
	returnTime := evaluateEvery
	for _, id := range l.Service.Services {
		returnTime = max(returnTime, 2*l.Service.FollowTime(id))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hold = hold{units, now.Add(min(returnTime, maxReturnTime))}
}

// heldUnits returns the number of units that drills need in this node's location.
func (s *Scaler) heldUnits(l *snapshot.Live, v *reservation, now time.Time) (units int) {
	s.followDrills(l, now)
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Before(s.hold.until) {
		units = s.hold.units
	}
	if v.waiting(l, now) {
		units = max(units, v.Units)
	}
	return units
}

// applyHold keeps the rules from removing units that a drill needs. Afterwards, scale-in rules
// remove them as the load allows. A profile without such rules returns to its earlier size, unless
// a location is down and its clients may need the units.
func (s *Scaler) applyHold(l *snapshot.Live, f *evaluation, v *reservation) {
	if f.profile == nil {
		return
	}
	if held := s.heldUnits(l, v, f.at); held > 0 {
		f.reservation = v
		if least := min(held, f.present, f.profile.Maximum); f.Units < least {
			f.Units, f.Why = least, "a drill needs "+api.Counted(least, "unit")
		}
		return
	}
	isDown := func(r configs.Region) bool { return l.Assess(r.Name).LastResort() }
	if v == nil || f.Units != f.present || slices.ContainsFunc(l.Service.Regions, isDown) {
		return
	}
	for i, r := range f.Readings {
		if r.Fires || f.profile.Rules[i].Action.Direction == autoscale.Decrease {
			return
		}
	}
	if before := max(v.Before, f.profile.Minimum); before < f.present {
		f.Units, f.Why = before, "the units that were added for a drill are no longer needed"
	}
}
