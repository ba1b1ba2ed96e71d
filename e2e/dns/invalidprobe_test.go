//go:build linux

package dns

import (
	"fmt"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestInvalidBackendProbe uses a probe that earlier releases compile, but that the prober rejects.
func TestInvalidBackendProbe(t *testing.T) {
	harness.Parallel(t)
	n := newGatewayIn(t, fmt.Sprintf(`backends:
- {name: bad, url: "http://%s", probe: {customHeaders: [{name: Host, value: %s}]}}
- {name: dead, url: "http://%s", probe: {}}
apis: [{name: a, path: /, backend: dead}]
`, checked4, strings.Repeat("a", 260), standby4))
	checkOutput(t, hosttest.Run(t, "meridian", "check", n.Path("service.yaml")), []string{"probe: is invalid"}, nil)
	n.Start(t)
	n.Ready(t)
	hosttest.Eventually(t, harness.StartTime, "the status naming both backends", func() (bool, string) {
		text := fmt.Sprint(n.Status(t).Problems)
		return strings.Contains(text, "cannot run a check of backend bad") && strings.Contains(text, "backend dead is failing"), text
	})
}
