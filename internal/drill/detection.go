package drill

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"meridian/healthprobe"
)

// Monitor holds a profile's health check settings and DNS TTL. They determine how soon clients stop
// using a location that has failed.
type Monitor struct {
	Profile   string        `json:"profile"`
	Interval  time.Duration `json:"interval"`
	Timeout   time.Duration `json:"timeout"`
	Tolerated int           `json:"toleratedFailures"`
	TTL       time.Duration `json:"ttl"`

	// FastInterval is the probe interval after the first failure, or zero if Interval always
	// applies.
	FastInterval time.Duration `json:"fastInterval,omitempty"`
}

// Fastest returns the best-case time to detect an outage.
func (m Monitor) Fastest() time.Duration {
	best, _ := healthprobe.DetectionRange(m.Interval, m.FastInterval, m.Timeout, m.Tolerated)
	return best
}

// Slowest returns the worst-case time to detect an outage.
func (m Monitor) Slowest() time.Duration {
	_, worst := healthprobe.DetectionRange(m.Interval, m.FastInterval, m.Timeout, m.Tolerated)
	return worst
}

// DetectionRange returns the shortest and the longest detection time of the monitors.
func DetectionRange(monitors []Monitor) (fastest, slowest time.Duration) {
	for i, m := range monitors {
		if i == 0 || m.Fastest() < fastest {
			fastest = m.Fastest()
		}
		slowest = max(slowest, m.Slowest())
	}
	return fastest, slowest
}

// Detection describes how long health checks take to notice that the location is lost.
// The expected values follow from the monitor settings. Only an outage drill has
// measured values.
type Detection struct {
	// Monitors holds the health check settings of each profile that probes the location.
	Monitors    []Monitor     `json:"monitors,omitempty"`
	ExpectedMin time.Duration `json:"expectedMin"`
	ExpectedMax time.Duration `json:"expectedMax"`
	// RequestRate is the location's requests per second just before the drill.
	RequestRate float64 `json:"requestRate,omitempty"`

	First     Moment `json:"first,omitzero"`     // when the first node marked the location as down
	Last      Moment `json:"last,omitzero"`      // when the last node marked the location as down
	Complete  Moment `json:"complete,omitzero"`  // when every node had done so for every profile
	Recovered Moment `json:"recovered,omitzero"` // when the last node marked the location as up again
}

// everywhere returns when the outage had been detected everywhere. Earlier releases did not store that.
func (d Detection) everywhere() Moment { return cmp.Or(d.Complete, d.Last) }

// rateWindow is the time before a drill over which the request rate is averaged.
const rateWindow = 10 * time.Second

func (t *Timeline) detection(decided Moment, spans []span) Detection {
	out := Detection{Monitors: t.Monitors}
	out.ExpectedMin, out.ExpectedMax = DetectionRange(t.Monitors)
	for i, l := range t.Nodes {
		if l.Location == t.Spec.Location && spans[i].known {
			out.RequestRate += l.rateBefore(spans[i].from)
		}
	}
	if t.Spec.Mode != Outage {
		return out
	}
	const undetected = "no node marked the location as down"
	out.First = newMoment(decided, t.earliest(Detected),
		"when the first node started to treat the location as down", undetected)
	out.Last = newMoment(decided, t.latestOfFirst(Detected),
		"when the last node that detected the outage started to treat the location as down", undetected)
	out.Complete = newMoment(decided, t.latest(Detected),
		"when the last node had detected the outage for the last profile", undetected)
	for _, l := range t.Nodes {
		if out.First.Known && l.has(Applied) && !l.has(Detected) {
			out.Complete = Moment{How: "node " + l.Node + " did not mark the location as down"}
		}
	}
	out.Recovered = newMoment(decided, t.latest(Recovered),
		"when the last node that detected the recovery started to treat the location as up",
		"no node detected a recovery while the drill was being recorded")
	return out
}

// rateBefore returns the requests per second that arrived in the rateWindow up to end.
func (l NodeLog) rateBefore(end Stamp) float64 {
	first, last := l.at(max(l.start(), end-Stamp(rateWindow.Milliseconds()))), l.at(end)
	if last.At <= first.At {
		return 0
	}
	return float64(last.Arrivals-first.Arrivals) / last.At.Since(first.At).Seconds()
}

// sentence describes the failure detection time for the report. The time is measured in outage mode
// and estimated in other modes.
func (d Detection) sentence(mode Mode) string {
	expected := duration(d.ExpectedMin) + " to " + duration(d.ExpectedMax)
	switch {
	case mode == Outage && d.everywhere().Known:
		return fmt.Sprintf("Detection time: %s at the first node and %s at the last. The monitor settings predict %s.",
			formatPrecise(d.First.After), formatPrecise(d.everywhere().After), expected)
	case mode == Outage && d.First.Known:
		return fmt.Sprintf("Detection time: %s at the first node, but %s. The monitor settings predict %s.",
			formatPrecise(d.First.After), d.everywhere().How, expected)
	case mode == Outage:
		return "Detection time: health checks have not detected the outage. The monitor settings predict " + expected + "."
	case len(d.Monitors) == 0:
		return "This drill skipped failure detection. No profile probes the location, so a real loss would not be detected."
	}
	out := "This drill skipped failure detection. With the monitor settings, detection would add " + expected + " before DNS answers change"
	if d.RequestRate > 0 {
		out += fmt.Sprintf(", and about %s to %s more requests would fail (at %v requests per second)",
			formatThousands(math.Floor(d.RequestRate*d.ExpectedMin.Seconds())), formatThousands(math.Ceil(d.RequestRate*d.ExpectedMax.Seconds())), round3(d.RequestRate))
	}
	return out + ". A drill in outage mode measures this."
}

func (r *Report) detectionSection() section {
	t := &table{
		Caption: "Detection time by profile",
		Head:    []string{"Profile", "Probe interval", "Timeout", "Tolerated failures", "Expected detection time", "TTL", "Cached answers expire within"},
	}
	text := []string{"Detection takes at least interval × tolerated failures, and at most one more interval plus the timeout."}
	if slices.ContainsFunc(r.Detection.Monitors, func(m Monitor) bool { return m.FastInterval > 0 }) {
		text = append(text, "It is faster with a fastInterval, because probes speed up once a failure is suspected.")
	}
	for _, m := range r.Detection.Monitors {
		t.add(m.Profile, duration(m.Interval), duration(m.Timeout), fmt.Sprint(m.Tolerated),
			duration(m.Fastest())+" to "+duration(m.Slowest()), duration(m.TTL), duration(m.Slowest()+m.TTL))
	}
	return section{Title: "Failure detection", Table: t, Text: text}
}
