package rtt

import (
	"math"
	"slices"
	"time"
)

const (
	// windowSize is the maximum number of recent samples from which a round-trip time is computed.
	windowSize = 16
	// minSamples is the number of samples that a round-trip time needs before it can affect
	// routing.
	minSamples = 5

	// halfLife is the time in which a count of recent samples decays to half its value.
	halfLife = 3 * time.Hour
	// lifetime is how long a round-trip time is kept without a new sample.
	lifetime = 14 * 24 * time.Hour

	// riseDelay is how long a location must stay slower before it loses clients.
	riseDelay = 30 * time.Second

	// lastMileMs is the largest delay attributed to a client's access network. A larger delay
	// suggests that the path has changed or the geolocation is wrong.
	lastMileMs = 50

	// A location counts as clearly faster only if it saves more than minGainMs and more than
	// minGainShare of the current round-trip time.
	minGainMs    = 4
	minGainShare = 0.03
)

// clearlyBelow reports whether the round-trip time ms is significantly lower than old. The
// difference must exceed both minGainMs and the fraction minGainShare of old.
func clearlyBelow(ms, old float32) bool { return ms < old-max(minGainMs, minGainShare*old) }

// perHour converts a sample count that decays with halfLife to an hourly rate.
func perHour(count float32) float64 { return float64(count) * math.Ln2 / halfLife.Hours() }

// timestamp is a time in Unix seconds. It takes a sixth of the memory of a
// time.Time, and there are several for each network. Zero means never.
type timestamp uint32

func toTimestamp(t time.Time) timestamp { return timestamp(min(max(t.Unix(), 0), math.MaxUint32)) }

func (t timestamp) time() time.Time {
	if t == 0 {
		return time.Time{}
	}
	return time.Unix(int64(t), 0).UTC()
}

// since returns the time from earlier to t, or zero if the clock was set back.
func (t timestamp) since(earlier timestamp) time.Duration {
	return time.Duration(t-min(t, earlier)) * time.Second
}

// series holds statistics on the round-trip time from some clients to one location. For a single
// network, they are computed from its samples. For a group of networks, they are computed from the
// members' statistics.
type series struct {
	location locationID
	// samples is the number of elements of window that are in use. For a group, it is the sum over
	// the members.
	samples uint16
	// members is the number of group members whose times were combined. It is 0 for a single
	// network.
	members uint16
	// stale is true if samples were added since the statistics were last computed.
	stale bool

	// ms is the median round-trip time in milliseconds.
	ms float32
	// low and high bound the estimated round-trip time. Location a counts as faster than b only if
	// a.high is clearly below b.low, so noisy samples require a larger difference.
	low, high float32

	// count is the number of samples taken, including those not kept in window. It decays by half
	// every halfLife.
	count    float32
	networks uint32    // number of networks that contributed samples
	updated  timestamp // time of the newest sample
	// checked is when the location was last measured. For a group, it is the median over the
	// members.
	checked timestamp
	// rising is when the samples first showed a slowdown, or 0 if none is pending. low is raised
	// only after the slowdown has lasted for riseDelay.
	rising timestamp

	window [windowSize]sampleValue // recent samples, newest first
}

// known reports whether s has enough samples, and for a group enough members, to be used for
// routing. s may be nil.
func (s *series) known() bool {
	return s != nil && s.samples >= minSamples && (s.members == 0 || s.members >= minMembers)
}

// beats reports whether s shows a significantly lower round-trip time than other. It is false if
// either has too few samples.
func (s *series) beats(other *series) bool {
	return s.known() && other.known() && clearlyBelow(s.high, other.low)
}

// add records new samples. count is the number of samples that were taken, and values holds those
// that the batch kept. The window of recent samples shrinks as s.count decays, so that after an
// idle period a few new samples outweigh the old ones.
func (s *series) add(values []sampleValue, count uint32, now timestamp) {
	copy(s.window[len(values):], s.window[:])
	copy(s.window[:], values)
	s.count += float32(count)
	// Set a provisional median, because clients.open may read it before series.update computes it.
	if s.ms == 0 {
		s.ms = slices.Min(values).ms()
	}
	size := max(minSamples, int(min(s.count+0.5, windowSize)))
	s.samples = uint16(min(int(s.samples)+len(values), size))
	s.networks, s.updated, s.checked, s.stale = 1, now, now, true
}

// update recomputes the median and the lower quartile, and reports whether they may have changed.
// These statistics resist outliers, because queuing, retransmissions and slow access links only
// ever add delay.
func (s *series) update(now timestamp) bool {
	if !s.stale && s.rising == 0 {
		return false
	}
	s.dropSuperseded()
	window := s.window
	sorted := window[:s.samples]
	slices.Sort(sorted)
	s.ms, s.stale = sorted[(len(sorted)-1)/2].ms(), false
	s.high = s.ms

	low := sorted[(len(sorted)-1)/4].ms()
	switch {
	case !clearlyBelow(s.low, low) || s.low == 0:
		s.low, s.rising = low, 0
	case s.rising == 0:
		s.rising = now
	case now.since(s.rising) >= riseDelay:
		s.low, s.rising = low, 0
	}
	return true
}

// dropSuperseded discards the older samples if the path has become much slower. It looks for at
// least minSamples consecutive new samples that are clearly above the older ones, allowing one
// outlier. Without this, the lower quartile would change only after three quarters of the window
// had been replaced.
func (s *series) dropSuperseded() {
	for run := minSamples; run <= int(s.samples)-minSamples; run++ {
		fastest, exceptions := slices.Min(s.window[:run]).ms(), 0
		if fastest < s.low+lastMileMs {
			return
		}
		for _, older := range s.window[run:s.samples] {
			if !clearlyBelow(older.ms(), fastest) {
				exceptions++
			}
		}
		if exceptions <= 1 {
			s.samples = uint16(run)
			return
		}
	}
}

// estimate converts the series to an Estimate. The caller sets its Location.
func (s *series) estimate() Estimate {
	return Estimate{
		Ms:       float64(s.ms),
		LowMs:    float64(s.low),
		Samples:  max(int(s.samples), int(min(s.count+0.5, 1<<30))),
		Networks: int(s.networks),
		Updated:  s.updated.time(),
	}
}

// restoreSeries rebuilds a series from an estimate in a published table. The table does not contain
// the original samples, so the window is filled with artificial ones that have the same median and
// lower quartile. traffic is the whole entry's number of samples per hour.
func restoreSeries(location locationID, m Estimate, traffic float64) series {
	s := series{location: location, samples: uint16(min(max(m.Samples, 1), windowSize)), networks: uint32(m.Networks)}
	s.count = float32(min(float64(m.Samples), traffic/perHour(1)))
	s.updated = toTimestamp(m.Updated)
	s.checked = s.updated
	median, low := toSample(m.Ms), toSample(m.Ms)
	if m.LowMs > 0 {
		low = min(low, toSample(m.LowMs))
	}
	s.ms, s.high, s.low = median.ms(), median.ms(), low.ms()
	for i := range s.samples {
		s.window[i] = median
		if s.samples >= minSamples && i >= s.samples-1-(s.samples-1)/4 {
			s.window[i] = low
		}
	}
	return s
}
