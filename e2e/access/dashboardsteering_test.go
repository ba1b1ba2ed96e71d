//go:build linux

package access

import (
	"fmt"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestDashboardStopsSteering stops and resumes automatic steering for one profile and for all.
// It then undoes a change to the plan.
func TestDashboardStopsSteering(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium")
	c := harness.NewCluster(t, harness.ClusterOptions{})
	for _, r := range c.Regions {
		listen := fmt.Sprintf("admin: {listen: %q, auth: auto, ", r.AdminAddress())
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(c.NodeFile(r), "admin: {", listen, 1))
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.AwaitHealthy(t)
	s := newBrowserTab(t, c.Regions[1])
	for _, scope := range []string{"contoso", "all profiles"} {
		s.press(t, "Stop steering of "+scope)
		s.confirm(t, "harmful")
		s.shows(t, "#problems", scope+" is stopped")
		s.shows(t, "#s-services-section", "stopped")
		s.press(t, "Resume steering")
		s.confirm(t, "repaired")
		s.shows(t, "#s-services-section", "active")
	}
	s.checkUndo(t, c)
	if found := s.consoleErrors(); len(found) > 0 {
		t.Errorf("the console has %q, want nothing", found)
	}
}

// checkUndo undoes a wrong health check from its problem, and a new profile from the Cluster view.
func (s *browserTab) checkUndo(t *testing.T, c *harness.Cluster) {
	t.Helper()
	wrong := strings.Replace(c.Service(), "monitorConfig: {", "monitorConfig: {port: 1, ", 1)
	hosttest.Write(t, c.Regions[0].Dir, "service.yaml", wrong)
	c.Regions[0].Command(t, "plan", "apply", c.Regions[0].Path("service.yaml"), "--bypass", "probes", "--reason", "test")
	s.press(t, "Undo change")
	s.confirm(t, "wrong port")
	c.AwaitHealthy(t)

	hosttest.Write(t, c.Regions[0].Dir, "service.yaml", c.Service()+
		"  - {name: mistake, trafficRoutingMethod: Weighted, endpoints: [{name: us, location: westus2}]}\n")
	s.shows(t, "#s-services-section", "mistake")
	s.open(t, "cluster")
	s.shows(t, "main", "Undo change")
	s.press(t, "Undo change")
	s.confirm(t, "wrong profile")
	s.open(t, "overview")
	s.waitFor(t, `document.querySelector("#s-services-section")?.innerText.includes("mistake") === false`)
}
