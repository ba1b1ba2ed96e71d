package configs

import (
	"cmp"
	"time"
)

// LearnMode says whether a service measures the round-trip times of its clients and
// routes by them.
type LearnMode string

// The values of geo.learn.
const (
	LearnOff     LearnMode = "off"     // nothing is measured
	LearnObserve LearnMode = "observe" // times are measured, but no answer changes
	LearnApply   LearnMode = "apply"   // Performance profiles route by the measured times
)

// Learning holds the settings for latency measurement.
type Learning struct {
	Mode        LearnMode
	Exploration float64 // share of answers, from 0 to 1
	Interval    time.Duration
	Beacon      bool
}

// Defaults of Learning.
const (
	defaultExplorationPercent = 2
	defaultLearnInterval      = 15 * time.Second
)

// learning reads the settings for latency measurement.
func (c *compiler) learning() {
	d := &c.doc.Geo
	c.out.Learning = Learning{
		Mode:        cmp.Or(LearnMode(d.Learn), c.defaults.learn),
		Exploration: orDefault(d.ExplorationPercent, defaultExplorationPercent) / 100,
		Interval:    c.durationOr(d.LearnInterval, defaultLearnInterval, time.Second, time.Hour, top("geo").key("learnInterval")),
		Beacon:      d.Beacon,
	}
	if c.out.Learning.Mode == LearnApply {
		c.out.Plan.Exploration = c.out.Learning.Exploration
	}
}
