//go:build linux

package access

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// awaitAudit waits until each pattern matches the output of meridian audit exactly once.
func awaitAudit(t *testing.T, r *harness.Region, patterns ...string) {
	t.Helper()
	hosttest.Eventually(t, 3*harness.StartTime, "the audit view of "+r.Name, func() (bool, string) {
		out, _ := harness.CLI(t, r.Server(), "audit", "--all") // it exits 1 while a copy has a gap
		for _, pattern := range patterns {
			if len(regexp.MustCompile(pattern).FindAllString(out, -1)) != 1 {
				return false, "want one " + pattern + " in\n" + out
			}
		}
		return true, out
	})
}

func auditedChange(t *testing.T, r *harness.Region, reason string) {
	t.Helper()
	r.Command(t, "freeze", "--for", "1s", "--wait", "none", "--reason", reason)
}

// TestAuditOutlivesNode destroys a node directly after a change, rebuilds it, and edits another node's log.
func TestAuditOutlivesNode(t *testing.T) {
	harness.Parallel(t)
	c := startOperated(t)
	one, two, three := c.Regions[0], c.Regions[1], c.Regions[2]
	auditedChange(t, one, hostileReason)
	auditedChange(t, three, "original")
	auditedChange(t, two, "last change")
	two.Kill()
	if err := os.RemoveAll(two.Path("state")); err != nil {
		t.Fatal(err)
	}
	awaitAudit(t, one, "original", "last change", `n2 +unreachable .*  verified`)

	two.Start(t)
	two.Ready(t)
	auditedChange(t, two, "rebuilt")
	for _, r := range c.Regions {
		awaitAudit(t, r, "last change", "rebuilt", `(n2 +reachable .* 1-1 .*  verified\n){2}`)
	}

	file := three.Path("state/audit/audit-00000000000000000001.jsonl")
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	harness.WritePrivate(t, file+".new", strings.Replace(string(data), "original", "modified", 1))
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
	awaitAudit(t, one, "original", `n3, chain .* entry 1 edited`)
	three.Kill()

	t.Run("dashboard", func(t *testing.T) {
		s := newBrowserTab(t, one)
		s.open(t, "audit")
		s.shows(t, "#s-entries-section", hostileReason)
		s.shows(t, "#s-logs-section", "entry 1 edited")
		s.shows(t, "#s-logs-section", "Node n3")
		s.screenshots(t, "audit")
		s.choose(t, "node", "n2")
		s.waitFor(t, `document.querySelectorAll("#s-entries-section tbody tr").length === 2`)
		if found := s.consoleErrors(); len(found) > 0 {
			t.Errorf("the console has %q, want nothing", found)
		}
	})
	t.Run("access", func(t *testing.T) {
		for name, tt := range map[string]struct {
			flags   string
			allowed bool
		}{
			"viewer":   {"--role viewer", false},
			"operator": {"--role operator", true},
			"team":     {"--role admin --profile contoso", false},
		} {
			create := strings.Fields("token create " + name + " --wait none --query clear -o tsv " + tt.flags)
			token := strings.Fields(one.Command(t, create...))[0]
			_, page := exchangeAdmin(t, adminRequest(t, one, token, "GET", "/", ""))
			status, _ := exchangeAdmin(t, adminRequest(t, one, token, "GET", "/v1/cluster/audit", ""))
			if linked := strings.Contains(page, `"#audit"`); linked != tt.allowed || (status == 403) == tt.allowed {
				t.Errorf("%s: got link %v and status %d, want access %v", name, linked, status, tt.allowed)
			}
		}
	})
}

// TestAuditAfterPartition makes changes on both sides of a partition. The isolated node then crashes
// and loses its history, so that only its own files have the entry.
func TestAuditAfterPartition(t *testing.T) {
	harness.Parallel(t)
	network := harness.NewInternet(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Net: network})
	one, three := c.Regions[0], c.Regions[2]
	auditedChange(t, three, "connected")
	network.Split(t, []int{1, 2}, []int{3})
	auditedChange(t, three, "minority")
	auditedChange(t, one, "majority")
	awaitAudit(t, one, "connected", "majority", `n3 +unreachable .* 1-1 `)
	three.Kill()
	if err := os.RemoveAll(three.Path("state/history")); err != nil {
		t.Fatal(err)
	}
	three.Start(t)
	network.Heal(t)
	three.Ready(t)
	for _, r := range c.Regions {
		awaitAudit(t, r, "connected", "majority", "minority", `n3 +reachable .* 1-2 .*  verified`)
	}
}

// TestAuditWithFrozenDisk makes changes at a node whose disk hangs. Each is listed once, also after the disk has
// recovered.
func TestAuditWithFrozenDisk(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2})
	other, frozen := c.Regions[0], c.Regions[1]
	hosttest.MountOwnDisk(t, frozen.Path("state"))
	c.Start(t)
	auditedChange(t, frozen, "working")
	hosttest.Run(t, "fsfreeze", "--freeze", frozen.Path("state"))
	thaw := func() { exec.Command("fsfreeze", "--unfreeze", frozen.Path("state")).Run() }
	defer thaw()
	for _, verb := range []string{"disable", "enable"} {
		frozen.Command(t, "location", verb, frozen.ID, "--wait", "none", "--reason", "frozen-"+verb)
		awaitAudit(t, other, "frozen-"+verb)
	}
	if out, _ := hosttest.Attempt(t, "meridian", "audit", "--all", "--server", frozen.Server()); !strings.Contains(out, "disk") {
		t.Errorf("the frozen node does not blame its disk:\n%s", out)
	}
	thaw()
	for _, r := range c.Regions {
		awaitAudit(t, r, "working", "frozen-disable", "frozen-enable", `n2 +reachable .* 1-3 .*  verified`)
	}
	if out := other.Command(t, "audit"); !strings.Contains(out, "frozen-enable") {
		t.Errorf("without --all, got\n%s\nwant the entries of all nodes", out)
	}
}
