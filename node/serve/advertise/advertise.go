package advertise

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/internal/catalogue"
	"meridian/internal/kube"
	"meridian/internal/network/dnswire"
	"meridian/node/base/lifecycle"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// maxAdvertised is the maximum number of addresses that a gateway can register.
const maxAdvertised = 8

// Options configures an Address.
type Options struct {
	Node     string
	Location routing.LocationName
	Config   *nodefile.Gateway
	Live     func() *snapshot.Live
	Find     func(node string) (intent.Node, error) // returns a node's registration
	Group    *lifecycle.Group
}

// Address tracks the public address of this node's gateway.
type Address struct {
	opts       Options
	gateway    *gateway.Gateway
	advertised atomic.Pointer[advertisement] // nil without the gateway role
}

// New returns an Address that advertises nothing until Open is called.
func New(o Options) *Address { return &Address{opts: o} }

// advertisement says where clients reach this gateway. It is immutable.
type advertisement struct {
	addrs []string
	extra []string           // addresses beyond maxAdvertised
	host  string             // set instead of addrs
	ports []kube.ServicePort // of gateway.advertiseService; nil until it has been read
	port  int                // registered by the previous run, and used until ports is known
	err   error              // why the Service could not be used the last time
}

func (a *advertisement) known() bool { return len(a.addrs) > 0 || a.host != "" }

// Open sets the gateway's address, and starts to follow the Service that
// provides it, if there is one.
func (ad *Address) Open(g *gateway.Gateway) {
	ad.gateway = g
	c := ad.opts.Config
	a := &advertisement{host: strings.TrimSuffix(string(c.AdvertiseHost), ".")}
	for _, addr := range c.Advertise {
		a.addrs = append(a.addrs, addr.String())
	}
	if c.ServiceName == "" {
		ad.advertised.Store(a)
		return
	}
	a.err = errors.New("it has not been read yet")
	if last, err := ad.opts.Find(ad.opts.Node); err == nil && last.LoadBalanced {
		a.addrs, a.host, a.port = last.Gateways, last.GatewayHost, last.GatewayPort
	}
	ad.advertised.Store(a)
	config := kube.Config{Pod: kube.CurrentPod(), Kubeconfig: c.Kubeconfig}
	ad.opts.Group.Go(func() {
		kube.Watch(ad.opts.Group.Context(), config, kube.ServiceQuery(c.ServiceNamespace, c.ServiceName), ad.followService)
	})
}

