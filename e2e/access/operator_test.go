//go:build linux

package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// startOperated starts a cluster whose admin API also listens on TCP.
func startOperated(t *testing.T) *harness.Cluster {
	t.Helper()
	c := harness.NewCluster(t, harness.ClusterOptions{TTL: 1})
	for _, r := range c.Regions {
		file := hosttest.Read(t, r.Path("node.yaml"))
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(file, "admin: {socket: admin.sock}",
			fmt.Sprintf("admin: {listen: %q, auth: auto, socket: admin.sock}", r.AdminAddress()), 1))
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.AwaitHealthy(t) // enabling an unhealthy location would need a bypass
	return c
}

// TestOperator uses the admin API and the command line as operators do, while
// nodes come and go.
func TestOperator(t *testing.T) {
	harness.Parallel(t)
	c := startOperated(t)
	t.Run("exit codes", func(t *testing.T) { checkExitCodes(t, c) })
	t.Run("dry run", func(t *testing.T) { checkDryRun(t, c) })
	checkIncomplete(t, c)
	tokens := checkTokens(t, c)
	t.Run("roles", func(t *testing.T) { checkRoles(t, c, tokens) })
	t.Run("repeats", func(t *testing.T) { checkRepeats(t, c, tokens["operator"]) })
	t.Run("page", func(t *testing.T) { checkPage(t, c, tokens) })
	t.Run("audit", func(t *testing.T) { checkAudit(t, c) })
	t.Run("alone", func(t *testing.T) { operateAlone(t, c) })
	t.Run("beyond loopback", func(t *testing.T) { refusesOpenAdmin(t, c) })
}

// checkExitCodes checks the exit codes of commands that return immediately.
func checkExitCodes(t *testing.T, c *harness.Cluster) {
	at, of := c.Regions[0].Server(), c.Regions[2].ID
	harness.ExitsWith(t, 0, "accepted by n1", at, "location", "disable", of, "--reason", "test", "--wait", "all")
	harness.ExitsWith(t, 0, "no change needed", at, "location", "disable", of, "--reason", "test")
	harness.ExitsWith(t, 0, "accepted by n2", c.Regions[1].Server(), "location", "enable", of, "--wait", "all")
	harness.ExitsWith(t, 1, "atlantis", at, "location", "disable", "atlantis", "--reason", "test")
	harness.ExitsWith(t, 1, "requires a reason", at, "location", "disable", of, "--bypass", "minEnabledLocations")

	// Disable all locations but one, and then try the last.
	harness.ExitsWith(t, 0, "", at, "location", "disable", c.Regions[1].ID, "--reason", "test")
	harness.ExitsWith(t, 0, "", at, "location", "disable", of, "--reason", "test")
	harness.ExitsWith(t, 1, "minEnabledLocations", at, "location", "disable", c.Regions[0].ID, "--reason", "test")
	harness.ExitsWith(t, 0, "", at, "location", "enable", c.Regions[1].ID)
	harness.ExitsWith(t, 0, "", at, "location", "enable", of)

	// Try an unreachable server, a list that starts with one, and a server that never responds.
	gone := "127.0.0.1:1"
	harness.ExitsWith(t, 4, "could not connect to any server", gone, "location", "disable", of, "--reason", "test")
	harness.ExitsWith(t, 0, "West US 2", gone+","+at, "location", "list")
	harness.ExitsWith(t, 4, "its outcome is unknown", startSilentServer(t), "location", "disable", of, "--reason",
		"test", "--timeout", "1s")
	if l, err := c.Regions[0].API.Location(t.Context(), of); err != nil || l.DisableGateway {
		t.Errorf("%s: got %+v, %v, want it on after all", of, l.Settings, err)
	}
}

// startSilentServer starts a server that accepts requests and never responds.
func startSilentServer(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			defer func() { _ = conn.Close() }() // with the listener
		}
	}()
	t.Cleanup(func() {
		_ = l.Close()
		<-done
	})
	return l.Addr().String()
}

