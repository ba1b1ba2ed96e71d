package healthprobe

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// The maximum number of addresses that are probed for one name. The lowest addresses are
// chosen.
const (
	MaxAddresses         = 8
	MaxSeparateAddresses = 64 // with Target.EachAddress
)

// Dialer opens connections; *net.Dialer is one.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// ProberOptions configures a NetProber.
type ProberOptions struct {
	Resolver Resolver       // looks up targets without an address; if nil, they get no_address
	Dialer   Dialer         // defaults to a net.Dialer
	Roots    *x509.CertPool // trusted CAs; defaults to the system's
	Agent    string         // User-Agent; defaults to "Meridian"

	// Allowed returns an error for an address that must not be probed. It may be nil.
	// A refused probe has ReasonLocal, so it does not change the health status.
	Allowed func(netip.Addr) error

	// Address returns where to connect in order to check an address that BGP can move. An error makes
	// the probe inconclusive. It may be nil.
	Address func(*Check, netip.Addr) (netip.Addr, error)

	// Unresolvable returns an error if clients must look up a target's name, and cannot. The probe then
	// fails, even if the Resolver still has addresses. It may be nil.
	Unresolvable func(TargetID) error

	// Sign returns the signature by which gateways recognize an HTTP or gRPC probe for a host, or "".
	// It may be nil.
	Sign func(t *Target, host, text string) string

	// ClusterTime returns the range of the time by the clocks of all nodes. It may be nil.
	ClusterTime func(now time.Time) (earliest, latest time.Time)
}

// NetProber probes over the network. If a target's name has several addresses, they are
// probed concurrently within one timeout, and the target is up if any of them is. The first
// success ends the probe, unless the target has EachAddress.
type NetProber struct {
	opt  ProberOptions
	kept keptConns
}

// NewNetProber returns a prober; it starts nothing.
func NewNetProber(o ProberOptions) *NetProber {
	if o.Dialer == nil {
		o.Dialer = &net.Dialer{KeepAlive: -1}
	}
	o.Agent = cmp.Or(o.Agent, "Meridian")
	return &NetProber{opt: o}
}

// Probe implements Prober.
func (p *NetProber) Probe(ctx context.Context, t Target) Result {
	start := time.Now()
	tries, res := p.look(ctx, t, false)
	if len(tries) > 0 {
		lookup := res
		res = mostRelevant(tries)
		res.Phases.Resolve = lookup.Phases.Resolve
		if lookup.Detail != "" && res.Reason != ReasonOK {
			res.Detail = clip(lookup.Detail + "; " + res.Detail)
		}
	}
	res.At = start
	if !t.EachAddress || len(tries) == 0 {
		res.Phases.Total = time.Since(start)
		return res
	}
	res.Phases.Total += res.Phases.Resolve // the wait for slower addresses is not the target's latency
	for _, x := range tries {
		one := x.result()
		one.At = start
		res.Addresses = append(res.Addresses, one)
	}
	return res
}

// look resolves t and probes all its addresses. If there are none, the Result gives the
// reason. If full is set, every probe runs to completion and bodies are retained.
func (p *NetProber) look(ctx context.Context, t Target, full bool) ([]*exchange, Result) {
	parts := t.Parts()
	if t.lacksCertificate() {
		return nil, Result{Reason: ReasonNoCertificate, Detail: detailNoCertificate}
	}
	if err := t.Check.checkValues(); err != nil {
		return nil, Result{Reason: ReasonLocal, Detail: clip(err.Error()), Unavailable: clip(err.Error())}
	}
	ctx, cancel := context.WithTimeout(ctx, t.Check.Timeout)
	defer cancel()
	start := time.Now()
	addrs, reason, detail := p.addresses(ctx, t)
	res := Result{Reason: reason, Answered: reason.Answered(), Detail: detail, Phases: Phases{Resolve: time.Since(start)}}
	tries := make([]*exchange, len(addrs))
	var wg sync.WaitGroup
	for i, a := range addrs {
		tries[i] = newExchange(parts, a, full)
		if len(addrs) == 1 { // a new goroutine would wake another thread, and have to grow its stack
			tries[i] = p.attemptAll(ctx, tries[i])
			break
		}
		wg.Go(func() {
			tries[i] = p.attemptAll(ctx, tries[i])
			if tries[i].result().OK() && !full && !t.EachAddress {
				cancel()
			}
		})
	}
	wg.Wait()
	return tries, res
}

// addresses returns where to connect: t's own address, or those of its name. If
// there is none, reason and detail are set. If some are left out, only detail is.
func (p *NetProber) addresses(ctx context.Context, t Target) ([]netip.Addr, Reason, string) {
	if t.Addr.IsValid() {
		return []netip.Addr{t.Addr}, "", ""
	}
	if a, err := netip.ParseAddr(t.Host); err == nil {
		return []netip.Addr{a}, "", ""
	}
	if p.opt.Resolver == nil {
		return nil, ReasonNoAddress, "no resolver"
	}
	if p.opt.Unresolvable != nil {
		if err := p.opt.Unresolvable(t.ID); err != nil {
			return nil, ReasonUnresolvable, clip(err.Error())
		}
	}
	found, err := p.opt.Resolver.LookupAddrs(ctx, t.Host)
	denial, denied := errors.AsType[*Denial](err)
	switch {
	case denied:
		return nil, denial.Reason, clip(err.Error())
	case err != nil && ctx.Err() != nil:
		return nil, ended(ctx, phaseResolve), clip(err.Error())
	case err != nil:
		return nil, ReasonDNSFailure, clip(err.Error())
	case len(found) == 0:
		return nil, ReasonNoAddress, fmt.Sprintf("%s has no address", t.Host)
	}
	addrs := slices.Clone(found)
	slices.SortFunc(addrs, netip.Addr.Compare)
	addrs = slices.Compact(addrs)
	limit := MaxAddresses
	if t.EachAddress {
		limit = MaxSeparateAddresses
	}
	if len(addrs) > limit {
		return addrs[:limit], "", fmt.Sprintf("only the first %d of %d addresses are probed", limit, len(addrs))
	}
	return addrs, "", ""
}

// mostRelevant returns the result to report. That is the fastest success, or else the
// first of the most informative failures. tries must not be empty.
func mostRelevant(tries []*exchange) Result {
	best := tries[0].result()
	for _, x := range tries[1:] {
		r := x.result()
		if r.Reason.severity() > best.Reason.severity() || r.OK() && r.Phases.Total < best.Phases.Total {
			best = r
		}
	}
	return best
}
