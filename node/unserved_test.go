package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
)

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
	write("service.yaml", head+`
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
