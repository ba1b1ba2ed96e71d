//go:build linux

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestDocumentedOperations runs every block marked "sh cluster" against a real
// cluster in a network namespace. testdata/runbooks.sh sets the order, starts and
// stops the nodes, and checks the effect of each block.
func TestDocumentedOperations(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "bash", "dig", "curl", "ip", "base64")
	steps := runbookSteps(t)
	dir, ns := hosttest.Folder(t), hosttest.NewNamespace(t)
	hosttest.Start(t, []string{harness.BackendEnv + "=127.0.0.9:9000"}, ns.Command(os.Args[0])...)
	t.Cleanup(func() { endServers(t, dir) })
	for _, b := range steps {
		if !t.Run(fmt.Sprintf("%s:%d", b.Page, b.Line), func(t *testing.T) { shell(t, ns, dir, b) }) {
			showLogs(t, dir)
			return // each step builds on those before it
		}
	}
}

// runbookSteps returns the blocks marked "sh cluster" in the order of the scenario,
// each with its part of the scenario in front. It fails if a block is never run.
func runbookSteps(t *testing.T) []harness.Block {
	t.Helper()
	pending := map[string][]harness.Block{}
	for _, b := range marked(t, "sh cluster") {
		section := filepath.Base(b.Page) + "#" + b.Section
		pending[section] = append(pending[section], b)
	}
	functions, scenario, _ := strings.Cut(hosttest.Read(t, "testdata/runbooks.sh"), "\n#begin\n")
	var steps []harness.Block
	setup := ""
	for line := range strings.Lines(scenario) {
		section, isBlock := strings.CutPrefix(strings.TrimSpace(line), "#run ")
		if !isBlock {
			setup += line
			continue
		}
		if len(pending[section]) == 0 {
			t.Fatalf("the scenario runs a block of %s, but none is left", section)
		}
		b := pending[section][0]
		b.Text = functions + "\n" + setup + b.Text
		steps, pending[section], setup = append(steps, b), pending[section][1:], ""
	}
	if setup != "" {
		t.Fatalf("the scenario must end with a #run line, but ends with:\n%s", setup)
	}
	for _, blocks := range pending {
		for _, b := range blocks {
			t.Errorf("%s:%d: testdata/runbooks.sh does not run this block", b.Page, b.Line)
		}
	}
	return steps
}

// showLogs prints the logs of the nodes that the manual's code blocks started.
func showLogs(t *testing.T, dir string) {
	t.Helper()
	logs, err := filepath.Glob(dir + "/*.log")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range logs {
		t.Logf("%s:\n%s", filepath.Base(f), hosttest.Tail(hosttest.Read(t, f)))
	}
}

// endServers kills the processes whose PIDs the code blocks recorded, unless a PID has been reused.
func endServers(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(dir + "/*.pid")
	if err != nil {
		t.Error(err)
	}
	for _, f := range files {
		pid, err := strconv.Atoi(strings.TrimSpace(hosttest.Read(t, f)))
		if err != nil {
			t.Error(err)
			continue
		}
		ours := func() bool {
			home, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
			return err == nil && home == dir
		}
		if ours() {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
		hosttest.Eventually(t, 5*time.Second, "ending the process of "+f, func() (bool, string) { return !ours(), "" })
	}
}
