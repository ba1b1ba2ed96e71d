package edge

import (
	"fmt"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

// proxyHeaderProblems reports the PROXY protocol headers that were refused in the last minute. Anyone can send
// one, so that is only a warning if a port has accepted no other client.
func (ed *Edge) proxyHeaderProblems() []api.Problem {
	var senders []string
	allClients := false
	for _, r := range ed.gateway.ProxySenders().Refusals(time.Now().Add(-time.Minute)) {
		senders, allClients = append(senders, fmt.Sprintf("%s on port %d", r.From, r.Port)), allClients || r.AllClients
	}
	if senders == nil {
		return nil
	}
	p := api.NewProblem(catalogue.ProxyHeaderUntrusted, "node/"+ed.opts.Node,
		"node %s refuses PROXY protocol headers from addresses that are not in gateway.trustedProxies, such as %s. "+
			"List the load balancer there, and turn off its preservation of client addresses",
		ed.opts.Node, strings.Join(senders, ", "))
	if !allClients {
		p.Severity = catalogue.Info
	}
	return []api.Problem{p}
}
