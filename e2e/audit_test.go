//go:build linux

package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
)

// awaitAudit waits until each pattern matches the output of meridian audit exactly once.
func (r *region) awaitAudit(t *testing.T, patterns ...string) {
	t.Helper()
	eventually(t, 3*startTime, "the audit view of "+r.name, func() (bool, string) {
		out := r.command(t, "audit", "--all")
		for _, pattern := range patterns {
			if len(regexp.MustCompile(pattern).FindAllString(out, -1)) != 1 {
				return false, "want one " + pattern + " in\n" + out
			}
		}
		return true, out
	})
}

func (r *region) auditedChange(t *testing.T, reason string) {
	t.Helper()
	r.command(t, "freeze", "--for", "1s", "--wait", "none", "--reason", reason)
}

// TestAuditOutlivesNode destroys a node directly after a change, rebuilds it, and edits another node's log.
func TestAuditOutlivesNode(t *testing.T) {
	t.Parallel()
	c := startOperated(t)
	one, two, three := c.regions[0], c.regions[1], c.regions[2]
	one.auditedChange(t, hostileReason)
	three.auditedChange(t, "original")
	two.auditedChange(t, "last change")
	two.Kill()
	if err := os.RemoveAll(two.path("state")); err != nil {
		t.Fatal(err)
	}
	one.awaitAudit(t, "original", "last change", `n2 +unreachable .*  verified`)

	two.start(t)
	two.ready(t)
	two.auditedChange(t, "rebuilt")
	for _, r := range c.regions {
		r.awaitAudit(t, "last change", "rebuilt", `(n2 +reachable .* 1-1 .*  verified\n){2}`)
	}

	file := three.path("state/audit/audit-00000000000000000001.jsonl")
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	writePrivate(t, file+".new", strings.Replace(string(data), "original", "modified", 1))
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
	one.awaitAudit(t, "original", `n3, chain .* entry 1 edited`)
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
			token := strings.Fields(one.command(t, create...))[0]
			_, page := exchangeAdmin(t, one.adminRequest(t, token, "GET", "/", ""))
			status, _ := exchangeAdmin(t, one.adminRequest(t, token, "GET", "/v1/cluster/audit", ""))
			if linked := strings.Contains(page, `"#audit"`); linked != tt.allowed || (status == 403) == tt.allowed {
				t.Errorf("%s: got link %v and status %d, want access %v", name, linked, status, tt.allowed)
			}
		}
	})
}

// TestAuditAfterPartition makes changes on both sides of a partition. The isolated node then crashes
// and loses its history, so that only its own files have the entry.
func TestAuditAfterPartition(t *testing.T) {
	t.Parallel()
	network := newInternet(t)
	c := startCluster(t, clusterOptions{net: network})
	one, three := c.regions[0], c.regions[2]
	three.auditedChange(t, "connected")
	network.split(t, []int{1, 2}, []int{3})
	three.auditedChange(t, "minority")
	one.auditedChange(t, "majority")
	one.awaitAudit(t, "connected", "majority", `n3 +unreachable .* 1-1 `)
	three.Kill()
	if err := os.RemoveAll(three.path("state/history")); err != nil {
		t.Fatal(err)
	}
	three.start(t)
	network.heal(t)
	three.ready(t)
	for _, r := range c.regions {
		r.awaitAudit(t, "connected", "majority", "minority", `n3 +reachable .* 1-2 .*  verified`)
	}
}

// TestAuditWithFrozenDisk makes changes at a node whose disk hangs. Each is listed once, also after the disk has
// recovered.
func TestAuditWithFrozenDisk(t *testing.T) {
	t.Parallel()
	c := newCluster(t, clusterOptions{regions: 2})
	other, frozen := c.regions[0], c.regions[1]
	mountOwnDisk(t, frozen.path("state"))
	c.start(t)
	frozen.auditedChange(t, "working")
	hosttest.Run(t, "fsfreeze", "--freeze", frozen.path("state"))
	thaw := func() { exec.Command("fsfreeze", "--unfreeze", frozen.path("state")).Run() }
	defer thaw()
	for _, verb := range []string{"disable", "enable"} {
		frozen.command(t, "location", verb, frozen.id, "--wait", "none", "--reason", "frozen-"+verb)
		other.awaitAudit(t, "frozen-"+verb)
	}
	if out, _ := attempt(t, "meridian", "audit", "--all", "--server", frozen.server()); !strings.Contains(out, "disk") {
		t.Errorf("the frozen node does not blame its disk:\n%s", out)
	}
	thaw()
	for _, r := range c.regions {
		r.awaitAudit(t, "working", "frozen-disable", "frozen-enable", `n2 +reachable .* 1-3 .*  verified`)
	}
	if out := other.command(t, "audit"); strings.Contains(out, "frozen-") || strings.Contains(out, "NODE") {
		t.Errorf("without admin.auditView, got\n%s\nwant only the node's own log", out)
	}
}
