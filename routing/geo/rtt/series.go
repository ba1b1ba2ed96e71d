package rtt

import (
	"math"
	"slices"
	"time"
)

const (
	windowSize = 16 // the most samples that a time is computed from
	minSamples = 5  // the fewest samples that can move clients

	halfLife = 3 * time.Hour       // of the number of samples
	lifetime = 14 * 24 * time.Hour // of a time that gets no new sample

	// riseDelay is how long a location must stay slower before it loses clients.
	riseDelay = 30 * time.Second

	// lastMileMs is the most that a slow last mile is assumed to add. A larger
	// difference is taken to come from another path or another position.
	lastMileMs = 50

	// A gain is clear if it exceeds both of these.
	minGainMs    = 4
	minGainShare = 0.03
)

// clearlyBelow reports whether going from the time old to ms is a clear gain.
func clearlyBelow(ms, old float32) bool { return ms < old-max(minGainMs, minGainShare*old) }

// perHour converts a number of samples that fades with halfLife to a rate.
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

// series holds the round-trip time from some clients to one location. A network
// computes it from its samples, and a group from the series of its members.
type series struct {
	location locationID
	samples  uint16 // in window; for a group, in the windows of its members
	members  uint16 // that the time is computed from; 0 for a network
	stale    bool   // window has changed since update

	ms float32 // the median
	// One location beats another if its high is clearly below the other's low. The
	// noisier the samples are, the larger the gain must therefore be.
	low, high float32

	count    float32   // all samples, fading with halfLife
	networks uint32    // that the samples came from
	updated  timestamp // of the newest sample
	checked  timestamp // the same; for a group, the median over its members
	rising   timestamp // since when the samples have been clearly above low

	window [windowSize]sampleValue // the newest first
}

// known reports whether there is enough evidence to move clients. s may be nil.
func (s *series) known() bool {
	return s != nil && s.samples >= minSamples && (s.members == 0 || s.members >= minMembers)
}

// beats reports whether a location is known to be clearly faster than another.
func (s *series) beats(other *series) bool {
	return s.known() && other.known() && clearlyBelow(s.high, other.low)
}

// add takes some values that were selected from count samples. The window shrinks
// as count fades, so that a few new samples outweigh many old ones.
func (s *series) add(values []sampleValue, count uint32, now timestamp) {
	copy(s.window[len(values):], s.window[:])
	copy(s.window[:], values)
	s.count += float32(count)
	if s.ms == 0 { // clients.open may need a time before the next update
		s.ms = slices.Min(values).ms()
	}
	size := max(minSamples, int(min(s.count+0.5, windowSize)))
	s.samples = uint16(min(int(s.samples)+len(values), size))
	s.networks, s.updated, s.checked, s.stale = 1, now, now, true
}

// update computes the times from the window, and reports whether they may have
// changed. Queues and retransmissions only ever add delay, so the lower quartile
// and the median ignore outliers, and also the slower last miles in a network.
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

// dropSuperseded removes the older samples when the path has become much slower,
// which shows as a run of at least minSamples that are clearly above all the older
// ones but one. Otherwise three quarters of the window would have to go first.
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

// estimate returns the series in the form that a table has, without its location.
func (s *series) estimate() Estimate {
	return Estimate{
		Ms:       float64(s.ms),
		LowMs:    float64(s.low),
		Samples:  max(int(s.samples), int(min(s.count+0.5, 1<<30))),
		Networks: int(s.networks),
		Updated:  s.updated.time(),
	}
}

// restoreSeries makes up a window that has the median and the lower quartile of an
// estimate. traffic is that of the whole entry, in samples per hour.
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