// checkDryRun checks that a dry run shows what an override would change.
func checkDryRun(t *testing.T, c *harness.Cluster) {
	at, of := c.Regions[1], c.Regions[1]
	out := harness.ExitsWith(t, 0, "dry run, nothing was changed", at.Server(), "location", "disable", of.ID, "--reason",
		"test", "--dry-run")
	if !strings.Contains(out, "contoso") {
		t.Errorf("got %q, want the change in the answers of contoso", out)
	}
	harness.ExitsWith(t, 0, "dry run, nothing was changed", at.Server(), "drill", "start", of.ID, "--for", "1m",
		"--dry-run", "--reason", "test")
	harness.Always(t, 500*time.Millisecond, "location answering after a dry run", func() (bool, string) {
		got, err := c.Regions[0].Regional(of.ID)
		return err == nil && got == of.Address, fmt.Sprintf("%v %v", got, err)
	})
	changes, err := at.API.Changes(t.Context(), 100)
	for _, x := range changes.Changes {
		if x.DryRun || x.Object == "location/"+of.ID && x.Value == "true" && x.Node == "n2" {
			t.Errorf("a dry run is listed as a change: %+v", x)
		}
	}
	if err != nil {
		t.Error(err)
	}
}

// checkIncomplete checks that a change is accepted while a node is down, and completes when the node
// returns.
func checkIncomplete(t *testing.T, c *harness.Cluster) {
	t.Helper()
	at, of, down := c.Regions[0].Server(), c.Regions[1].ID, c.Regions[2]
	down.Kill()
	out := harness.ExitsWith(t, 3, "missing at n3", at, "location", "disable", of, "--reason", "one is down", "--wait",
		"all", "--timeout", "2s")
	_, rest, _ := strings.Cut(out, "meridian change wait ")
	id, _, _ := strings.Cut(rest, "\n")
	harness.ExitsWith(t, 3, "missing at n3", at, "change", "wait", id, "--wait", "all", "--timeout", "1s")
	hosttest.Eventually(t, harness.StartTime, "the dead node not being waited for", func() (bool, string) {
		out, code := harness.CLI(t, at, "change", "wait", id, "--wait", "reachable", "--timeout", "1s")
		return code == 0, out
	})
	harness.ExitsWith(t, 1, "nosuchchange", at, "change", "wait", "nosuchchange")
	down.Start(t)
	down.Ready(t)
	harness.ExitsWith(t, 0, "n3", at, "change", "wait", id, "--wait", "all", "--timeout", "25s")
	harness.ExitsWith(t, 0, "", at, "location", "enable", of)
	c.AwaitHealthy(t)
}

// checkTokens creates a token for each role, and waits until all nodes have them.
func checkTokens(t *testing.T, c *harness.Cluster) map[string]string {
	t.Helper()
	// Loopback clients need no token until the first one is created.
	if status, body := c.Call(t, c.Regions[1], "", http.MethodGet, "/v1/locations", "", nil); status != http.StatusOK {
		t.Errorf("without any token: got %d %s, want 200", status, body)
	}
	out := map[string]string{}
	for _, role := range []string{"viewer", "operator", "admin"} {
		text := hosttest.Run(t, "sh", "-c", "meridian --server "+c.Regions[0].Server()+" token create "+role+"-1 --role "+role+" 2>/dev/null")
		out[role] = strings.TrimSpace(text)
	}
	for _, r := range c.Regions {
		hosttest.Eventually(t, harness.ConvergeTime, r.Name+" knowing the tokens", func() (bool, string) {
			all, err := r.API.Tokens(t.Context())
			return err == nil && len(all.Tokens) == 3, fmt.Sprintf("%v %+v", err, all)
		})
	}
	return out
}

