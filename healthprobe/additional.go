package healthprobe

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync"
)

// MaxAdditional limits Target.Additional.
const MaxAdditional = 4

// Parts returns a target for each of t's checks, beginning with the main one.
func (t Target) Parts() []Target { return t.appendParts(nil) }

// appendParts stores the result of Parts in an empty slice.
func (t Target) appendParts(parts []Target) []Target {
	parts = append(append(parts, t), t.Additional...)
	for i := range parts {
		p := &parts[i]
		p.ID, p.Host, p.Addr, p.Additional = t.ID, t.Host, t.Addr, nil
		p.Check.Interval, p.Check.Timeout = t.Check.Interval, t.Check.Timeout
	}
	return parts
}

// Summary names the check, as in "HTTP :80/health".
func (c Check) Summary() string {
	if !c.Protocol.Takes(SettingPort) {
		return c.Protocol.String()
	}
	return strings.TrimSpace(fmt.Sprintf("%s :%d%s %s", c.Protocol, c.Port, c.Path, cmp.Or(c.Service, c.DNS.Name)))
}

// newExchange prepares the checks of one address.
func newExchange(parts []Target, a netip.Addr, full bool) *exchange {
	x := &exchange{target: parts[0], addr: a, full: full, secrets: secretsOf(parts)}
	for i := 1; i < len(parts); i++ {
		x.additional = append(x.additional, &exchange{target: parts[i], addr: a, full: full, secrets: x.secrets})
	}
	return x
}

// attemptAll runs the checks of one address concurrently, and returns the exchange that holds their results.
func (p *NetProber) attemptAll(ctx context.Context, x *exchange) *exchange {
	var wg sync.WaitGroup
	for i, other := range x.additional {
		switch err := other.target.Check.checkValues(); {
		case err != nil:
			other.skip(err.Error())
		case other.target.lacksCertificate():
			other.skip(detailNoCertificate)
		default:
			wg.Go(func() { x.additional[i] = p.attemptHosts(ctx, other) })
		}
	}
	defer wg.Wait()
	return p.attemptHosts(ctx, x)
}

// addAdditional gives the result of the main check the outcome of the check that decides the probe. It
// leaves out those that this node cannot run, so that adding a check never turns off the others.
func (x *exchange) addAdditional(r *Result) {
	if len(x.additional) == 0 {
		return
	}
	decisive, name := x, "main check"
	for i, other := range x.additional {
		r.Answered = r.Answered || other.gotPacket()
		r.Unavailable = cmp.Or(r.Unavailable, other.unavailable)
		if other.unavailable == "" && other.precedence() > decisive.precedence() {
			decisive, name = other, fmt.Sprintf("additionalChecks[%d]", i)
		}
	}
	r.Reason, r.Detail = decisive.reason, decisive.detail
	if !r.OK() && r.Detail != detailClockDisputed {
		r.Detail = clip(fmt.Sprintf("%s (%.60s): %s", name, decisive.target.Check.Summary(), r.Detail))
	}
}

// precedence orders the outcomes of the checks of one address.
func (x *exchange) precedence() int {
	switch {
	case x.unavailable != "": // without the main check, a node could take a target down, but never bring it back
		return 4
	case x.reason.Failure():
		return 3
	case x.detail == detailClockDisputed:
		return 1
	case x.reason != ReasonOK:
		return 2
	}
	return 0
}
