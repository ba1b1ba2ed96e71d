package relay

import (
	"net/http"
	"slices"
	"strings"

	"meridian/gateway/headers"
	"meridian/healthprobe"
	"meridian/node/base/members"
)

// IsHealthCheck implements gateway.Options.IsHealthCheck. A signature is valid for one profile, because
// the servers of other profiles receive theirs.
func (rt *Router) IsHealthCheck(r *http.Request) bool {
	l := rt.opts.Live()
	host, signed := healthprobe.SignedHost(r, rt.opts.Verify)
	if !signed || l == nil {
		signsNothing := func(n members.Registration) bool { return strings.HasPrefix(n.Version, "0.6.") }
		return healthprobe.IsMarked(r) && slices.ContainsFunc(rt.opts.Peers.Reachable(), signsNothing)
	}
	probed, _ := l.Service.ProfileOf(host)
	requested, _ := l.Service.ProfileOf(headers.HostOf(r.Host))
	return probed == requested
}
