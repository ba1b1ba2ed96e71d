package drill

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/internal/catalogue"
	"meridian/routing"
)

// MaxScalingWait is the longest time that a drill waits for new gateways.
const MaxScalingWait = 5 * time.Minute

// Scaling records how many gateways a location needs to take over traffic during a drill.
type Scaling struct {
	Location routing.LocationName `json:"location"`
	// From is the number of healthy gateways before scaling.
	From int `json:"from"`
	// To is the number of gateways needed. Autoscaling keeps at least this many during the drill.
	To int `json:"to"`
	// Healthy is the number of healthy gateways after scaling, when the drill started.
	Healthy int `json:"healthy"`
	// Waited is how long the drill waited for the new gateways.
	Waited time.Duration `json:"waited,omitempty"`
}

// Grows reports whether the location needs more gateways.
func (s Scaling) Grows() bool { return s.To > s.From }

// String describes whether the location was scaled and got the gateways that it needed.
func (s Scaling) String() string {
	switch name, waited := s.Location.Label(), s.Waited.Round(time.Second); {
	case !s.Grows():
		return fmt.Sprintf("%s had enough gateways, and autoscaling keeps at least %d during the drill", name, s.To)
	case s.Healthy < s.To:
		return fmt.Sprintf("%s had only %d of %d healthy gateways after %s of scaling", name, s.Healthy, s.To, waited)
	default:
		return fmt.Sprintf("%s was scaled from %d to %d gateways, which were healthy after %s", name, s.From, s.To, waited)
	}
}

// Forecast is the predicted effect of a drill on the locations that receive its traffic.
type Forecast struct {
	Scaling []Scaling
	// Binding is true if a predicted overload should block the drill instead of causing a warning.
	// That is the case if any profile has traffic steering in effect.
	Binding bool
	// Loads and Capacity hold each location's predicted load and capacity in requests per second,
	// assuming that the gateways in Scaling have been added. They are nil if the current traffic is
	// unknown.
	Loads, Capacity map[routing.LocationName]float64
}

// units returns the number of gateways that a location will have after scaling, or 0 if it is not
// scaled. f may be nil.
func (f *Forecast) units(at routing.LocationName) int {
	if f != nil {
		for _, s := range f.Scaling {
			if s.Location == at {
				return s.To
			}
		}
	}
	return 0
}

// forecastCapacity reports each location that the drill is predicted to overload.
//
// This is normally a warning. It blocks the drill if scaling did not deliver enough gateways, or if
// Forecast.Binding is set and the drill covers a whole location.
func (c *prechecker) forecastCapacity() {
	const text = "the load of %s rps in %s would exceed its capacity of %s rps"
	missing := slices.ContainsFunc(c.Spec.Scaling, func(s Scaling) bool { return s.Healthy < s.To })
	for _, at := range slices.Sorted(maps.Keys(c.Forecast.Loads)) {
		switch load, capacity := c.Forecast.Loads[at], c.Forecast.Capacity[at]; {
		case capacity == 0:
			c.warn(catalogue.CheckCapacity, "cannot check capacity without knowing the capacity of %s", at.Label())
		case load <= capacity:
		case !missing && (c.Spec.Profile != "" || !c.Forecast.Binding):
			c.warn(catalogue.CheckCapacity, text, formatThousands(load), at.Label(), formatThousands(capacity))
		default:
			c.refuse(c.Spec.Force, catalogue.CheckCapacity, text, formatThousands(load), at.Label(), formatThousands(capacity))
		}
	}
}

func (r *Report) scalingSection() section {
	if len(r.Spec.Scaling) == 0 {
		return section{}
	}
	out := section{Title: "Scaling before the drill"}
	for _, s := range r.Spec.Scaling {
		out.Text = append(out.Text, s.String()+".")
	}
	return out
}
