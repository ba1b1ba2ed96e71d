//go:build linux

package cluster

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestLastRegion disables all locations. Disabling the last one is refused and audited, unless the
// safety check is bypassed with a reason. Every region must then answer as documented.
func TestLastRegion(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{})
	one := c.Regions[0]
	one.AwaitApplied(t, one.MustSetDisabled(t, c.Regions[1].ID, true), 3)
	c.Regions[1].AwaitApplied(t, c.Regions[1].MustSetDisabled(t, c.Regions[2].ID, true), 3)
	for _, r := range c.Regions {
		_, err := r.SetDisabled(t, one.ID, true)
		if client.KindOf(err) != api.Conflict || !strings.Contains(err.Error(), "minEnabledLocations") {
			t.Errorf("the last location at %s: got %v, want %s with the rule named", r.Name, err, api.Conflict)
		}
		out, err := hosttest.Attempt(t, "meridian", "location", "disable", one.ID, "--reason", "test", "--server",
			r.Server())
		if err == nil || !strings.Contains(out, "minEnabledLocations") {
			t.Errorf("meridian location disable: got %v, %q, want exit 1 with the rule named", err, out)
		}
		if out := hosttest.Run(t, "meridian", "audit", "list", "--server", r.Server()); !strings.Contains(out, "refused") {
			t.Errorf("the audit log of %s has no refusal:\n%s", r.Name, out)
		}
	}
	off := true
	_, err := one.API.PatchLocation(t.Context(), one.ID, api.LocationPatch{DisableGateway: &off}, api.ChangeOptions{Bypass: []string{"minEnabledLocations", "relay"}})
	if err == nil {
		t.Error("bypassing the rule without a reason: got no error")
	}
	_, err = one.API.PatchLocation(t.Context(), one.ID, api.LocationPatch{DisableGateway: &off}, api.ChangeOptions{
		Bypass: []string{"minEnabledLocations", "relay"}, Reason: "all regions are going down", Timeout: 5 * time.Second,
	})
	if err != nil {
		t.Fatalf("bypassing the rule with a reason: %v", err)
	}
	harness.AwaitDisabled(t, harness.ConvergeTime, one.ID, true, c.Regions...)
	for _, r := range c.Regions {
		hosttest.Eventually(t, harness.ConvergeTime, r.Name+" answering nothing", func() (bool, string) {
			got, err := r.Ask("A contoso.gtm.test")
			return err == nil && len(got.Answers()) == 0 && got.Status() == "NXDOMAIN", got.Text
		})
	}
	one.MustSetDisabled(t, one.ID, false)
	harness.AwaitDisabled(t, harness.ConvergeTime, one.ID, false, c.Regions...)
}

// TestDiskFullSwitch sets an override at a region whose disk is full. It must take effect and be
// reported as not saved there. The stored state must stay intact, and a restart must recover the
// override from peers. The timeline must list the override from memory.
func TestDiskFullSwitch(t *testing.T) {
	hosttest.NeedRoot(t)
	hosttest.Need(t, "mount", "umount")
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{})
	one, two, three := c.Regions[0], c.Regions[1], c.Regions[2]
	if err := os.Mkdir(two.Path("state"), 0o700); err != nil {
		t.Fatal(err)
	}
	hosttest.Run(t, "mount", "-t", "tmpfs", "-o", "size=512k,mode=0700", "tmpfs", two.Path("state"))
	t.Cleanup(func() { hosttest.Run(t, "umount", two.Path("state")) })
	for _, r := range c.Regions {
		r.Start(t)
	}
	t.Cleanup(two.End)
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)
	one.AwaitApplied(t, one.MustSetDisabled(t, three.ID, true), 3)
	fill(t, two.Path("state/ballast"))
	kept := hosttest.Read(t, two.Path("state/intent.current")) // gossip may have had it saved once more

	change := two.AwaitApplied(t, two.MustSetDisabled(t, one.ID, true), 3)
	if change.Durable != 2 || !strings.Contains(strings.Join(change.Notes, " "), "could not be saved to its disk") {
		t.Errorf("a switch on a full disk: got %+v, want it on two disks and a note", change)
	}
	harness.AwaitDisabled(t, harness.ConvergeTime, one.ID, true, c.Regions...)
	if got := hosttest.Read(t, two.Path("state/intent.current")); got != kept {
		t.Errorf("the stored intent changed: %d octets, were %d", len(got), len(kept))
	}
	if ok, seen := harness.HasAnswer(two.At(), "A contoso.gtm.test"); !ok {
		t.Errorf("answers on a full disk: %s", seen)
	}
	awaitEvent(t, two, "--location "+one.ID, "location "+one.ID+" is disabled")
	awaitProblem(t, two.Node, "history_not_saved", "history")
	two.Kill()
	two.Start(t) // the disk is full still
	two.Ready(t)
	harness.AwaitDisabled(t, harness.ConvergeTime, one.ID, true, c.Regions...)
	remove(t, two.Path("state/ballast"))
	if change := two.AwaitApplied(t, two.MustSetDisabled(t, one.ID, false), 3); change.Durable != 3 {
		t.Errorf("a switch with room on the disk: got %+v, want it on three disks", change)
	}

	// As soon as the other nodes are suspected, an override that would be on no disk is refused.
	fill(t, two.Path("state/ballast"))
	one.Kill()
	three.Kill()
	hosttest.Eventually(t, harness.StartTime, "the other nodes being suspected", func() (bool, string) {
		text, _ := harness.CLI(t, two.Server(), "nodes", "-o", "json", "--query", "length(nodes[?member=='alive'])")
		return strings.TrimSpace(text) == "1", text
	})
	enable := api.LocationPatch{DisableGateway: new(false)}
	if change, err := two.API.PatchLocation(t.Context(), three.ID, enable, api.ChangeOptions{Reason: "test", Bypass: []string{"degraded"}}); client.KindOf(err) != api.Unavailable || !strings.Contains(err.Error(), "--bypass stored") {
		t.Errorf("alone on a full disk: got %+v, %v, want a refusal that names the rule", change, err)
	}
}

