package node

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"meridian/configs/nodefile"
	"meridian/internal/filewatch"
	"meridian/internal/testing/longtest"
	"meridian/node/nodetest"
)

func TestNodeFilesAreRecognized(t *testing.T) {
	for text, want := range map[string]bool{
		"node: {name: a}\nservice: s.yaml\n":            true,
		"# my node\nservice: s.yaml\n":                  true,
		"dns: {}\n":                                     true,
		"{\n\t\"node\": {\"name\": \"a\"}\n}\n":         true,
		"{\"node\": {}}":                                true,
		"name: contoso\nzone: gtm.test\n":               false,
		"hostnames:\n  - name: a.test\n    dns: zone\n": false,
		"":          false,
		"services:": false,
	} {
		if got := isNodeFile([]byte(text)); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}

// TestCheckNeedsRegularFiles checks that a special file neither blocks Check nor exhausts memory.
func TestCheckNeedsRegularFiles(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		pipe:        "is a named pipe, not a regular file",
		"/dev/zero": "is a device, not a regular file",
	} {
		if _, err := Check(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, want)
		}
	}
	if got, want := filewatch.Digest([]string{pipe}), filewatch.Digest([]string{pipe}); got != want {
		t.Errorf("digest of a named pipe: got %x, then %x", got, want)
	}
}

func TestCheckWarnsWithoutPrimary(t *testing.T) {
	member := &nodefile.Node{Cluster: &nodefile.Cluster{}}
	for document, want := range map[string]int{nodetest.Header: 1, nodetest.Header + "primaryNode: n1\n": 0, nodetest.Services: 0} {
		if got := checkPrimary("service.yaml", nodetest.Compile(t, document).Service, member); len(got) != want {
			t.Errorf("got %v, want %d warnings for:\n%s", got, want, document)
		}
	}
}

// Check knows that the node will register its gateway beside the listed servers.
func TestCheckWarnsOfBypass(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"node.yaml": "node: {name: us-1, location: westus2}\nservice: service.yaml\nprobe: {references: ['127.0.0.1:1']}\ndns: {listen: ['127.0.0.1:0']}\ngateway: {listen: [{address: '192.0.2.9:80'}]}\n",
		"service.yaml": "name: www\nzone: gtm.test\nnameServers: [{name: ns1.example.net}, {name: ns2.example.net}]\n" +
			"locations: [{name: westus2, gateways: [{name: web, addresses: [192.0.2.1]}]}]\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Check(filepath.Join(dir, "node.yaml"))
	if err != nil || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0].Message, `both "web" and the Meridian gateway "us-1"`) {
		t.Errorf("got %v, %v; want one warning about web and us-1", r.Warnings, err)
	}
}

// TestUnservedListeners checks that Check reports listeners that cannot work with a node file.
func TestUnservedListeners(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	write("service.yaml", nodetest.Header+`
backends: [{name: b, url: "tcp://192.0.2.1:1"}]
listeners: [{name: secure, port: 8883, tls: terminate, backend: b}, {name: taken, port: 80, backend: b}]
`)
	const nodeFile = "node: {name: n, location: West US 2}\nservice: service.yaml\n"
	for name, c := range map[string]struct {
		gateway string
		want    []string
	}{
		"no gateway": {"", []string{"listeners[0].port: no node serves this listener", "listeners[1].port: no node serves this listener"}},
		"gateway":    {`gateway: {listen: [{address: "192.0.2.9:80"}]}`, []string{"listeners[0].tls: clients will be refused", "listeners[1].port: 80 is already used by"}},
	} {
		r, err := Check(write("node.yaml", nodeFile+c.gateway))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, w := range r.Warnings {
			if strings.HasPrefix(w.Path, "listeners") {
				got = append(got, w.Path+": "+w.Message)
			}
		}
		if len(got) != 2 || !strings.HasPrefix(got[0], c.want[0]) || !strings.HasPrefix(got[1], c.want[1]) {
			t.Errorf("%s: got warnings %q, want %q", name, got, c.want)
		}
	}
}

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
	const service = nodetest.Header + `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance, ttl: 1}
safety: {minEnabledLocations: 1}
geo: {latency: times.csv}
`
	dir := t.TempDir()
	for name, text := range map[string]string{"service.yaml": service, "times.csv": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Check(filepath.Join(dir, "service.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if got := r.Warnings.Error(); !strings.Contains(got, "times.csv:1:1: warning: the table has no rows") {
		t.Errorf("got %q; want a warning that the table has no rows", got)
	}
}
