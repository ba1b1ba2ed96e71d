//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// TestDashboardStopsSteering stops and resumes automatic steering for one profile and for all.
func TestDashboardStopsSteering(t *testing.T) {
	t.Parallel()
	need(t, "chromium")
	c := newCluster(t, clusterOptions{extra: "    steering: apply\n"})
	for _, r := range c.regions {
		listen := fmt.Sprintf("admin: {listen: %q, ", r.adminAddress())
		write(t, r.dir, "node.yaml", strings.Replace(c.nodeFile(r), "admin: {", listen, 1))
		r.start(t)
	}
	for _, r := range c.regions {
		r.ready(t)
	}
	c.awaitHealthy(t)
	s := newBrowserTab(t, c.regions[1])
	for _, scope := range []string{"contoso", "all profiles"} {
		s.press(t, "Stop steering of "+scope)
		s.confirm(t, "harmful")
		s.shows(t, "#problems", scope+" is stopped")
		s.shows(t, "#s-services-section", "stopped")
		s.press(t, "Resume steering")
		s.confirm(t, "repaired")
		s.shows(t, "#s-services-section", "active")
	}
	if found := s.consoleErrors(); len(found) > 0 {
		t.Errorf("the console has %q, want nothing", found)
	}
}