// TestDamagedClusterState damages each file of replicated state in turn. The node must start, name
// the file, and recover its contents.
func TestDamagedClusterState(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{PlanSource: "api"})
	one, two := c.Regions[0], c.Regions[1]
	one.MustPut(t, markedPlan(c, "kept"))
	for _, value := range []string{"one", "two"} { // creates two generations of each file
		if _, err := one.API.SetSecret(t.Context(), "key", []byte(value), api.ChangeOptions{Reason: "test", Timeout: 5 * time.Second}); err != nil {
			t.Fatal(err)
		}
	}
	one.MustSetDisabled(t, c.Regions[2].ID, true)
	one.MustSetDisabled(t, c.Regions[2].ID, false)
	one.MustSetDisabled(t, c.Regions[2].ID, true)
	awaitRecovery(t, c, two, "the orders")
	for _, state := range []string{"intent", "registry", "head", "secrets"} {
		for name, damage := range map[string]func(string) string{
			"flipped": func(s string) string { return s[:len(s)/2] + string(s[len(s)/2]^0x10) + s[len(s)/2+1:] },
			"cut":     func(s string) string { return s[:len(s)/3] },
			"empty":   func(string) string { return "" },
			"another": func(string) string { return hosttest.Read(t, two.Path("state/plan.current")) },
		} {
			two.Kill()
			path := two.Path("state/" + state + ".current")
			damaged := damage(hosttest.Read(t, path))
			overwrite(t, path, damaged)
			two.Start(t)
			two.Ready(t)
			if all := two.Status(t).Problems; !slices.ContainsFunc(all, func(p api.Problem) bool { return p.Code == "state_damaged" && p.Subject == "state/"+state }) {
				t.Errorf("%s %s: got %+v, want the state that is damaged named", state, name, all)
			}
			awaitRecovery(t, c, two, state+" "+name)
			hosttest.Eventually(t, harness.StartTime, path+" being whole again", func() (bool, string) { // the active state is saved a moment later
				return hosttest.Read(t, path) != damaged, ""
			})
		}
	}
	for _, generation := range []string{"current", "previous"} {
		two.Kill()
		overwrite(t, two.Path("state/intent."+generation), "broken")
	}
	two.Start(t)
	two.Ready(t)
	awaitRecovery(t, c, two, "both generations of intent")
}

// awaitRecovery waits until a region has the same state as the others.
func awaitRecovery(t *testing.T, c *harness.Cluster, r *harness.Region, after string) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, r.Name+" having all again after "+after, func() (bool, string) {
		got, want := layers(t, r), layers(t, c.Regions[0])
		secrets, err := r.API.Secrets(t.Context())
		if err != nil || len(secrets.Secrets) != 1 || secrets.Secrets[0].Version != 2 {
			return false, fmt.Sprintf("%v %+v", err, secrets)
		}
		alive, members := members(t, r)
		return got == want && got != "" && servedMark(r) == "kept" && alive == len(c.Regions), strings.Join([]string{got, want, servedMark(r), members}, "\n")
	})
}

// overwrite replaces what a file holds.
func overwrite(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
