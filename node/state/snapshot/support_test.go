package snapshot

import (
	"log/slog"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/testing/geotest"
	"meridian/routing/geo"
)

// head begins every document of these tests.
const head = `name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
`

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
func compiled(t *testing.T, text string, prev *Generation) *Generation {
	t.Helper()
	b := must[*configs.Bundle](t)(configs.NewBundle("service.yaml", []byte(text), nil))
	return must[*Generation](t)((&Compiler{Atlas: smallAtlas, Log: slog.New(slog.DiscardHandler)}).Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, prev))
}

func smallAtlas(geo.Options) (Atlas, error) { return geotest.Atlas{}, nil }

// served returns the state of a node that has no overrides or probe results.
func served(t *testing.T, g *Generation) *Live {
	t.Helper()
	l := &Live{Folding: g.Fold(nil, nil, nil, nil, time.Time{}), Number: 1, At: time.Now()}
	l.Snapshot = l.Folding.Snapshot()
	l.View = must[*dnsserver.View](t)(l.ViewAfter(nil, nil))
	return l
}
