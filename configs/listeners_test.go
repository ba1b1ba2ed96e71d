package configs_test

import (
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
