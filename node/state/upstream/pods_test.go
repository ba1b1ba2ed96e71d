package upstream

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"meridian/gateway/backend"
	"meridian/internal/kube"
)

func TestSelectPods(t *testing.T) {
	var service kube.Service
	service.Spec.IPFamilies = []string{"IPv6", "IPv4"}
	service.Spec.Ports = []kube.ServicePort{{Name: "quic", Protocol: "UDP", Port: 80}, {Name: "http", Protocol: "TCP", Port: 80}}
	pod := func(address, conditions string) string {
		return fmt.Sprintf(`{"addresses":[%q],"conditions":{%s}}`, address, conditions)
	}
	slice := func(family string, port int, pods ...string) (s kube.EndpointSlice) {
		text := fmt.Appendf(nil, `{"addressType":%q,"ports":[{"name":"quic","port":7},{"name":"http","port":%d}],"endpoints":[%s]}`, family, port, strings.Join(pods, ","))
		if err := json.Unmarshal(text, &s); err != nil {
			t.Fatal(err)
		}
		return s
	}
	check := func(name string, s backend.Service, want string, all ...kube.EndpointSlice) {
		t.Helper()
		s.Name = "web"
		pods := selectPods(s, &service, all)
		if got := fmt.Sprint(pods.Addrs, pods.Err); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	web := backend.Service{Port: 80, Protocol: "TCP"}
	a, b, unready := pod("10.0.0.1", `"ready":true`), pod("10.0.0.2", ""), pod("10.0.0.3", `"ready":false`)
	draining := pod("10.0.0.4", `"ready":false,"serving":true,"terminating":true`)
	stopped := pod("10.0.0.5", `"ready":false,"serving":false,"terminating":true`)
	one := slice("IPv4", 81, a)

	check("conditions", web, "[10.0.0.1:81 10.0.0.2:81] <nil>", slice("IPv4", 81, b, a, unready, draining, stopped))
	check("only terminating", web, "[10.0.0.4:81] Service web has no ready pods", slice("IPv4", 81, unready, draining, stopped))
	check("several slices", web, "[10.0.0.1:81 10.0.0.2:82] <nil>", one, one, slice("IPv4", 82, b))
	check("dual stack", web, "[[fd00::1]:81] <nil>", one, slice("IPv6", 81, pod("fd00::1", "")))
	check("unusable slices", web, "[] Service web has no ready pods", slice("FQDN", 81, a), slice("IPv4", 70000, a), slice("IPv4", 81, "{}", pod("x", "")))
	check("UDP", backend.Service{Port: 80, Protocol: "UDP"}, "[10.0.0.1:7] <nil>", one)
	check("named port", backend.Service{Port: 443, PortName: "http", Protocol: "TCP"}, "[10.0.0.1:81] <nil>", one)
	check("target port", backend.Service{Port: 81, Protocol: "TCP"}, "[] Service web has no TCP port 81 (its ports: quic 80/UDP, http 80/TCP)", one)
}
