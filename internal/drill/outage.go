package drill

import (
	"strings"

	"meridian/internal/catalogue"
)

// OutageInput is the input of the prechecks that apply only to outage mode.
type OutageInput struct {
	// Monitors holds the health check settings of the profiles that depend on the location.
	Monitors []Monitor
	// Probing is true if any node runs health checks.
	Probing bool
	// Frozen is true if automatic failover is paused.
	Frozen bool
	// ForcedUp lists the health check targets in the location that an operator has forced to be up.
	ForcedUp []string
	// Counted is true if the location has Meridian gateways to count its requests.
	Counted bool

	// ProbedFromOutside is true if a node in another location runs health checks.
	ProbedFromOutside bool
}

// outage checks that health checks can detect the outage.
func (c *prechecker) outage() {
	if c.Spec.Mode != Outage {
		return
	}
	o, name := &c.Outage, c.drilled.Name.Label()
	if len(o.Monitors) == 0 && c.Spec.Profile != "" {
		c.refuse(false, catalogue.CheckDetection, "profile %s has no health check of its own in %s, so its probes cannot fail without moving other profiles; "+
			"use loss mode, or give its endpoint there a monitorConfig", c.Spec.Profile, name)
	} else if len(o.Monitors) == 0 {
		c.refuse(false, catalogue.CheckDetection, "no profile probes the gateways of %s, so an outage cannot be detected", name)
	}
	if !o.Probing {
		c.refuse(false, catalogue.CheckDetection, "no node has the probe role, so an outage cannot be detected")
	} else if !o.ProbedFromOutside && c.Spec.Profile == "" {
		c.warn(catalogue.CheckDetection, "all probing nodes are in %s, so they would detect this drill but not a real loss of the location", name)
	}
	if o.Frozen {
		c.refuse(c.Spec.Force, catalogue.CheckDetection, "automatic failover is paused, so clients would stay at %s for the whole drill; resume it with meridian freeze --off",
			name)
	}
	if len(o.ForcedUp) > 0 {
		c.refuse(c.Spec.Force, catalogue.CheckDetection, "failed probes would be ignored, because the health status of %s is forced to up", strings.Join(o.ForcedUp, ", "))
	}
	if _, slowest := DetectionRange(o.Monitors); c.Spec.For <= slowest {
		c.warn(catalogue.CheckDetection, "detection can take up to %s, so a drill of %s may end before it", duration(slowest), duration(c.Spec.For))
	}
	if !o.Counted {
		c.warn(catalogue.CheckDetection, "%s has no Meridian gateway: its probes will fail, but its servers will keep serving requests, and those are not counted", name)
	}
}
