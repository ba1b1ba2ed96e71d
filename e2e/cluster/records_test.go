//go:build linux

package cluster

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestFrozenDisk takes a region out of service at a node whose disk does not respond.
func TestFrozenDisk(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{
		Regions: 2, Extra: "apis: [{name: app, path: /app, subscriptionRequired: true}]\n",
	})
	other, frozen := c.Regions[0], c.Regions[1]
	hosttest.MountOwnDisk(t, frozen.Path("state"))
	c.Start(t)
	hosttest.Run(t, "fsfreeze", "--freeze", frozen.Path("state"))
	thaw := func() { exec.Command("fsfreeze", "--unfreeze", frozen.Path("state")).Run() }
	defer thaw()

	for _, line := range []string{
		"subscription create customer --scope /apis", "token create admin --role admin", "freeze --for 1m --reason test",
		"location disable " + frozen.ID, "location enable " + frozen.ID, "location disable " + frozen.ID,
	} {
		frozen.Command(t, strings.Fields(line)...)
	}
	harness.AwaitDisabled(t, harness.StartTime, frozen.ID, true, c.Regions...)
	for _, r := range c.Regions {
		hosttest.Eventually(t, harness.StartTime, "a report of the disk", func() (bool, string) {
			_, reported := r.Problem(t, "state_not_saved")
			return reported, r.Name
		})
	}
	hosttest.Write(t, other.Dir, "service.yaml", c.Service()+"records: mark TXT new\n")
	serving(t, harness.StartTime, "new", c.Regions...)

	thaw()
	frozen.Command(t, "subscription", "suspend", "customer")
	other.End()
	restart(t, frozen.Node)
	harness.AwaitDisabled(t, harness.StartTime, frozen.ID, true, frozen)
	if got := frozen.Command(t, "subscription", "list"); !strings.Contains(got, "suspended") {
		t.Errorf("got %q after a restart, want the suspended subscription", got)
	}
}

// TestDiscardNode discards the node at which the only token was created.
func TestDiscardNode(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2})
	survivor, compromised := c.Regions[0], c.Regions[1]
	hosttest.Write(t, survivor.Dir, "node.yaml",
		strings.Replace(c.NodeFile(survivor), "admin: {", "admin: {auth: auto, listen: '"+survivor.AdminAddress()+"', ", 1))
	c.Start(t)
	token := strings.TrimSpace(compromised.Command(t, "token", "create", "intruder", "--role", "admin", "--query", "clear", "-o", "tsv"))
	want := func(token string, want int) {
		t.Helper()
		if got, body := c.Call(t, survivor, token, "GET", "/v1/nodes", "", nil); got != want {
			t.Errorf("got %d %s, want %d", got, body, want)
		}
	}
	listed := survivor.Command(t, "nodes", "discard", compromised.Name)
	_, confirm, found := strings.Cut(listed, "run: meridian ")
	if !found || !strings.Contains(listed, "intruder") {
		t.Fatalf("got %q, want the token and the next command", listed)
	}
	want(token, http.StatusOK)
	t.Log(listed, survivor.Command(t, strings.Fields(confirm)...))
	for range 2 {
		want(token, http.StatusUnauthorized)
		want("", http.StatusUnauthorized)
		restart(t, survivor.Node)
	}
}
