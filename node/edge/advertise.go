package edge

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/kube"
	"meridian/internal/network/dnswire"
)

// maxAdvertised is the maximum number of addresses that a gateway can register.
const maxAdvertised = 8

// advertisement says where clients reach this gateway. It is immutable.
type advertisement struct {
	addrs []string
	host  string             // set instead of addrs
	ports []kube.ServicePort // of gateway.advertiseService; nil until it has been read
	port  int                // registered by the previous run, and used until ports is known
	err   error              // why the Service could not be used the last time
}

func (a *advertisement) known() bool { return len(a.addrs) > 0 || a.host != "" }

// openAdvertisement sets the gateway's address, and starts to follow the Service that
// provides it, if there is one.
func (ed *Edge) openAdvertisement() {
	c := ed.opts.Config
	a := &advertisement{host: strings.TrimSuffix(string(c.AdvertiseHost), ".")}
	for _, addr := range c.Advertise {
		a.addrs = append(a.addrs, addr.String())
	}
	if c.ServiceName == "" {
		ed.advertised.Store(a)
		return
	}
	a.err = errors.New("it has not been read yet")
	if last, err := ed.opts.Registry.Find(ed.opts.Node); err == nil && last.LoadBalanced {
		a.addrs, a.host, a.port = last.Gateways, last.GatewayHost, last.GatewayPort
	}
	ed.advertised.Store(a)
	config := kube.Config{Pod: kube.CurrentPod(), Kubeconfig: c.Kubeconfig}
	ed.opts.Group.Go(func() {
		kube.Watch(ed.opts.Group.Context(), config, kube.ServiceQuery(c.ServiceNamespace, c.ServiceName), ed.followService)
	})
}

// followService advertises the address of the Service. If there is none, the last one
// stays in use, and health probes decide whether it still works.
func (ed *Edge) followService(found []kube.Service, err error) {
	var next advertisement
	if err == nil {
		next, err = advertisementOf(found)
	}
	if port, _ := ed.publicPort(); err == nil && ed.opts.Config.AdvertisePort == 0 && servicePort(next.ports, port) == 0 {
		err = fmt.Errorf("it has no TCP port with targetPort %d; add one, or set gateway.advertisePort", port)
	}
	if err != nil {
		next = *ed.advertised.Load()
		next.err = err
	}
	ed.advertised.Store(&next)
}

// advertisementOf reads the status of a Service. IP addresses take precedence over a
// host name.
func advertisementOf(found []kube.Service) (a advertisement, err error) {
	if len(found) == 0 {
		return a, errors.New("it does not exist")
	}
	a.ports = found[0].Spec.Ports
	for _, in := range found[0].Status.LoadBalancer.Ingress {
		if addr, err := netip.ParseAddr(in.IP); err == nil && addr.Zone() == "" {
			a.addrs = append(a.addrs, addr.Unmap().String())
		} else if name, err := dnswire.ParseHostName(in.Hostname); err == nil {
			a.host = cmp.Or(a.host, strings.TrimSuffix(string(name), "."))
		}
	}
	if !a.known() {
		return a, errors.New("it has no load balancer address; check that its type is LoadBalancer, and see its events")
	}
	if len(a.addrs) > 0 {
		slices.Sort(a.addrs)
		a.addrs, a.host = a.addrs[:min(len(a.addrs), maxAdvertised)], ""
	}
	return a, nil
}

// servicePort returns the port of a Service that leads to a listener's port, or 0. Only
// the pod's manifest can resolve a named target port, so one is accepted if it is the
// Service's only port or is exposed under the listener's number.
func servicePort(ports []kube.ServicePort, listener int) (port int) {
	for _, p := range ports {
		switch named := p.TargetPort.Name != ""; {
		case cmp.Or(p.Protocol, "TCP") != "TCP":
		case !named && int(cmp.Or(p.TargetPort.Number, p.Port)) == listener:
			return int(p.Port)
		case named && (len(ports) == 1 || int(p.Port) == listener):
			port = int(p.Port)
		}
	}
	return port
}

// DescribeGateway adds the address of this node's gateway to its registration.
func (ed *Edge) DescribeGateway(me *intent.Node) {
	c, a := ed.opts.Config, ed.advertised.Load()
	if a == nil || !a.known() || ed.opts.Snapshots.Load() == nil { // the gateway cannot serve requests without a plan
		return
	}
	port, withTLS := ed.publicPort()
	me.Gateways, me.GatewayHost, me.GatewayTLS = a.addrs, a.host, withTLS
	me.GatewayPort = cmp.Or(servicePort(a.ports, port), a.port, port)
	if awaitsCertificate := !withTLS && c.Listen[c.Public(true)].TLS != nil; !awaitsCertificate {
		me.GatewayPort = cmp.Or(c.AdvertisePort, me.GatewayPort)
	}
}

// advertiseProblems reports a Service whose address cannot be read.
func (ed *Edge) advertiseProblems() []api.Problem {
	a := ed.advertised.Load()
	if a == nil || a.err == nil {
		return nil
	}
	effect := "has no address to advertise"
	if a.known() {
		effect = "still advertises " + cmp.Or(a.host, strings.Join(a.addrs, ", "))
	}
	return []api.Problem{{
		Severity: "warning", Code: "gateway_address_unknown", Subject: "node/" + ed.opts.Node,
		Text: fmt.Sprintf("the gateway %s, because Service %s cannot be used: %v", effect, ed.opts.Config.ServiceName, a.err),
	}}
}
