package healthprobe

import (
	"context"
	"crypto/x509"
	"net/netip"
	"time"
)

// Prober probes one target.
type Prober interface {
	// Probe returns within t.Check.Timeout, or immediately with the reason canceled when
	// ctx ends. All failures are reported through the Result's reason.
	Probe(ctx context.Context, t Target) Result
}

// Describer is a Prober that can also describe the whole exchange.
type Describer interface {
	Describe(ctx context.Context, t Target) Description
}

// Resolver looks a target's name up. It decides whether to return stale
// addresses: what it returns is probed. An error that is a *Denial counts
// against the target; any other does not.
type Resolver interface {
	LookupAddrs(ctx context.Context, host string) ([]netip.Addr, error)
}

// Denial is the error of a Resolver when a working name server denies that a
// name has an address.
type Denial struct {
	Reason Reason // nxdomain, nodata or alias_loop
	Err    error  // the details
}

func (d *Denial) Error() string { return d.Err.Error() }

// Unwrap returns the details.
func (d *Denial) Unwrap() error { return d.Err }

// Result is the outcome of one probe of one target.
type Result struct {
	At          time.Time // when the probe began
	Phases      Phases
	Addr        netip.Addr // the address the outcome is from; zero when none was tried
	Status      int        // HTTP status; 0 without one
	Reason      Reason
	Detail      string // the cause in detail: "status 503", "certificate expired 2024-05-01"
	Answered    bool   // the target's side sent a packet
	Leaving     bool   // the target is one of our gateways that is being stopped
	maintenance bool   // a gateway has responded with the page of a service in maintenance
	Load        string // the header Meridian-Load, for ParseLoad

	// Unavailable names a secret or a permission that this node lacks for one of the checks. For the main
	// check, the reason is then ReasonLocal. An additional check is left out.
	Unavailable string

	Addresses []Result // with Target.EachAddress, the result for each address, in ascending order

	unhealthy string // the value of headerUnhealthy
	reused    bool   // another target has started the probe

	certificates       []*x509.Certificate // the server's chain; empty without TLS
	certificateVersion string              // see hostgroup.go

	onlyICMP bool // no other protocol got a response, so a NAT router may have replied instead of the target
}

// Phases are the durations of a probe's steps; a step not reached is 0.
type Phases struct {
	Resolve   time.Duration
	Connect   time.Duration
	TLS       time.Duration
	FirstByte time.Duration // from request sent to header read
	Total     time.Duration
}

// OK reports whether the probe succeeded.
func (r Result) OK() bool { return r.Reason == ReasonOK }

// unanswered reports a failure without any packet from the target.
func (r Result) unanswered() bool { return r.Reason.Failure() && !r.Answered }
