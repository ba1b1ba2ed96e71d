package integration

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// TestAlertedMetrics checks that a node exports every metric and label that the Prometheus alerts
// and the Grafana dashboard use.
func TestAlertedMetrics(t *testing.T) {
	t.Parallel()
	one := threeRegions()[:1]
	one[0].roles = "dns, gateway, probe"
	c := startRegions(t, ownGateways, one)
	descs := make(chan *prometheus.Desc)
	go func() {
		c.list[0].Base.Registry.Describe(descs)
		close(descs)
	}()
	labels, parts := map[string][]string{}, regexp.MustCompile(`fqName: "(\w+)".*variableLabels: \{([^}]*)\}`)
	for d := range descs {
		if m := parts.FindStringSubmatch(d.String()); m != nil {
			labels[m[1]] = append(strings.Split(m[2], ","), "job", "instance", "le")
		}
	}
	// In the name of a recording rule, a colon comes first.
	named := regexp.MustCompile(`[^:\w]((?:meridian|process)_[a-z_]+)(?:\{([^}]*)\})?`)
	label := regexp.MustCompile(`(\w+)\s*[=!]`)
	for file, least := range map[string]int{
		"../../../packaging/prometheus/meridian.rules.yml": 20,
		"../../../packaging/grafana/meridian.json":         20,
	} {
		data := must[[]byte](t)(os.ReadFile(file))
		found := 0
		for _, m := range named.FindAllStringSubmatch(strings.ReplaceAll(string(data), `\"`, `"`), -1) {
			name := m[1]
			for _, part := range []string{"_bucket", "_sum", "_count"} {
				name = strings.TrimSuffix(name, part)
			}
			if labels[name] == nil {
				t.Errorf("%s names %s: no node exports it", file, m[1])
			}
			for _, l := range label.FindAllStringSubmatch(m[2], -1) {
				if !slices.Contains(labels[name], l[1]) {
					t.Errorf("%s: %s has no label %s; it has %q", file, name, l[1], labels[name])
				}
			}
			found++
		}
		if found < least {
			t.Errorf("%s: got %d metrics, want at least %d", file, found, least)
		}
		if strings.HasSuffix(file, ".json") && !json.Valid(data) {
			t.Errorf("%s is no JSON", file)
		}
	}
}