// checkRoles tries each role's token on operations that need each role.
func checkRoles(t *testing.T, c *harness.Cluster, tokens map[string]string) {
	bearers := map[string]string{"viewer": tokens["viewer"], "operator": tokens["operator"], "admin": tokens["admin"], "bad": "meridian_nonsense", "none": ""}
	off := `{"disableGateway": false, "reason": "roles"}`
	location := "/v1/locations/" + c.Regions[2].ID
	for _, x := range []struct {
		method, path, body string
		want               map[string]int
	}{
		{http.MethodGet, "/v1/locations", "", map[string]int{"viewer": 200, "operator": 200, "admin": 200, "bad": 401, "none": 401}},
		{http.MethodGet, "/v1/audit", "", map[string]int{"viewer": 403, "operator": 200, "admin": 200, "bad": 401, "none": 401}},
		{http.MethodPatch, location, off, map[string]int{"viewer": 403, "operator": 200, "admin": 200, "bad": 401, "none": 401}},
		{http.MethodPost, "/v1/drills", `{"location": "atlantis", "for": "1m", "reason": "roles"}`, map[string]int{"viewer": 403, "operator": 409, "admin": 409, "bad": 401, "none": 401}},
		{http.MethodDelete, "/v1/tokens/nosuch", "", map[string]int{"viewer": 403, "operator": 403, "admin": 404, "bad": 401, "none": 401}},
		{http.MethodGet, "/healthz", "", map[string]int{"viewer": 200, "bad": 200, "none": 200}},
	} {
		for who, want := range x.want {
			got, body := c.Call(t, c.Regions[1], bearers[who], x.method, x.path, x.body, nil)
			if got != want {
				t.Errorf("%s %s as %s: got %d %s, want %d", x.method, x.path, who, got, body, want)
			}
		}
	}
	harness.ExitsWith(t, 1, "operator", c.Regions[1].AdminAddress(), "--token", tokens["viewer"], "location", "disable",
		c.Regions[2].ID, "--reason", "roles")
	harness.ExitsWith(t, 0, "accepted", c.Regions[1].AdminAddress(), "--token", tokens["operator"], "location",
		"disable", c.Regions[2].ID, "--reason", "roles")
	hosttest.Eventually(t, harness.ConvergeTime, "location show telling who disabled it", func() (bool, string) {
		out := harness.ExitsWith(t, 0, "", c.Regions[0].Server(), "location", "show", c.Regions[2].ID)
		return strings.Contains(out, "token:operator-1"), out
	})
	harness.ExitsWith(t, 0, "accepted", c.Regions[0].Server(), "location", "enable", c.Regions[2].ID)
}

// checkRepeats checks that a request that is repeated with its idempotency key is executed once.
func checkRepeats(t *testing.T, c *harness.Cluster, token string) {
	at, of := c.Regions[0], c.Regions[2]
	key := http.Header{"Idempotency-Key": {"once-and-no-more"}}
	give := func(body string) (int, api.Change, string) {
		status, text := c.Call(t, at, token, http.MethodPatch, "/v1/locations/"+of.ID, body, key)
		var out api.Change
		if status == http.StatusOK {
			if err := json.Unmarshal([]byte(text), &out); err != nil {
				t.Fatal(err)
			}
		}
		return status, out, text
	}
	_, first, text := give(`{"disableGateway": true, "reason": "repeats"}`)
	if first.ID == "" || first.Noop {
		t.Fatalf("got %s, want a change", text)
	}
	at.MustSetDisabled(t, of.ID, false)
	if _, again, text := give(`{"disableGateway": true, "reason": "repeats"}`); again.ID != first.ID {
		t.Errorf("repeated: got %s, want the outcome of %s", text, first.ID)
	}
	if l, err := at.API.Location(t.Context(), of.ID); err != nil || l.DisableGateway {
		t.Errorf("got %+v, %v: the repeated order was carried out once more", l.Settings, err)
	}
	if status, _, text := give(`{"disableGateway": true, "reason": "something else"}`); status < 400 || !strings.Contains(text, "used for a different request") {
		t.Errorf("another order with the same key: got %d %s, want a refusal", status, text)
	}
}

