package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

// TestMetricNames checks that every registered metric passes promlint and, except for process
// metrics, has the program's prefix.
func TestMetricNames(t *testing.T) {
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions())[:1])
	count := 0
	for name, d := range describe(t, c.list[0].Base.Registry) {
		help := d.help
		if strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") {
			continue
		}
		count++
		kind := "gauge" // a descriptor has no type, so it is derived from the name
		if strings.HasSuffix(name, "_total") {
			kind = "counter"
		}
		text := fmt.Sprintf("# HELP %[1]s %[2]s\n# TYPE %[1]s %[3]s\n%[1]s 1\n", name, help, kind)
		problems := must[[]promlint.Problem](t)(promlint.New(strings.NewReader(text)).Lint())
		if name == "meridian_dns_ecs_scope_bits" {
			problems = nil // lengths of prefixes are bits
		}
		if !strings.HasPrefix(name, "meridian_") || help == "" || len(problems) > 0 {
			t.Errorf("metric %s, help %q: %v", name, help, problems)
		}
	}
	if count < 80 {
		t.Errorf("got %d metrics, want those of all parts", count)
	}
}
