package configs_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/routing"
)

func TestListenersExample(t *testing.T) {
	want := []configs.Listener{
		{Name: "mqtt", Protocol: "TCP", Port: 8883, TLS: "terminate", Backend: "brokers", Idle: time.Hour, Drain: 30 * time.Minute},
		{
			Name: "databases", Protocol: "TCP", Port: 5432, TLS: "passthrough", Idle: time.Hour, Drain: 10 * time.Minute,
			Routes: []configs.ListenerRoute{
				{ServerNames: []string{"orders.db.example.com"}, Backend: "orders-db"},
				{ServerNames: []string{"*.db.example.com"}, Backend: "other-db"},
			},
		},
		{
			Name: "game", Protocol: "UDP", Port: 27015, Backend: "game", Idle: time.Minute, Drain: 10 * time.Minute,
			Locations: map[routing.LocationName]bool{"westeurope": true},
		},
	}
	if diff := cmp.Diff(want, compileFile(t, "examples/listeners.yaml").Listeners); diff != "" {
		t.Errorf("listeners (-want +got):\n%s", diff)
	}
}

func TestListenerMustNotBypassClientAuth(t *testing.T) {
	compile, _ := mutualCompiler(t)
	for keys, refused := range map[string]bool{
		"tls: terminate, backend: b":                                               true,
		"tls: terminate, routes: [{serverNames: ['*.test'], backend: b}]":          true,
		"tls: passthrough, routes: [{serverNames: [db.partner.test], backend: b}]": true,
		"tls: terminate, routes: [{serverNames: [db.test], backend: b}]":           false,
		"tls: passthrough, backend: b":                                             false,
		"backend: b":                                                               false,
	} {
		_, err := compile(`clientAuth: {caFile: ca.pem, hosts: [{name: "*.partner.test", mode: require}]}
backends: [{name: b, url: "tcp://192.0.2.1:1883"}]
listeners: [{name: l, port: 8883, ` + keys + "}]")
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "cannot check certificates") {
			t.Errorf("%s: got %v, want refused %t", keys, err, refused)
		}
	}
}
