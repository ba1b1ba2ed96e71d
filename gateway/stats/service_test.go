package stats

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"meridian/routing/outlier"
)

func TestClientResult(t *testing.T) {
	for _, c := range []struct {
		name string
		r    Request
		want clientResult
	}{
		{"rate limit", Request{Status: 429, Result: outlier.Rejected}, resultOK},
		{"not implemented", Request{Status: 501, Result: outlier.Ignored}, resultFailed},
		{"left early", Request{Aborted: true, Result: outlier.Cancelled, Took: patience - 1}, resultCancelled},
		{"gave up", Request{Aborted: true, Result: outlier.Cancelled, Took: patience}, resultAbandoned},
		{"left a stream", Request{Status: 200, Aborted: true, Result: outlier.Succeeded, Took: time.Hour}, resultOK},
		{"stopped reading", Request{Status: 200, Failed: true, Result: outlier.Ignored}, resultCancelled},
	} {
		if got := clientResultOf(&c.r, ""); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

// TestServiceSeries checks that a service has no series before its first request, and then has those for errors too.
func TestServiceSeries(t *testing.T) {
	s := New()
	c := s.Collector(CollectorOptions{Counts: s.Counts})
	p := s.Profile("shop")
	names := []string{"meridian_service_requests_total", "meridian_service_request_duration_seconds"}
	if got := testutil.CollectAndCount(c, names...); got != 0 {
		t.Errorf("without requests: got %d series, want 0", got)
	}
	p.CountResponse(&Request{Status: 200, Result: outlier.Succeeded}, "")
	before := testutil.CollectAndCount(c, names...)
	p.CountResponse(&Request{Status: 503, Result: outlier.Failed}, "")
	p.CountResponse(&Request{Status: 503, Result: outlier.Failed}, "drill_loss")
	p.CountResponse(&Request{Status: 200, Result: outlier.Failed}, "")
	p.CountResponse(&Request{Result: outlier.Cancelled, Took: patience}, "")
	if got := testutil.CollectAndCount(c, names...); got != before || got == 0 {
		t.Errorf("after errors: got %d series, want the same %d as before", got, before)
	}
}

func TestLatencyBoundsAreExact(t *testing.T) {
	s := New()
	for _, ms := range []int{100, 250, 300, 500} {
		bound := time.Duration(ms) * time.Millisecond
		for _, d := range []time.Duration{bound, bound + 1} {
			s.Profile("shop").CountResponse(&Request{Status: 200, Result: outlier.Succeeded, Took: d}, "")
		}
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(s.Collector(CollectorOptions{Counts: s.Counts}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[float64]uint64{}
	for _, f := range families {
		if f.GetName() != "meridian_service_request_duration_seconds" {
			continue
		}
		for _, b := range f.GetMetric()[0].GetHistogram().GetBucket() {
			if le := b.GetUpperBound(); le >= 0.05 && le <= 1 {
				got[le] = b.GetCumulativeCount()
			}
		}
	}
	if diff := cmp.Diff(map[float64]uint64{0.05: 0, 0.1: 1, 0.25: 3, 0.3: 5, 0.5: 7, 1: 8}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestMaintenancePageIsNoRefusal(t *testing.T) {
	s := New()
	for _, reason := range []string{reasonMaintenance, "no_usable_backend"} {
		s.Count(&Request{Outcome: OutcomeRefused, Reason: reason, Status: 503})
	}
	if got, want := s.Counts().Clients, (ClientCounts{Requests: 2, Refused: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
