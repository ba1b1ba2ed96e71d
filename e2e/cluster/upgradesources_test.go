//go:build linux

package cluster

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// releaseWithoutSources is the last release whose stored plans do not record the source of a document.
const releaseWithoutSources = "0234aa85"

// deployedProfiles are added to the document of init. The tests edit the weight in blog, which nothing else changes.
const deployedProfiles = `
  - name: shop
    trafficRoutingMethod: Weighted
    endpoints: [{name: stable, location: westus2, weight: 95}]
  - name: blog
    trafficRoutingMethod: Weighted
    endpoints: [{name: us, location: westus2, weight: 41}]
`

// TestFirstDeploymentAfterUpgrade deploys a document that lacks the changes which commands made before the upgrade.
func TestFirstDeploymentAfterUpgrade(t *testing.T) {
	released := hosttest.Release(t, harness.Root, releaseWithoutSources)
	harness.Parallel(t)
	u := startSourcelessCluster(t, released, "api")
	pipeline := hosttest.Folder(t)
	file := pipeline + "/service.yaml"
	hosttest.Write(t, pipeline, "service.yaml", hosttest.Read(t, u.dir+"/service.yaml")+deployedProfiles)
	u.change(t, "plan", "apply", file)
	u.change(t, "backend", "set", "westus2-backend1", fmt.Sprintf("url=http://%s/moved", u.nodes[0].backend))
	u.change(t, "endpoint", "create", "shop/canary", "location=westeurope", "weight=5")
	u.addServiceAndRemoveLocation(t)

	want := u.upgradeAll(t, "/moved", "canary", "pay-westus2")
	for _, weight := range []int{42, 43} { // the second deployment is compared with the first
		replaceInFile(t, file, blogWeight(weight-1), blogWeight(weight))
		u.change(t, "plan", "apply", file)
		u.awaitPlan(t, want, weight)
	}
}

// TestPrimaryFileAfterUpgrade checks that the primary's file changes nothing until it is edited, and that an edit
// does not bring back a mistake which was rolled back before the upgrade.
func TestPrimaryFileAfterUpgrade(t *testing.T) {
	released := hosttest.Release(t, harness.Root, releaseWithoutSources)
	for name, rolledBack := range map[string]bool{"equal-to-the-plan": false, "rolled-back": true} {
		t.Run(name, func(t *testing.T) {
			harness.Parallel(t)
			u := startSourcelessCluster(t, released, "file")
			file := u.dir + "/service.yaml"
			hosttest.Write(t, u.dir, "service.yaml", hosttest.Read(t, file)+deployedProfiles)
			u.awaitInPlan(t, "blog")
			u.addServiceAndRemoveLocation(t) // both commands edit the file
			if rolledBack {
				replaceInFile(t, file, "name: stable", "name: mistake")
				u.awaitInPlan(t, "mistake")
				u.change(t, "plan", "rollback")
			}

			want := u.upgradeAll(t, "stable", "pay-westus2")
			for _, weight := range []int{42, 43} {
				replaceInFile(t, file, blogWeight(weight-1), blogWeight(weight))
				u.awaitPlan(t, want, weight)
			}
		})
	}
}

func blogWeight(weight int) string { return fmt.Sprintf("weight: %d", weight) }

// replaceInFile replaces the file atomically, so that the primary cannot read a part of it.
func replaceInFile(t *testing.T, file, old, replacement string) {
	t.Helper()
	text := hosttest.Read(t, file)
	if strings.Count(text, old) != 1 {
		t.Fatalf("got the file\n%s\nwant it to contain %q once", text, old)
	}
	harness.WritePrivate(t, file+".new", strings.Replace(text, old, replacement, 1))
	hosttest.Run(t, "mv", file+".new", file)
}

// startSourcelessCluster runs the files that init of the release writes for three regions.
func startSourcelessCluster(t *testing.T, released, planSource string) *upgradeCluster {
	t.Helper()
	u, address := &upgradeCluster{dir: hosttest.Folder(t)}, harness.ReserveAddresses(t)
	command := []string{released, "init", u.dir, "--local", "--zone=gtm.test", "--plan-source=" + planSource, "--tls=none"}
	for _, location := range []string{"westus2", "westeurope", "japaneast"} {
		n := &upgradeNode{location: location, binary: released, address: address}
		n.backend = netip.AddrPortFrom(address.Next(), 9000)
		n.serveBackend(t, func(http.ResponseWriter, *http.Request) {})
		u.nodes, address = append(u.nodes, n), address.Next().Next()
		command = append(command, fmt.Sprintf("--node=%s=%s", location, n.address),
			fmt.Sprintf("--backend=%s=http://%s", location, n.backend))
	}
	hosttest.Run(t, command...)
	for _, n := range u.nodes {
		file := n.name() + ".yaml"
		resolver := fmt.Sprintf("resolver: {servers: [%q]}\n", harness.ClosedAddress)
		hosttest.Write(t, u.dir, file, hosttest.Read(t, u.dir+"/"+file)+resolver)
		u.start(t, n)
	}
	u.awaitStatus(t)
	return u
}

