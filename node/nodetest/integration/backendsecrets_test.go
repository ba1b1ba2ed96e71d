package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/node/state/snapshot"
)

// TestBackendsWithoutSecrets checks that every backend with a missing secret is reported, also if
// the secret is shared or is used through a pool or a named value.
func TestBackendsWithoutSecrets(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	text.WriteString(threePlaces + `
namedValues: [{name: word, secret: shared}, {name: plain, value: p}]
backends:
  - {name: pool, type: Pool, pool: {services: [{id: b0}]}}
  - {name: free, url: "http://192.0.2.40", credentials: {header: {x-key: ["{{plain}}", {secret: there}]}}}
  - {name: named, url: "http://192.0.2.40", credentials: {header: {x-key: ["a {{word}}"]}}}
  - {name: proxied, url: "http://192.0.2.40", proxy: {url: "http://192.0.2.41:3128", username: u, secret: shared}}
`)
	want := []string{"named", "proxied"}
	for i := range 20 {
		name := fmt.Sprint("b", i)
		fmt.Fprintf(&text, "  - {name: %s, url: \"http://192.0.2.40\", credentials: {authorization: {scheme: Bearer, secret: shared}}}\n", name)
		want = append(want, name)
	}
	b, err := configs.NewBundle("service.yaml", []byte(text.String()), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := b.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	g := &snapshot.Generation{Service: s, UnusableSecrets: map[string]string{"shared": snapshot.NotSet}}
	if diff := cmp.Diff(want, g.BackendsMissingSecrets()); diff != "" {
		t.Errorf("backends without secrets (-want +got):\n%s", diff)
	}
}
