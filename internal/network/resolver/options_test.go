package resolver

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"meridian/internal/testing/clocktest"
)

func TestOptionsAreChecked(t *testing.T) {
	_, err := New(Options{
		Servers: addrPorts("192.0.2.1:0", server1, server1, server1, server1, server1, server1, server1, server1), Timeout: time.Millisecond, Attempts: 11,
		MinTTL: time.Minute, MaxTTL: time.Second, StaleFor: 1000 * time.Hour, Interval: time.Millisecond, MaxNames: -1,
	})
	for _, want := range []string{
		`server "192.0.2.1:0": must be an IP address and a port`, "9 servers: at most 8 are allowed", "timeout 1ms: must be between 10ms and 1m0s", "attempts 11: must be between 1 and 10",
		"maximum TTL 1s: must be between 1m0s and 168h0m0s", "stale time 1000h0m0s: must be between 0s and 168h0m0s", "interval 1ms: must be between 1s and 24h0m0s", "names -1: must be between 1 and 1048576",
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want it to say %q", err, want)
		}
	}
}

func TestMetrics(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		registry := prometheus.NewPedanticRegistry()
		r := newFake(t, &fakeNet{serve: zone(map[string]string{
			both: "x.test. 60 A 192.0.2.1", "x.test. AAAA": soa, "": "rcode=SERVFAIL",
		})}, Options{Registerer: registry})
		watch(t, r, newDiary(), "x.test.", "y.test.")
		synctest.Wait()
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]float64{}
		for _, family := range families {
			for _, metric := range family.GetMetric() {
				key := family.GetName()
				for _, label := range metric.GetLabel() {
					key += " " + label.GetName() + "=" + label.GetValue()
				}
				got[key] = metric.GetGauge().GetValue() + metric.GetCounter().GetValue()
			}
		}
		want := map[string]float64{
			"meridian_resolver_names": 2, "meridian_resolver_stale_names": 1, "meridian_resolver_replies_total result=ok": 1,
			"meridian_resolver_replies_total result=nodata": 1, "meridian_resolver_replies_total result=servfail": 2,
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("metrics (-want +got):\n%s", diff)
		}
		if problems, err := promlint.NewWithMetricFamilies(families).Lint(); err != nil || len(problems) > 0 {
			t.Errorf("got %v, %v, want names that pass promlint", problems, err)
		}
		if _, err := New(Options{Servers: addrPorts(server1), Registerer: registry}); err == nil {
			t.Errorf("second resolver on one registry: got nil, want an error")
		}
	})
}
