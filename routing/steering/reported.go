package steering

import (
	"math"
	"slices"
	"time"

	"meridian/routing"
	"meridian/routing/outlier"
)

const (
	// assumedRate is the default for Report.Rate, in requests per second.
	assumedRate = 10
	// reportDelay is the time that a location is assumed to need to measure and report a change.
	reportDelay = 10 * time.Second
	// The share of clients moved away from a location is loadGain * (load - reportedLevel), up to
	// maxLoadShare. Here, load is the utilization that the location submits in Report.Load. For
	// stability, it is averaged over smoothingTTLs times the DNS TTL.
	reportedLevel = 0.8
	loadGain      = 2
	maxLoadShare  = 0.95
	smoothingTTLs = 4
	// maxReportedLoad caps Report.Load, so that one extreme value cannot inflate the average for a
	// long time.
	maxReportedLoad = 3
	// shareStep is the smallest change applied to the share of moved clients, so that DNS answers
	// do not change every second.
	shareStep = 0.02
)

// followReports steers a profile without gateways, using the metrics that its locations report. A
// location that stops reporting gets all of its clients back. Only locations that report an error
// rate take part in outlier detection. Errors move clients if they have risen or were there from the first
// report, and another location reports clearly fewer.
func (s *service) followReports(in *Input, elapsed time.Duration) {
	var seen []outlier.Observation
	for _, at := range s.Available {
		r, rate := s.Reports[at], float64(assumedRate)
		if r.Rate != nil {
			rate = *r.Rate
		}
		if s.site(at); r.Errors != nil {
			served := outlier.Reported(rate*elapsed.Seconds(), min(*r.Errors, 1))
			seen = append(seen, outlier.Observation{Name: string(at), Served: served})
		} else if in.Frozen {
			seen = append(seen, outlier.Observation{Name: string(at)})
		}
	}
	s.detector.Step(in.Now, seen, outlier.Options{Hold: in.Frozen || s.Fixed, DryRun: !s.applies(), Delay: s.TTL + reportDelay})
	for at, st := range s.sites {
		st.State = s.detector.State(string(at))
		st.Relay, st.ShedFailures, st.FailOpen = 0, slots(1-st.Share()), false
		if load := s.Reports[at].Load; load == nil || s.Mode == routing.SteeringOff || !slices.Contains(s.Available, at) {
			st.load = 0
		} else { // skip smoothing below reportedLevel, so that an overload is noticed quickly
			st.load = max(st.load, min(*load, reportedLevel))
			st.load += gain(elapsed, smoothingTTLs*max(s.TTL, reportDelay)) * (min(*load, maxReportedLoad) - st.load)
		}
	}
	if !in.Frozen {
		s.shedReportedLoad()
	}
}

// shedReportedLoad sets the share of clients that DNS moves away from each location whose reported
// utilization exceeds reportedLevel. If all locations exceed it, the lowest utilization is used as
// the threshold instead.
func (s *service) shedReportedLoad() {
	least := math.Inf(1)
	for _, at := range s.Available {
		if st := s.site(at); st.Phase != outlier.Avoided {
			least = min(least, st.load)
		}
	}
	for _, st := range s.sites {
		st.Cutoff = 0
		share := min(loadGain*(st.load-max(least, reportedLevel)), maxLoadShare)
		if share <= 0 || s.Fixed {
			st.ShedLoad = 0
		} else if math.Abs(share-float64(st.ShedLoad)/routing.Slots) >= shareStep {
			st.ShedLoad = slots(share)
		}
		if st.Load = st.load; st.load <= reportedLevel {
			st.Load = 0
		}
	}
}