// checkAudit verifies the audit log, and detects tampering in a copy.
func checkAudit(t *testing.T, c *harness.Cluster) {
	dir := c.Regions[1].Path("state/audit")
	out := harness.ExitsWith(t, 0, "entries", "127.0.0.1:1", "audit", "verify", "--dir", dir)
	head := strings.TrimSpace(out[strings.LastIndex(out, " ")+1:])
	listed := harness.ExitsWith(t, 0, "patchLocation", c.Regions[1].Server(), "audit", "--limit", "1000")
	for _, want := range []string{"token:viewer-1", "403", "401", "token:operator-1"} {
		if !strings.Contains(listed, want) {
			t.Errorf("audit: no %q in\n%s", want, listed)
		}
	}
	for name, edit := range map[string]func(lines []string) []string{
		"edited": func(l []string) []string {
			i := slices.IndexFunc(l, func(s string) bool { return strings.Contains(s, `"status":403`) })
			l[i] = strings.Replace(l[i], `"status":403`, `"status":200`, 1)
			return l
		},
		"removed": func(l []string) []string { return append(l[:1:1], l[2:]...) },
		"swapped": func(l []string) []string { l[1], l[2] = l[2], l[1]; return l },
		"cut off": func(l []string) []string { return append(l[:len(l)-2:len(l)-2], "") },
	} {
		out, code := harness.CLI(t, "127.0.0.1:1", "audit", "verify", "--dir", copyAudit(t, dir, edit))
		if code != 1 || !strings.Contains(out, "entry") {
			t.Errorf("%s: got exit code %d and %q, want 1 and the entry", name, code, out)
		}
	}
	harness.ExitsWith(t, 0, "entries", "127.0.0.1:1", "audit", "verify", "--dir",
		copyAudit(t, dir, func(l []string) []string { return l }))
	harness.ExitsWith(t, 0, "entries", "127.0.0.1:1", "audit", "verify", "--dir", dir, "--head", head)
}

// copyAudit copies an audit log, with the lines of its first file edited.
func copyAudit(t *testing.T, from string, edit func([]string) []string) string {
	t.Helper()
	to := hosttest.Folder(t)
	files, err := filepath.Glob(from + "/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("files of the audit log: %v %v", files, err)
	}
	edited := false
	for _, f := range files {
		text := hosttest.Read(t, f)
		if strings.HasSuffix(f, ".jsonl") && !edited {
			edited = true
			text = strings.Join(edit(strings.Split(text, "\n")), "\n")
		}
		hosttest.Write(t, to, filepath.Base(f), text)
	}
	return to
}

// operateAlone checks that the last running node accepts changes on its socket without a token.
func operateAlone(t *testing.T, c *harness.Cluster) {
	left := c.Regions[1]
	c.Regions[0].Kill()
	c.Regions[2].Kill()
	if status, body := c.Call(t, left, "", http.MethodPatch, "/v1/locations/"+left.ID, `{"disableGateway": true}`, nil); status != http.StatusUnauthorized {
		t.Errorf("over TCP without a token: got %d %s, want 401", status, body)
	}
	of := c.Regions[2].ID
	begin := time.Now()
	harness.ExitsWith(t, 0, "accepted by n2", left.Server(), "location", "disable", of, "--reason", "alone", "--bypass",
		"degraded,relay", "--wait", "none")
	if took := time.Since(begin); took > 5*time.Second { // waiting for the other nodes would take twice as long
		t.Errorf("the order took %v with the others dead, want 5 s at most", took)
	}
	harness.AwaitDisabled(t, harness.ConvergeTime, of, true, left)
	harness.ExitsWith(t, 3, "missing at n", left.Server(), "location", "enable", of, "--reason", "alone", "--bypass",
		"degraded", "--wait", "all", "--timeout", "1s")
	harness.AwaitDisabled(t, harness.ConvergeTime, of, false, left)
	hosttest.Eventually(t, harness.StartTime, "status naming the nodes that are gone", func() (bool, string) {
		out, code := harness.CLI(t, left.Server(), "status")
		return code == 1 && strings.Contains(out, "n1") && strings.Contains(out, "n3"), out
	})
}

// refusesOpenAdmin checks that an admin API that is open to the network is refused.
func refusesOpenAdmin(t *testing.T, c *harness.Cluster) {
	r := c.Regions[0]
	file := strings.Replace(hosttest.Read(t, r.Path("node.yaml")), r.AdminAddress(), "0.0.0.0:8053", 1)
	hosttest.Write(t, r.Dir, "open.yaml", file)
	for _, args := range [][]string{{"meridian", "check", r.Path("open.yaml")}, {"meridian", "serve", "-c", r.Path("open.yaml")}} {
		out, err := hosttest.Attempt(t, args...)
		var exit *exec.ExitError
		if !errors.As(err, &exit) || exit.ExitCode() != 1 || !strings.Contains(out, `"0.0.0.0:8053" is not a loopback address`) {
			t.Errorf("%v: got %v and %q, want exit code 1 and a refusal", args, err, out)
		}
	}
	if err := os.Remove(r.Path("open.yaml")); err != nil {
		t.Error(err)
	}
}
