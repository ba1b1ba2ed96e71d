//go:build linux

package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// pages returns the Markdown files in the module's root and at any depth under
// docs. They are sorted by file name, so moving a page does not reorder its commands.
func pages(t *testing.T) []string {
	t.Helper()
	module := os.DirFS(harness.Root)
	out, err := fs.Glob(module, "*.md")
	if err != nil {
		t.Fatal(err)
	}
	err = fs.WalkDir(module, "docs", func(name string, _ fs.DirEntry, err error) error {
		if filepath.Ext(name) == ".md" {
			out = append(out, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.SortStableFunc(out, func(a, b string) int { return strings.Compare(filepath.Base(a), filepath.Base(b)) })
	return out
}

// marked returns the blocks with an info string, and fails the test on a misspelled one.
func marked(t *testing.T, info string) []harness.Block {
	t.Helper()
	var out []harness.Block
	for _, page := range pages(t) {
		for _, b := range harness.Blocks(page, hosttest.Read(t, filepath.Join(harness.Root, page))) {
			switch b.Info {
			case info:
				out = append(out, b)
			case "sh", "sh test", "sh demo", "sh cluster":
			default:
				t.Errorf("%s:%d: block %q: want sh (not run), sh test, sh demo or sh cluster", b.Page, b.Line, b.Info)
			}
		}
	}
	return out
}

// checkout copies what commands in the pages may use to a folder, with the
// binary at bin/meridian.
func checkout(t *testing.T) string {
	t.Helper()
	dir := hosttest.Folder(t)
	for _, name := range []string{"README.md", "configs", "docs", "packaging"} {
		hosttest.Run(t, "cp", "-r", filepath.Join(harness.Root, name), dir)
	}
	bin := strings.TrimSpace(hosttest.Run(t, "sh", "-c", "command -v meridian"))
	if err := os.Mkdir(dir+"/bin", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(bin, dir+"/bin/meridian"); err != nil {
		t.Fatal(err)
	}
	return dir
}

// shell runs a block as a user would, in a folder.
func shell(t *testing.T, ns hosttest.Namespace, dir string, b harness.Block) {
	t.Helper()
	command := ns.Command("bash", "-eu", "-o", "pipefail", "-c", "cd '"+dir+"'\n"+b.Text)
	out, err := hosttest.Attempt(t, command...)
	if err != nil {
		t.Fatalf("%s:%d: %v\n--- commands\n%s--- output\n%s", b.Page, b.Line, err, b.Text, out)
	}
	asked := len(regexp.MustCompile(`(?m)^\s*dig .*\+short`).FindAllString(b.Text, -1))
	answers := len(regexp.MustCompile(`(?m)^[0-9a-f.:]+$`).FindAllString(out, -1))
	if answers < asked {
		t.Errorf("%s:%d: %d questions, %d answers\n--- commands\n%s--- output\n%s", b.Page, b.Line, asked, answers, b.Text, out)
	}
}

// TestDocumentedCommands runs every block marked "sh test".
func TestDocumentedCommands(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "bash")
	found := marked(t, "sh test")
	if len(found) == 0 {
		t.Fatal("no page has a block marked \"sh test\"")
	}
	dir := checkout(t)
	for _, b := range found {
		t.Run(fmt.Sprintf("%s:%d", b.Page, b.Line), func(t *testing.T) { shell(t, "", dir, b) })
	}
}

// TestDocumentedPlaybook checks the example of docs/operate/playbooks.md, with the services that it names.
func TestDocumentedPlaybook(t *testing.T) {
	harness.Parallel(t)
	_, rest, _ := strings.Cut(hosttest.Read(t, filepath.Join(harness.Root, "docs/operate/playbooks.md")), "```yaml\n")
	example, _, _ := strings.Cut(rest, "```")
	const endpoints = "endpoints: [{name: us, location: us-east-1}, {name: eu, location: eu-west-1}]"
	dir := hosttest.Folder(t)
	hosttest.Write(t, dir, "service.yaml", example+fmt.Sprintf(`
name: search
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}, {name: ns2.gtm.test, addresses: [198.51.100.1]}]
locations: [{name: us-east-1}, {name: eu-west-1}]
profiles:
  - {name: images, trafficRoutingMethod: Weighted, %[1]s}
  - {name: orders, trafficRoutingMethod: Priority, singleActive: true, %[1]s}
`, endpoints))
	out, errs, code := checkIn(t, dir, "service.yaml")
	known := strings.Count(errs, "secrets can only be looked up on a running node")
	if code != 0 || strings.Count(errs, ": warning: playbooks") != known {
		t.Errorf("exit %d\n%s%s\nwant exit 0, and no other warning about the playbook", code, out, errs)
	}
}

// TestDocumentedTour runs every block marked "sh demo" while a demo is up, in a
// namespace, where its usual ports are free.
func TestDocumentedTour(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "bash", "dig", "curl", "ip")
	found := marked(t, "sh demo")
	if len(found) == 0 {
		t.Fatal("no page has a block marked \"sh demo\"")
	}
	dir := checkout(t)
	ns := hosttest.NewNamespace(t)
	runtime := "XDG_RUNTIME_DIR=" + hosttest.Folder(t)
	demo := hosttest.Start(t, []string{runtime}, ns.Command("meridian", "demo")...)
	demo.Says(t, harness.StartTime, "ready after")
	for _, b := range found {
		b.Text = "export " + runtime + "\n" + b.Text
		t.Run(fmt.Sprintf("%s:%d", b.Page, b.Line), func(t *testing.T) {
			hosttest.Eventually(t, harness.StartTime, "a demo at rest", func() (bool, string) { // a reader takes longer than probes
				out, err := hosttest.Attempt(t, ns.Command("meridian", "status")...)
				return err == nil, out
			})
			shell(t, ns, dir, b)
		})
	}
	if !demo.Alive() {
		t.Errorf("the demo ended: %v", demo.Err)
	}
	t.Run("what it says to try", func(t *testing.T) { tryAll(t, ns, dir, runtime, demo.Log.String()) })
}

// tryAll runs the commands that the demo itself proposes.
func tryAll(t *testing.T, ns hosttest.Namespace, dir, runtime, said string) {
	_, list, ok := strings.Cut(said, "Try these commands in another terminal:\n")
	if !ok {
		t.Fatalf("the demo proposes nothing:\n%s", said)
	}
	list, _, _ = strings.Cut(list, "\n\n")
	commands := strings.Split(strings.TrimSpace(list), "\n")
	if len(commands) < 5 {
		t.Errorf("the demo proposes %q, want more", commands)
	}
	for _, c := range commands {
		shell(t, ns, dir, harness.Block{
			Page: "meridian demo", Info: "sh demo", Text: "export " + runtime + "\n" + strings.TrimSpace(c) + "\n",
		})
	}
}
