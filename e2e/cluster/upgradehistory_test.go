//go:build linux

package cluster

import (
	"fmt"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestFirstDeploymentAfterLongHistory removes a location so long before the upgrade that the first document is not
// compared with that plan. The deployment may be refused, but it must not bring the location back.
func TestFirstDeploymentAfterLongHistory(t *testing.T) {
	released := hosttest.Release(t, harness.Root, releaseWithoutSources)
	harness.Parallel(t)
	u := startSourcelessCluster(t, released, "api")
	pipeline := hosttest.Folder(t)
	file := pipeline + "/service.yaml"
	hosttest.Write(t, pipeline, "service.yaml", hosttest.Read(t, u.dir+"/service.yaml")+deployedProfiles)
	u.change(t, "plan", "apply", file)
	u.addServiceAndRemoveLocation(t)
	for i := range 205 {
		u.change(t, "recordset", "create", fmt.Sprintf("host%d:A", i), "values=[192.0.2.1]")
	}
	u.upgradeAll(t, "host204")

	hosttest.Write(t, pipeline, "service.yaml",
		hosttest.Read(t, file)+"  - {name: wiki, endpoints: [{name: us, location: westus2}]}\n")
	out, _ := hosttest.Attempt(t, u.command(u.nodes[0], "plan", "apply", file, "--wait=all", "--timeout=1m")...)
	if strings.Contains(u.exportPlan(t, u.nodes[0]), "japaneast") {
		t.Errorf("the deployment brought japaneast back:\n%s", out)
	}
}