// followService advertises the address of the Service. If there is none, the last one
// stays in use, and health probes decide whether it still works.
func (ad *Address) followService(found []kube.Service, err error) {
	var next advertisement
	if err == nil {
		next, err = advertisementOf(found)
	}
	if port, _ := ad.publicPort(); err == nil && ad.opts.Config.AdvertisePort == 0 && servicePort(next.ports, port) == 0 {
		err = fmt.Errorf("it has no TCP port with targetPort %d; add one, or set gateway.advertisePort", port)
	}
	if err != nil {
		next = *ad.advertised.Load()
		next.err = err
	}
	ad.advertised.Store(&next)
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
		n := min(len(a.addrs), maxAdvertised)
		a.addrs, a.extra, a.host = a.addrs[:n], a.addrs[n:], ""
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
func (ad *Address) DescribeGateway(me *intent.Node) {
	c, a := ad.opts.Config, ad.advertised.Load()
	if a == nil || !a.known() || ad.opts.Live() == nil { // the gateway cannot serve requests without a plan
		return
	}
	port, withTLS := ad.publicPort()
	me.Gateways, me.GatewayHost, me.GatewayTLS = a.addrs, a.host, withTLS
	me.PrefersHTTP1 = c.Listen[c.Public(true)].PreferHTTP1
	if withTLS {
		me.Certified = ad.certifiedNames()
	}
	me.GatewayPort = cmp.Or(servicePort(a.ports, port), a.port, port)
	if awaitsCertificate := !withTLS && c.Listen[c.Public(true)].TLS != nil; !awaitsCertificate {
		me.GatewayPort = cmp.Or(c.AdvertisePort, me.GatewayPort)
	}
}

// Problems reports a Service whose address cannot be read, or that has too many.
func (ad *Address) Problems() []api.Problem {
	a := ad.advertised.Load()
	switch {
	case a == nil, a.err == nil && len(a.extra) == 0:
		return nil
	case a.err == nil:
		return []api.Problem{api.NewProblem(catalogue.GatewayAddressUnknown, "node/"+ad.opts.Node,
			"the gateway can advertise %d addresses of Service %s, so DNS does not return %s",
			maxAdvertised, ad.opts.Config.ServiceName, strings.Join(a.extra, ", ")).As(catalogue.Info)}
	}
	effect := "has no address to advertise"
	if a.known() {
		effect = "still advertises " + cmp.Or(a.host, strings.Join(a.addrs, ", "))
	}
	return []api.Problem{api.NewProblem(catalogue.GatewayAddressUnknown, "node/"+ad.opts.Node,
		"the gateway %s, because Service %s cannot be used: %v", effect, ad.opts.Config.ServiceName, a.err)}
}

// publicPort returns the port at which clients reach the gateway, and whether it uses
// TLS. A TLS listener is not chosen until it has a certificate for the name that probes
// send, because they would fail although the gateway works.
func (ad *Address) publicPort() (port int, withTLS bool) {
	_, err := ad.gateway.Certificates().Get(&tls.ClientHelloInfo{ServerName: probedName(ad.opts.Live())})
	at := ad.opts.Config.Public(err == nil)
	if a, ok := ad.gateway.Addrs()[at].(*net.TCPAddr); ok {
		port = a.Port
	}
	return port, ad.opts.Config.Listen[at].TLS != nil
}

// certifiedNames returns intent.Node.Certified. Names that do not fit only lose their HTTPS records.
func (ad *Address) certifiedNames() []string {
	const maxNames = 100
	store, names := ad.gateway.Certificates(), []string{}
	for _, file := range store.States() {
		names = append(names, strings.Fields(strings.ToLower(file.Names))...)
	}
	if ordered := ad.opts.Live().Service.Certificates; ordered != nil {
		for _, host := range ordered.Hosts {
			if len(names) < maxNames && store.Has(host) {
				names = append(names, host)
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), maxNames)]
}

// probedName returns the server name in probes of gateways, or "" if there is none. l may be nil.
func probedName(l *snapshot.Live) string {
	if l == nil {
		return ""
	}
	for i := range l.Service.Monitors {
		if m := &l.Service.Monitors[i]; m.Gateway != "" && m.Refines == "" {
			host, _, _ := strings.Cut(m.Check.Host, ":")
			return cmp.Or(m.Check.ServerName, host)
		}
	}
	return ""
}

// NotReady returns why a load balancer must not send clients to this gateway yet, or "".
// A gateway is not ready until it keeps the load balancer in DNS, because a rolling update
// would otherwise replace all those that do.
func (ad *Address) NotReady(l *snapshot.Live) string {
	switch a := ad.advertised.Load(); {
	case a == nil:
	case !ad.opts.Config.LoadBalanced:
	case !a.known():
		return "the gateway is waiting for the address of Service " + ad.opts.Config.ServiceName + ": " + a.err.Error()
	case l.BalancedWith(ad.opts.Location, ad.opts.Node) == nil:
		return "the gateway is not registered in location " + string(ad.opts.Location) + " yet"
	}
	return ""
}

// MayShare reports whether another node advertises the same address as this gateway, or
// this gateway's address is not known yet.
func (ad *Address) MayShare(other *intent.Node) bool {
	a := ad.advertised.Load()
	return !a.known() || a.host == other.GatewayHost && slices.Equal(a.addrs, other.Gateways)
}
