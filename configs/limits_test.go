package configs_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/internal/autoscale"
	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// TestOversizeDocuments: what is too much is refused by a
// declared limit, quickly, and the limit is named.
func TestOversizeDocuments(t *testing.T) {
	longtest.Mark(t)
	repeat := func(prefix, item string, n int) string { return head + prefix + strings.Repeat(item, n) }
	endpoints := func(n int) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, "      - {name: e%d, target: 10.0.%d.%d}\n", i, i/250, i%250)
		}
		return head + "profiles:\n  - name: a\n    trafficRoutingMethod: Weighted\n    endpoints:\n" + b.String()
	}
	for name, c := range map[string]struct{ text, want string }{
		"octets":         {strings.Repeat("#", yamldoc.MaxSize+1), "bytes; the limit is 11534336"},
		"values":         {repeat("x: [", "a,", 1_300_000) + "]", "the limit is 1200000"},
		"nesting":        {repeat("x: ", "[", 100_000), "max depth of 96"},
		"block nesting":  {repeat("x:\n", "- ", 100_000), "max depth of 96"},
		"problems":       {repeat("profiles:\n", "- {x: 1}\n", 10_000), "more errors and 0 more warnings are not shown; at most 200 errors and 50 warnings are listed at a time"},
		"profiles":       {repeat("profiles:\n", "- {name: x}\n", 10_001), "10001 entries; the limit is 10000"},
		"services":       {repeat("services:\n", "- {name: x}\n", 10_001), "10001 entries; the limit is 10000"},
		"APIs":           {repeat("apis:\n", "- {name: x}\n", 10_001), "10001 entries; the limit is 10000"},
		"endpoints":      {endpoints(201), "201 entries; the limit is 200"},
		"locations":      {repeat("locations:\n", "- {name: x}\n", 301), "301 entries; the limit is 300"},
		"name servers":   {strings.Replace(head, "{name: ns2.example.net}", strings.Repeat("{name: ns.example.net},", 13), 1), "14 entries; the limit is 13"},
		"a long string":  {head + "profiles: [{name: " + strings.Repeat("a", 300) + "}]", "300 characters long; the limit is 253"},
		"a long key":     {head + strings.Repeat("k", 129) + ": 1", "a key must be a string of 1 to 128 characters"},
		"records":        {repeat("records: |\n", "  a A 192.0.2.1\n", 100_001), "more than 100000 records"},
		"a set":          {head + "records: |\n" + recordSet(1001), "1000"},
		"overrides":      {repeat("geo:\n  overrides:\n", "  - {cidr: 192.0.2.0/24}\n", 10_001), "10001 entries; the limit is 10000"},
		"samples":        {hungry(300), "1080000 samples across all locations, but the limit is 1000000"},
		"laughs in maps": {"a: &a {x: 1, y: 2}\n" + laughs(), "more than 50000 values"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := compileText(t, c.text)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %.300v; want an error with %q", err, c.want)
			}
		})
	}
}

// TestWarningsDoNotHideErrors: however many warnings there are, the error that
// stops a document is reported, and what is left out is counted by kind.
func TestWarningsDoNotHideErrors(t *testing.T) {
	var b strings.Builder
	b.WriteString(head + "generatedNames: all\nlocations:\n")
	for i := range 200 {
		fmt.Fprintf(&b, "- {name: l%d, latitude: 1, longitude: 2}\n", i)
	}
	const profiles = "profiles: [{name: a, trafficRoutingMethod: Weighted, endpoints: [{name: e, target: %s}]}]\n"
	last := "0 more errors and 150 more warnings are not shown; at most 200 errors and 50 warnings are listed at a time"

	s := mustCompile(t, b.String()+fmt.Sprintf(profiles, "192.0.2.1"))
	if n := len(s.Warnings); n != yamldoc.MaxWarnings+1 || s.Warnings[n-1].Message != last || !s.Warnings[n-1].Warning {
		t.Errorf("warnings alone: got %d, the last of them %v; want %d and a warning %q", n, s.Warnings[n-1], yamldoc.MaxWarnings+1, last)
	}

	_, err := compileText(t, b.String()+fmt.Sprintf(profiles, "300.0.0.1"))
	var problems yamldoc.Problems
	if !errors.As(err, &problems) || !problems.Fatal() {
		t.Fatalf("with an error: got %v; want problems", err)
	}
	var fatal []string
	for _, p := range problems {
		if !p.Warning {
			fatal = append(fatal, p.Path)
		}
	}
	if len(fatal) != 1 || fatal[0] != "profiles[0].endpoints[0].target" || problems[len(problems)-1].Message != last {
		t.Errorf("with an error: got errors at %q, the last problem %v; want one at the target and %q", fatal, problems[len(problems)-1], last)
	}
}

func recordSet(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "  a A 10.0.%d.%d\n", i/250, i%250)
	}
	return b.String()
}

