package observer

import (
	"context"
	"time"

	"meridian/healthprobe"
	"meridian/internal/backoff"
)

// describingProber is a prober that can also describe a probe in detail.
type describingProber interface {
	healthprobe.Prober
	healthprobe.Describer
}

// outageProber makes the probes of targets in an outage drill time out, as those of a
// lost region do. The rest of the health path treats them like any other failure.
type outageProber struct {
	real     describingProber
	outageOf func(healthprobe.TargetID) string // id of the drill, or "" if there is none
}

// outageOf returns the id of the outage drill that affects a target, or "".
func (ob *Observer) outageOf(id healthprobe.TargetID) string {
	if l := ob.opts.Live(); l != nil {
		return l.OutageOf(id)
	}
	return ""
}

// Probe implements healthprobe.Prober.
func (p outageProber) Probe(ctx context.Context, t healthprobe.Target) healthprobe.Result {
	drill, start := p.outageOf(t.ID), time.Now()
	// A node that cannot probe the target would not see a real loss either, nor the end of the drill.
	if r := p.real.Probe(ctx, t); drill == "" || r.Reason.Unknown() {
		return r
	}
	backoff.Sleep(ctx.Done(), t.Check.Timeout-time.Since(start))
	if ctx.Err() != nil || p.outageOf(t.ID) == "" { // a drill that has ended must not make a target unhealthy
		return healthprobe.Result{At: start, Reason: healthprobe.ReasonCanceled}
	}
	return healthprobe.Result{
		At: start, Phases: healthprobe.Phases{Total: t.Check.Timeout}, Addr: t.Addr, Reason: healthprobe.ReasonDrill, Detail: outageDetail(drill),
	}
}

// Describe implements healthprobe.Describer.
func (p outageProber) Describe(ctx context.Context, t healthprobe.Target) healthprobe.Description {
	drill := p.outageOf(t.ID)
	if drill == "" {
		return p.real.Describe(ctx, t)
	}
	return healthprobe.Description{Target: t.ID, At: time.Now(), Reason: healthprobe.ReasonDrill, Detail: outageDetail(drill)}
}

func outageDetail(drill string) string { return "timeout simulated by drill " + drill }
