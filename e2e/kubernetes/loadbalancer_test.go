//go:build linux

package kubernetes

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/kube"
)

// loadBalancer implements a Service of type LoadBalancer, with HAProxy for TCP and with
// iptables for UDP. Like kube-proxy, it has no health checks and no retries, so it
// does not hide a pod that stops too early.
type loadBalancer struct {
	region    *region
	service   service
	socket    string              // path of HAProxy's runtime API
	endpoints map[string][]string // by port name
}

func (r *region) startLoadBalancers(t *testing.T) {
	balancers := map[string]*loadBalancer{}
	background(t, func() error {
		return every(t.Context(), 500*time.Millisecond, func() (err error) {
			for _, s := range r.services() {
				if b := balancers[s.Metadata.UID]; b != nil {
					err = b.update()
				} else if s.Spec.Type == "LoadBalancer" {
					address := cmp.Or(s.Spec.LoadBalancerIP, fmt.Sprint(r.network, 100+len(balancers)))
					balancers[s.Metadata.UID], err = r.newLoadBalancer(t, s, address)
				}
				if err != nil {
					return fmt.Errorf("load balancer of %s/%s: %w", r.name, s.Metadata.Name, err)
				}
			}
			return nil
		})
	})
}

func (r *region) newLoadBalancer(t *testing.T, s service, address string) (*loadBalancer, error) {
	b := &loadBalancer{region: r, service: s, socket: r.api.path(address), endpoints: map[string][]string{}}
	config := "global\n nbthread 1\n maxconn 400\n stats socket " + b.socket + " level admin\n" +
		"defaults\n mode tcp\n balance roundrobin\n retries 0\n timeout connect 5s\n timeout client 5m\n timeout server 5m\n"
	var rules []string
	for _, port := range s.Spec.Ports {
		if port.Protocol == "UDP" {
			rules = append(rules, ":"+b.chain(port)+" -", fmt.Sprintf("-A PREROUTING -d %s -p udp --dport %d -j %s", address, port.Port, b.chain(port)))
		} else {
			config += fmt.Sprintf("listen port%d\n bind %s:%[1]d\n", port.Port, address)
		}
	}
	status := object{"status": object{"loadBalancer": object{"ingress": []object{{"ip": address}}}}}
	return b, cmp.Or(
		os.WriteFile(b.socket+".cfg", []byte(config), 0o600),
		r.node.ip("address add %s/24 dev uplink", address),
		r.node.nat(rules...),
		r.node.do(func() error { return startDaemon(t, "haproxy", "-db", "-f", b.socket+".cfg") }),
		r.api.call(http.MethodPatch, r.path("services", s.Metadata.Name)+"/status", status, nil),
	)
}

func (b *loadBalancer) chain(port kube.ServicePort) string {
	return fmt.Sprintf("%.8s-%d", b.service.Metadata.UID, port.Port)
}

// update sends new connections to the ready endpoints. Existing connections stay open.
func (b *loadBalancer) update() error {
	if _, err := os.Stat(b.socket); os.IsNotExist(err) {
		return nil // HAProxy is still starting
	}
	for _, port := range b.service.Spec.Ports {
		ready := b.region.endpoints(b.service.Metadata.Name, port.Name)
		if slices.Equal(ready, b.endpoints[port.Name]) {
			continue
		}
		set := b.setTCPEndpoints
		if port.Protocol == "UDP" {
			set = b.setUDPEndpoints
		}
		if err := set(port, ready); err != nil {
			return err
		}
		b.endpoints[port.Name] = ready
	}
	return nil
}

func (b *loadBalancer) setUDPEndpoints(port kube.ServicePort, ready []string) error {
	rules := []string{":" + b.chain(port) + " -"}
	for i, address := range ready {
		rules = append(rules, fmt.Sprintf("-A %s -p udp -m statistic --mode nth --every %d --packet 0 -j DNAT --to-destination %s",
			b.chain(port), len(ready)-i, address))
	}
	return b.region.node.nat(rules...)
}

func (b *loadBalancer) setTCPEndpoints(port kube.ServicePort, ready []string) error {
	var commands []string
	for _, address := range ready { // adding a server again has no effect
		commands = append(commands, fmt.Sprintf("add server port%d/%s %[2]s; enable server port%[1]d/%[2]s", port.Port, address))
	}
	for _, address := range b.endpoints[port.Name] {
		if !slices.Contains(ready, address) {
			commands = append(commands, fmt.Sprintf("disable server port%d/%s", port.Port, address))
		}
	}
	conn, err := net.Dial("unix", b.socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	fmt.Fprintln(conn, strings.Join(commands, "; "))
	reply, err := io.ReadAll(conn)
	if strings.Contains(string(reply), "No such") {
		return fmt.Errorf("HAProxy replied: %s", reply)
	}
	return err
}