// laughs returns anchors that each stand for ten of the one before.
func laughs() string {
	var b strings.Builder
	for c := 'b'; c < 'j'; c++ {
		fmt.Fprintf(&b, "%c: &%c {", c, c)
		for i := range 10 {
			fmt.Fprintf(&b, "k%d: *%c, ", i, c-1)
		}
		b.WriteString("}\n")
	}
	return b.String()
}

func TestExactlyTheLimits(t *testing.T) {
	var b strings.Builder
	b.WriteString(head + "profiles:\n  - name: a\n    trafficRoutingMethod: Weighted\n    endpoints:\n")
	for i := range 200 {
		fmt.Fprintf(&b, "      - {name: e%d, target: 10.0.0.%d, weight: 1000}\n", i, i)
	}
	if s := mustCompile(t, b.String()); len(s.Plan.Profiles[0].Endpoints) != 200 {
		t.Errorf("endpoints: got %d; want 200", len(s.Plan.Profiles[0].Endpoints))
	}
}

// largeDocument has n profiles of 20 endpoints each.
func largeDocument(n int) string {
	var b strings.Builder
	b.WriteString(head + "profiles:\n")
	for i := range n {
		fmt.Fprintf(&b, "- name: p%d\n  trafficRoutingMethod: Weighted\n  endpoints:\n", i)
		for j := range 20 {
			fmt.Fprintf(&b, "  - {name: e%d, target: 10.%d.%d.%d}\n", j, i/250, i%250, j)
		}
	}
	return b.String()
}

// BenchmarkCompile reads, checks and converts 1,000 profiles of 20 endpoints.
func BenchmarkCompile(b *testing.B) {
	text := []byte(largeDocument(1000))
	b.SetBytes(int64(len(text)))
	b.ReportAllocs()
	for b.Loop() {
		bundle, err := configs.NewBundle("service.yaml", text, noFiles)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := bundle.Compile(configs.Options{}); err != nil {
			b.Fatal(err)
		}
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	b.ReportMetric(float64(m.HeapSys)/(1<<20), "MiB-heap")
}

// hungry is a document whose rules look at 3600 grains in each of its locations.
func hungry(locations int) string {
	var b strings.Builder
	b.WriteString(head + "autoscale:\n- name: a\n  profiles:\n  - name: b\n    capacity: {maximum: 2}\n    rules:\n")
	for _, metric := range autoscale.Metrics()[:5] {
		fmt.Fprintf(&b, "    - metricTrigger: {metricName: %s, timeWindow: 12h, operator: GreaterThan, threshold: 1}\n      scaleAction: {direction: Increase}\n", metric)
	}
	b.WriteString("locations:\n")
	for i := range locations {
		fmt.Fprintf(&b, "- {name: l%d, latitude: 1, longitude: 2}\n", i)
	}
	return b.String()
}

// The manual promises 5,000 services, each with a host name, a health check and backends in five regions.
func TestManyServicesFit(t *testing.T) {
	longtest.Mark(t)
	const count = 5000
	regions := []routing.LocationName{"westus2", "eastus", "westeurope", "japaneast", "brazilsouth"}
	var gateways []configs.Gateway
	var locations, services, profiles strings.Builder
	for i, region := range regions {
		gateways = append(gateways, registered(region, string(region)+"-1", fmt.Sprint("192.0.2.", 1+i)))
		fmt.Fprintf(&locations, "- {name: %s}\n", region)
	}
	for i := range count {
		name := fmt.Sprint("customer-service-", i)
		fmt.Fprintf(&profiles, "- {name: %s, monitorConfig: {path: /healthz}}\n", name)
		fmt.Fprintf(&services, "- name: %s\n  hostnames: [%[1]s.example.com]\n  healthPath: /healthz\n  backends:\n", name)
		for _, region := range regions {
			fmt.Fprintf(&services, "  - {region: %s, url: 'http://%s.%[1]s.example.net:8080'}\n", region, name)
		}
	}
	text := fmt.Sprintf("%slocations:\n%sservices:\n%sprofiles:\n%s", head, &locations, &services, &profiles)
	s := compileWith(t, text, gateways)
	if want := 2 * count * len(regions); len(s.APIs) != count || len(s.Monitors) < want || len(s.Warnings) > 0 {
		t.Errorf("got %d APIs, %d targets and the warnings %.500v, want %d APIs, at least %d targets and no warnings",
			len(s.APIs), len(s.Monitors), s.Warnings, count, want)
	}
}

// Files that release 0.6.0 accepted still fit, but not those that would exceed a call between nodes.
func TestFilesCountInBase64(t *testing.T) {
	text := head + "locations: [{name: westus2}]\ngeo: {latency: latency.csv}\n"
	for size, fits := range map[int]bool{8 << 20: true, 9 << 20: false} {
		read := func(string) ([]byte, error) { return []byte(strings.Repeat("\n", size)), nil }
		b, err := configs.NewBundle("service.yaml", []byte(text), read)
		if err == nil {
			err = b.Err()
		}
		if (err == nil) != fits || !fits && !strings.Contains(err.Error(), "base64") {
			t.Errorf("%d bytes: got %v, want fits %t", size, err, fits)
		}
	}
}
