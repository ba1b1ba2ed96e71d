package intent

import (
	"encoding/json"
	"strconv"
	"time"
)

const (
	// RampStart is the default first step of a gradual return to a location. It is the share of
	// clients that remain diverted, where 4096 means all of them (see Ramp).
	RampStart = maxShed * 95 / 100
	// rampSteps is the number of steps in which traffic returns to a location. It is small because
	// each step makes gateways recycle client connections.
	rampSteps = 5
)

// Ramp describes a gradual return of traffic to a location. It is stored in the Detail field of a
// Shed override, which diverts a share of the location's clients. The diverted share starts at the
// override's value and falls to zero in steps.
type Ramp struct {
	// Over is the total duration of the ramp, after which no clients are diverted. If it is 0, the
	// diverted share stays constant.
	Over time.Duration `json:"over,omitempty"`
	// Ended is true if the system, rather than an operator, has stopped or completed the ramp.
	Ended bool `json:"ended,omitempty"`
}

type rampDetail struct {
	Ramp *Ramp `json:"ramp"`
}

// Detail encodes r for Command.Detail.
func (r Ramp) Detail() json.RawMessage {
	out, _ := json.Marshal(rampDetail{&r}) // numbers and booleans always encode
	return out
}

// Ramp decodes the schedule for gradually returning traffic from h.Detail. ok is false if h is nil
// or has no schedule.
func (h *Held) Ramp() (r Ramp, ok bool) {
	if h == nil || !h.Property.Sheds() || len(h.Detail) == 0 {
		return r, false
	}
	var d rampDetail
	if json.Unmarshal(h.Detail, &d) != nil || d.Ramp == nil {
		return r, false
	}
	return *d.Ramp, true
}

// At returns the share of clients that are still diverted when the ramp has run for the duration
// age. start is the initial share, and both shares are out of 4096. next is the time until the
// share drops again. Both results are 0 once the ramp is complete.
func (r Ramp) At(start int, age time.Duration) (shed int, next time.Duration) {
	step := r.Over / rampSteps
	if age = max(age, 0); step <= 0 || age/step >= rampSteps {
		return 0, 0
	}
	return start - start*int(age/step)/rampSteps, step - age%step
}

// advanceRamps updates the share of diverted clients in every override that has a Ramp. Ramps do
// not advance while automatic failover is paused.
func (o *Outcome) advanceRamps() {
	var paused time.Duration
	if e := o.Effective[Target{ServiceObject, Frozen}]; e.By != nil && e.By.Off() {
		paused = e.By.Age
	}
	for t, e := range o.Effective {
		r, _ := e.Layers[Standing].Ramp()
		if r.Over <= 0 {
			continue
		}
		present := *e.Layers[Standing]
		shed, next := r.At(present.severity(), present.Age-paused)
		present.Text = strconv.Itoa(shed)
		e.Layers[Standing] = &present
		if e.By != nil && e.By.Layer == Standing {
			e.Text, e.By = present.Text, &present
		}
		o.Effective[t] = e
		if paused == 0 && next > 0 && (o.Next == 0 || next < o.Next) {
			o.Next = next
		}
	}
}

// endsRamp reports whether the override h was written automatically to stop or complete a Ramp.
func endsRamp(h Held) bool {
	r, _ := h.Ramp()
	return r.Ended
}

// replacesRamp reports whether overwriting the override h would discard a nonzero Ramp.
func replacesRamp(h Held) bool {
	r, _ := h.Ramp()
	return r != Ramp{}
}
