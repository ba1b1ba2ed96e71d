package configs

import "meridian/gateway/backend"

// kubernetesLabel matches the name of a namespace or a Service port (RFC 1123).
const kubernetesLabel = `[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?`

// backendService returns the Kubernetes Service that a backend's URL names, if the backend
// has resolve: kubernetes.
func (c *compiler) backendService(d *BackendDocument, b *backend.Backend, p *path) backend.Service {
	if d.Resolve != "kubernetes" {
		if d.ServicePort != "" {
			c.r.fail(p.key("servicePort"), "requires resolve: kubernetes")
		}
		return backend.Service{}
	}
	if d.Proxy != nil {
		c.r.fail(p.key("proxy"), "cannot be used with resolve: kubernetes, because the gateway connects to the pods directly")
	}
	if d.EmptyAnswer == "keep" {
		c.r.fail(p.key("emptyAnswer"), "keep cannot be used with resolve: kubernetes, because the address of a removed pod may be given to another pod")
	}
	if d.ServicePort != "" && !c.pattern(`^`+kubernetesLabel+`$`).MatchString(d.ServicePort) {
		c.r.fail(p.key("servicePort"), "%s is not a valid port name; use up to 63 lower-case letters, digits and hyphens", quote(d.ServicePort))
	}
	pattern := c.pattern(`^(` + kubernetesLabel + `)(?:\.(` + kubernetesLabel + `)(?:\.svc(?:\..*)?)?)?$`)
	host := pattern.FindStringSubmatch(lower(b.URL.Hostname()))
	if host == nil {
		c.r.fail(p.key("url"), "host %s does not name a Kubernetes Service; use NAME, NAME.NAMESPACE or NAME.NAMESPACE.svc.cluster.local", quote(b.URL.Hostname()))
		return backend.Service{}
	}
	out := backend.Service{Name: host[1], Namespace: host[2], Port: uint16(urlPort(b)), PortName: d.ServicePort, Protocol: "TCP"}
	if b.Kind() == backend.Datagrams {
		out.Protocol = "UDP"
	}
	return out
}
