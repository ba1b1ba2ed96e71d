package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
)

// TestCheckNamesUnmeasured checks that an unknown location in the latency table is reported with
// its position.
func TestCheckNamesUnmeasured(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"service.yaml": "name: contoso\nzone: gtm.example.com\nnameServers: [{name: ns1.example.com}, {name: ns2.example.com}]\ngeo: {latency: times.csv}\n" +
			"profiles:\n- name: shop\n  trafficRoutingMethod: Performance\n  endpoints: [{name: a, target: 192.0.2.1, endpointLocation: West US 2}]\n",
		"times.csv": "client;location;ms\nDE;westus2;12\nUS;westsu2;12\nCA;westsu2;12\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Check(filepath.Join(dir, "service.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	const want = `times.csv:3:4: warning: location: "westsu2" is not in the plan (did you mean "westus2"?), so its rows are ignored`
	if len(r.Warnings) != 1 || r.Warnings[0].String() != want {
		t.Errorf("got %v; want %s", r.Warnings, want)
	}
}

// TestCheckWarnsOfEmptyLatencyTable checks that the warnings of the table reach the
// operator.
func TestCheckWarnsOfEmptyLatencyTable(t *testing.T) {
	longtest.SkipUnderRace(t)
	w := newNodeDir(t, threePlaces+"geo: {latency: times.csv}\n")
	w.write(t, "times.csv", "")
	r := must[CheckReport](t)(Check(w.path("service.yaml")))
	if got := r.Warnings.Error(); !strings.Contains(got, "times.csv:1:1: warning: the table has no rows") {
		t.Errorf("got %q; want a warning that the table has no rows", got)
	}
}
