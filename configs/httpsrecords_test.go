package configs_test

import (
	"fmt"
	"testing"

	"meridian/configs"
)

func TestHTTPSRecordNeedsKnownProtocols(t *testing.T) {
	node := registered("westeurope", "eu-1", "192.0.2.11")
	balanced := node
	balanced.Balancer = true
	const balancer = "{name: lb, addresses: [192.0.2.%d], tls: true, loadBalancer: true%s}"
	for name, tt := range map[string]struct {
		listed string
		node   configs.Gateway
		want   string
	}{
		"a node":                      {"", node, "[h2 http/1.1]"},
		"a node and another server":   {"{name: other, addresses: [192.0.2.1], tls: true}", node, "[]"},
		"an advertised load balancer": {"", balanced, "[]"},
		"a listed load balancer":      {fmt.Sprintf(balancer, 1, ""), node, "[]"},
		"one with alpn":               {fmt.Sprintf(balancer, 1, ", alpn: [h2, http/1.1]"), node, "[h2 http/1.1]"},
		"one that is also advertised": {fmt.Sprintf(balancer, 11, ", alpn: [http/1.1]"), balanced, "[http/1.1]"},
	} {
		document := head + "locations: [{name: West Europe, sku: {capacity: 1}, gateways: [" + tt.listed + "]}]\n"
		s := compileWith(t, document, []configs.Gateway{tt.node})
		if got := fmt.Sprint(s.LocationHTTPS["westeurope"].ALPN); got != tt.want {
			t.Errorf("%s: got alpn %s, want %s", name, got, tt.want)
		}
	}
}
