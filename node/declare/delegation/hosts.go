package delegation

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"meridian/admin/api"
	"meridian/node/state/snapshot"
)

// maxHostChecks is the number of host names that are checked at the same time.
const maxHostChecks = 32

// finding is the result of one check of a host name.
type finding struct {
	result api.HostResult
	detail string
}

func passed(format string, args ...any) finding {
	return finding{api.HostOK, fmt.Sprintf(format, args...)}
}

func warning(format string, args ...any) finding {
	return finding{api.HostWarning, fmt.Sprintf(format, args...)}
}

func notChecked(format string, args ...any) finding {
	return finding{api.HostNotChecked, fmt.Sprintf(format, args...)}
}

// checkHosts checks where the host names with dns: cname lead, and the CAA records of all certificates.
// All checks share the time limit api.HostCheckTime, and those that exceed it are reported as not checked.
func (z *Checker) checkHosts(ctx context.Context, l *snapshot.Live) *api.HostChecks {
	ctx, cancel := context.WithTimeout(ctx, api.HostCheckTime)
	defer cancel()
	out, lookup := &api.HostChecks{OK: true}, newHostLookup(l, z.opts.Resolver)
	var checks []func() finding
	for _, name := range l.Service.Aliases {
		out.Checks = append(out.Checks, api.HostCheck{Host: strings.TrimSuffix(string(name), "."), Check: "dns"})
		checks = append(checks, func() finding { return lookup.checkTarget(ctx, name) })
	}
	if c := l.Service.Certificates; c != nil {
		ca := sync.OnceValue(func() (ca issuer) {
			ca.names, ca.account, ca.err = z.opts.CAAIdentity(ctx, c)
			return ca
		})
		for _, host := range c.Hosts {
			out.Checks = append(out.Checks, api.HostCheck{Host: host, Check: "caa"})
			checks = append(checks, func() finding { return lookup.checkCAA(ctx, host, ca) })
		}
	}
	running := make(chan struct{}, maxHostChecks)
	findings := inParallel(checks, func(check func() finding) finding {
		running <- struct{}{}
		defer func() { <-running }()
		if ctx.Err() != nil {
			return notChecked("the time limit of %v was reached", api.HostCheckTime)
		}
		return check()
	})
	for i, f := range findings {
		out.Checks[i].Result, out.Checks[i].Detail = f.result, f.detail
		out.OK = out.OK && f.result == api.HostOK
	}
	return out
}
