package views

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
)

// ProblemMetrics exports the problems that Status lists, as of the latest PollProblems.
func (vw *Views) ProblemMetrics() prometheus.Collector {
	m := &scrape.Collector{}
	open := m.Gauge("meridian_problems",
		"Number of problems that \"meridian status\" lists on this node. The profile and the location are set if the problem is about one.",
		"code", "severity", "profile", "location")
	m.Read = func(out chan<- prometheus.Metric) {
		counts := map[[4]string]int{}
		for _, p := range vw.o.Tracker.Merge(time.Now(), vw.o.Self.Name, vw.o.Tracker.Findings().All, vw.currentReports()) {
			profile, location := profileAndLocation(strings.ToValidUTF8(p.Subject, "?"))
			counts[[4]string{p.Code, p.Severity, profile, location}]++
		}
		for labels, n := range counts {
			out <- open(float64(n), labels[:]...)
		}
	}
	return m
}

// profileAndLocation returns the profile and the location that the subject of a problem names.
func profileAndLocation(subject string) (profile, location string) {
	switch kind, name, _ := strings.Cut(subject, "/"); kind {
	case "profile", "endpoint":
		profile, _, _ = strings.Cut(name, "/")
	case "location":
		location, _, _ = strings.Cut(name, "/")
	case "profileLocation":
		profile, name, _ = strings.Cut(name, "/")
		location, _, _ = strings.Cut(name, "/")
	}
	return profile, location
}
