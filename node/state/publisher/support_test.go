package publisher

import (
	"log/slog"
	"testing"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/testing/geotest"
	"meridian/node/state/snapshot"
	"meridian/routing/geo"
)

// head begins every document of these tests.
const head = `name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
`

// plain is a document with one profile that is not probed, answering address.
func plain(address string) string {
	return head + `
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    ttl: 30
    endpoints:
      - {name: a, target: ` + address + `, alwaysServe: Enabled}
`
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// compiled compiles a document with a small table of client locations.
func compiled(t *testing.T, text string, prev *snapshot.Generation) *snapshot.Generation {
	t.Helper()
	b := must[*configs.Bundle](t)(configs.NewBundle("service.yaml", []byte(text), nil))
	return must[*snapshot.Generation](t)((&snapshot.Compiler{Atlas: smallAtlas, Log: slog.New(slog.DiscardHandler)}).Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, prev))
}

func smallAtlas(geo.Options) (snapshot.Atlas, error) { return geotest.Atlas{}, nil }
