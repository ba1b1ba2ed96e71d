package snapshot

import (
	"net/url"
	"slices"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway/backend"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/expr"
	"meridian/routing"
)

// DNSPrefix marks a host that is resolved through DNS even if it is in one of the
// plan's zones. See backend.Names.
const DNSPrefix = "dns:"

// NodeFileBackend is the name under which the node file's gateway.backend is added to
// a plan's backends. It is not a valid name in a service document.
const NodeFileBackend = "gateway.backend/"

// PipelineOf builds the configuration of the request pipeline from a service document
// and the node file.
func PipelineOf(s *configs.Service, c *nodefile.Node) pipeline.Config {
	out := pipeline.Config{
		Deployment: deploymentOf(s, c), Program: s.Policies, APIs: slices.Clone(s.APIs), Services: s.PoolHealth,
		Backends:    backend.Config{Backends: backendsAt(s, c.Location), Pools: s.Pools, RetryBudget: s.RetryBudget},
		ClientRules: s.ClientRules, OnlyAPIs: s.OnlyAPIs,
		LeadsToGateways: s.LeadsToGateways, Publishes: s.Publishes, Listened: listenedAt(s, c.Location),
	}
	for _, r := range s.Regions {
		if r.Name != c.Location {
			other := &nodefile.Node{Location: r.Name}
			out.Others = append(out.Others, pipeline.Site{Deployment: deploymentOf(s, other), Listened: listenedAt(s, r.Name)})
		}
	}
	if u := c.Gateway.Backend; u != nil {
		out.Default = NodeFileBackend
		own := backend.Backend{Name: NodeFileBackend, URL: u, HostHeader: out.HostHeaderFor(u, backend.HostByScheme)}
		out.Backends.Backends = append(out.Backends.Backends, own)
	}
	for i := range out.APIs {
		if a := &out.APIs[i]; a.Backend == "" && a.URL == nil {
			a.Backend = out.Default
		}
	}
	return out
}

// backendsAt returns the backends for the gateways of a location. It marks the Kubernetes
// Services of other locations, which must not be looked up in the local cluster.
func backendsAt(s *configs.Service, location routing.LocationName) []backend.Backend {
	others := map[string]bool{}
	for i := range s.Regions {
		others[string(s.Regions[i].Name)] = s.Regions[i].Name != location
	}
	if !slices.ContainsFunc(s.Backends, func(b backend.Backend) bool { return b.Service.Name != "" }) {
		return slices.Clip(s.Backends)
	}
	out := slices.Clone(s.Backends)
	for i := range out {
		out[i].Service.Remote = out[i].Service.Name != "" && others[out[i].Region]
	}
	return out
}

// listenedAt lists the backends and pools of the listeners in a location.
func listenedAt(s *configs.Service, location routing.LocationName) (names []string) {
	for i := range s.Listeners {
		if l := &s.Listeners[i]; l.At(location) {
			names = append(names, l.Backends()...)
		}
	}
	return names
}

// deploymentOf returns the value that policies see as context.Deployment.
func deploymentOf(s *configs.Service, c *nodefile.Node) expr.Deployment {
	display := c.Display
	for i := range s.Regions {
		if s.Regions[i].Name == c.Location {
			display = s.Regions[i].Display
		}
	}
	return expr.Deployment{
		Region: configs.DeploymentRegion(display), ServiceName: s.Name, ServiceID: s.Name,
		GatewayID: string(c.Location), InstanceID: c.Name, MutualTLS: s.MutualTLS,
	}
}

// HostsOf lists the hosts that requests may be sent to, in the form that backend.Names
// expects.
func HostsOf(c *pipeline.Config) []string {
	var out []string
	add := func(u *url.URL, prefix string) {
		if u != nil {
			out = append(out, prefix+u.Hostname())
		}
	}
	for i := range c.Backends.Backends {
		b := &c.Backends.Backends[i]
		prefix := ""
		if b.Resolve == "dns" {
			prefix = DNSPrefix
		}
		if b.Proxy == nil && b.Service.Name == "" { // otherwise the gateway does not resolve the host
			add(b.URL, prefix)
		}
		add(b.Proxy, "")
	}
	for i := range c.APIs {
		add(c.APIs[i].URL, "")
	}
	return out
}

// checkRequests rejects a document from which this node cannot build a request
// pipeline.
func (c *Compiler) checkRequests(s *configs.Service) error {
	n := c.Node
	if n == nil || n.Gateway == nil {
		n = &nodefile.Node{Gateway: &nodefile.Gateway{}}
	}
	config := PipelineOf(s, n)
	err := pipeline.Check(config, c.validBackends.Load())
	if err == nil {
		c.validBackends.Store(new(config.Backends))
	}
	return err
}
