package drillrunner

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"meridian/internal/drill"
)

// signalFetcher implements drill.Fetcher. It does not follow redirects.
type signalFetcher struct{ via http.RoundTripper }

// maxSignalBody is the maximum number of bytes read from a signal's response.
const maxSignalBody = 64 << 10

// Fetch sends a GET request.
func (f signalFetcher) Fetch(ctx context.Context, url string) (status int, body []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, nil, err
	}
	client := http.Client{Transport: f.via, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = resp.Body.Close() }() // read only
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxSignalBody))
	return resp.StatusCode, body, err
}

// signalMetrics implements drill.Metrics with this node's own metrics. A query is a
// metric name, optionally with labels in the format of /metrics. The values of all
// matching series are added up.
type signalMetrics struct{ prometheus.Gatherer }

// Value returns the value of a metric.
func (n signalMetrics) Value(_ context.Context, query string) (float64, error) {
	name, labels, err := drill.ParseMetric(query)
	if err != nil {
		return 0, err
	}
	families, err := n.Gather()
	if err != nil {
		return 0, fmt.Errorf("gathering metrics: %w", err)
	}
	sum, found := 0.0, false
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			if matches(m, labels) {
				sum, found = sum+valueOf(m), true
			}
		}
	}
	if !found {
		return 0, fmt.Errorf("this node has no metric that matches %q; see its /metrics page for names and labels", query)
	}
	return sum, nil
}

func matches(m *dto.Metric, labels map[string]string) bool {
	found := 0
	for _, l := range m.GetLabel() {
		if want, asked := labels[l.GetName()]; asked && want == l.GetValue() {
			found++
		}
	}
	return found == len(labels)
}

// valueOf returns the value of a counter or gauge, or the sample count of a histogram
// or summary. A metric has one type, and the getters of the others return zero.
func valueOf(m *dto.Metric) float64 {
	samples := m.GetHistogram().GetSampleCount() + m.GetSummary().GetSampleCount()
	return m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetUntyped().GetValue() + float64(samples)
}
