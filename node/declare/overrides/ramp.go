package overrides

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// withRamp turns a shed command into a gradual return. If the command has no share, the location starts from
// its present share, or with 5 % of its clients (intent.RampStart) if it is out of service or fully drained.
func (o *Overrides) withRamp(c intent.Command, over time.Duration) (intent.Command, error) {
	c.Detail = intent.Ramp{Over: over}.Detail()
	l, err := o.opts.Publisher.Serving()
	if err != nil || over == 0 {
		return c, err
	}
	if snapshot.Frozen(l.Outcome) {
		return c, api.Errorf(api.Conflict, "a share cannot grow while automatic failover is paused. Resume it first, or use --share without --over")
	}
	present := cmp.Or(l.Outcome.At(intent.Target{Object: c.Object, Property: c.Property}).Text, "0")
	if outOfService(l, c.Object) || present == strconv.Itoa(api.Shares) {
		present = strconv.Itoa(intent.RampStart)
	}
	c.Text = cmp.Or(c.Text, present)
	return c, nil
}

// rampNotes describes the course of a gradual return, since the command's value is only its start.
func rampNotes(c intent.Command) []string {
	var h intent.Held
	h.Property, h.Text, h.Detail = c.Property, c.Text, c.Detail
	ramp, ok := h.Ramp()
	shed, _ := strconv.Atoi(c.Text)
	if !ok || ramp.Ended || ramp.Over == 0 || shed == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the location starts with %.3g%% of its clients, and has all of them after %s unless errors rise", 100-100*float64(shed)/api.Shares, ramp.Over)}
}

// outOfService reports whether a location, or a profile in a location, is disabled or drilled.
func outOfService(l *snapshot.Live, object intent.Object) bool {
	if id, location, ok := l.ProfileLocationOf(object); ok {
		return l.AssessFor(id, location).OutOfService()
	}
	return l.Assess(routing.LocationName(object.Name())).OutOfService()
}