// awaitStatus waits until no node reports a problem.
func (u *upgradeCluster) awaitStatus(t *testing.T) {
	t.Helper()
	for _, n := range u.nodes {
		hosttest.Eventually(t, 2*harness.StartTime, n.location+" being well", func() (bool, string) {
			out, err := hosttest.Attempt(t, u.command(n, "status")...)
			return err == nil, out
		})
	}
}

// change runs a command on the primary.
func (u *upgradeCluster) change(t *testing.T, args ...string) {
	t.Helper()
	hosttest.Run(t, u.command(u.nodes[0], append(args, "--reason=test", "--timeout=1m")...)...)
}

func (u *upgradeCluster) addServiceAndRemoveLocation(t *testing.T) {
	t.Helper()
	u.change(t, "service", "add", "pay", fmt.Sprintf("--backend=westus2=http://%s", u.nodes[0].backend))
	u.awaitInPlan(t, "pay-westus2")
	u.change(t, "location", "remove", "japaneast", "--now")
	for _, n := range u.nodes {
		hosttest.Eventually(t, harness.StartTime, n.location+" removing japaneast", func() (bool, string) {
			plan := u.exportPlan(t, n)
			return plan != "" && !strings.Contains(plan, "japaneast"), plan
		})
	}
}

// upgradeAll upgrades all nodes together, and checks that this leaves the plan as it is.
// It returns the plan, which must contain the given texts.
func (u *upgradeCluster) upgradeAll(t *testing.T, texts ...string) string {
	t.Helper()
	want := u.exportPlan(t, u.nodes[0])
	for _, text := range texts {
		if !strings.Contains(want, text) {
			t.Fatalf("got the plan\n%s\nwant it to contain %q before the upgrade", want, text)
		}
	}
	for _, n := range u.nodes {
		n.Signal(t, syscall.SIGTERM)
	}
	for _, n := range u.nodes {
		hosttest.Eventually(t, time.Minute, "stopping "+n.location, func() (bool, string) {
			return !n.Alive(), hosttest.Tail(n.Log.String())
		})
	}
	for _, n := range u.nodes {
		n.binary = "meridian"
		u.start(t, n)
	}
	u.awaitInPlan(t, "blog")
	u.awaitPlan(t, want, 41)
	return want
}

// exportPlan returns the document of a node's active plan, or nothing if the node does not respond.
func (u *upgradeCluster) exportPlan(t *testing.T, n *upgradeNode) string {
	t.Helper()
	dir := hosttest.Folder(t) + "/plan"
	if _, err := hosttest.Attempt(t, u.command(n, "plan", "show", "--out", dir)...); err != nil {
		return ""
	}
	return hosttest.Run(t, "sh", "-ec", `cat "$0"/service.*`, dir)
}

func (u *upgradeCluster) awaitInPlan(t *testing.T, text string) {
	t.Helper()
	for _, n := range u.nodes {
		hosttest.Eventually(t, harness.StartTime, n.location+" having "+text+" in its plan", func() (bool, string) {
			plan := u.exportPlan(t, n)
			return strings.Contains(plan, text), plan
		})
	}
}

// awaitPlan waits until every node has the plan from before the upgrade, except for the weight in blog.
func (u *upgradeCluster) awaitPlan(t *testing.T, before string, weight int) {
	t.Helper()
	want := strings.Replace(before, `"weight": 41`, fmt.Sprintf(`"weight": %d`, weight), 1)
	for _, n := range u.nodes {
		hosttest.Eventually(t, harness.ConvergeTime, n.location+" having the expected plan", func() (bool, string) {
			diff := cmp.Diff(want, u.exportPlan(t, n))
			return diff == "", "(-want +got)\n" + diff + hosttest.Tail(u.nodes[0].Log.String())
		})
	}
}
