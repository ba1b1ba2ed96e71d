package integration

//go:generate env UPDATE_GOLDEN=1 go test -run TestMetricsReference .

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// metricDescription is a row of the reference.
type metricDescription struct {
	help   string
	labels []string
}

// quotedText matches a Go string literal.
const quotedText = `"(?:[^"\\]|\\.)*"`

// describe returns the metrics of a collector, including those that have no series yet.
func describe(t *testing.T, c prometheus.Collector) map[string]metricDescription {
	t.Helper()
	descs := make(chan *prometheus.Desc)
	go func() {
		c.Describe(descs)
		close(descs)
	}()
	out := map[string]metricDescription{}
	parts := regexp.MustCompile(`fqName: "(\w+)", help: (` + quotedText + `).*constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}`)
	for d := range descs {
		m := parts.FindStringSubmatch(d.String())
		if m == nil {
			t.Errorf("got a description %s", d)
			continue
		}
		labels := regexp.MustCompile(`=`+quotedText).ReplaceAllString(m[3], "") + "," + m[4]
		out[m[1]] = metricDescription{must[string](t)(strconv.Unquote(m[2])), labelNames(labels)}
	}
	return out
}

func labelNames(list string) []string { return regexp.MustCompile(`\w+`).FindAllString(list, -1) }

// declaredMetrics finds the metrics in the source code whose name is followed by their help text. They
// include those of optional components and of the ExternalDNS provider, which a plain node does not register.
func declaredMetrics(t *testing.T) map[string]metricDescription {
	t.Helper()
	declaration := regexp.MustCompile(`"(meridian_\w+)",\s*(?:Help: )?(` + quotedText + `)[,\s}]*` +
		`(?:\[\]string\{)?((?:"\w+",?\s*)*)`)
	root, out := os.DirFS("../../.."), map[string]metricDescription{}
	for _, dir := range []string{"admin", "cluster", "cmd", "dnsserver", "gateway", "healthprobe", "internal", "node", "routing"} {
		err := fs.WalkDir(root, dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(root, path)
			for _, m := range declaration.FindAllStringSubmatch(string(source), -1) {
				out[m[1]] = metricDescription{must[string](t)(strconv.Unquote(m[2])), labelNames(m[3])}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// metricType derives a type from a name, because a description has none.
func metricType(name string) string {
	switch {
	case strings.HasSuffix(name, "_total"):
		return "counter"
	case strings.HasSuffix(name, "_duration_seconds"), name == "meridian_dns_ecs_scope_bits",
		name == "meridian_gateway_late_request_age_seconds", name == "meridian_probe_lateness_seconds":
		return "histogram"
	case name == "meridian_steering_latency_seconds", name == "meridian_custom_metric":
		return "summary"
	}
	return "gauge"
}

// TestMetricsReference compares the table in packaging/prometheus/metrics.md with the code.
func TestMetricsReference(t *testing.T) {
	t.Parallel()
	one := threeRegions()[:1]
	one[0].roles, one[0].lines = "dns, gateway, probe, admin", []string{`admin: {listen: "127.0.0.1:0", socket: admin.sock}`}
	n := startRegions(t, ownGateways, one).list[0]
	all := declaredMetrics(t)
	maps.Copy(all, describe(t, n.Base.Registry))
	maps.Copy(all, describe(t, n.State.Publisher.Load().Geo.Registry))
	maps.DeleteFunc(all, func(name string, _ metricDescription) bool { return !strings.HasPrefix(name, "meridian_") })
	for _, f := range must[[]*dto.MetricFamily](t)(n.State.Publisher.Gatherer(n.Base.Registry).Gather()) {
		name, kind := f.GetName(), strings.ToLower(f.GetType().String())
		if strings.HasPrefix(name, "meridian_") && (all[name].help == "" || metricType(name) != kind) {
			t.Errorf("%s: got type %s and help %q in the reference, want type %s", name, metricType(name), all[name].help, kind)
		}
	}
	const path, header = "../../../packaging/prometheus/metrics.md", "| metric | type | labels | description |\n|---|---|---|---|\n"
	page := string(must[[]byte](t)(os.ReadFile(path)))
	before, _, _ := strings.Cut(page, header)
	var want strings.Builder
	want.WriteString(before + header)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(&want, "| `%s` | %s | %s | %s |\n", name, metricType(name), strings.Join(all[name].labels, ", "), all[name].help)
	}
	switch {
	case want.String() == page:
	case os.Getenv("UPDATE_GOLDEN") == "":
		t.Errorf("%s is outdated; run go generate ./node/nodetest/integration", path)
	default:
		if err := os.WriteFile(path, []byte(want.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
