//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// TestInvalidBackendProbe uses a probe that earlier releases compile, but that the prober rejects.
func TestInvalidBackendProbe(t *testing.T) {
	t.Parallel()
	n := newGatewayIn(t, fmt.Sprintf(`backends:
- {name: bad, url: "http://%s", probe: {customHeaders: [{name: Host, value: %s}]}}
- {name: dead, url: "http://%s", probe: {}}
apis: [{name: a, path: /, backend: dead}]
`, checked4, strings.Repeat("a", 260), standby4))
	checkOutput(t, run(t, "meridian", "check", n.path("service.yaml")), []string{"probe: is invalid"}, nil)
	n.start(t)
	n.ready(t)
	eventually(t, startTime, "the status naming both backends", func() (bool, string) {
		text := fmt.Sprint(n.status(t).Problems)
		return strings.Contains(text, "cannot run a check of backend bad") && strings.Contains(text, "backend dead is failing"), text
	})
}
