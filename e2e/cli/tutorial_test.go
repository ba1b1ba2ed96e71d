//go:build linux

package cli

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/panictest"
)

// TestTutorial types the "bash tutorial" blocks of docs/start/tutorial.md into one shell,
// as an unprivileged user, and compares their output with the text blocks that follow
// them.
func TestTutorial(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "bash", "dig", "curl", "python3", "unshare", "setpriv")
	page := hosttest.Read(t, filepath.Join(harness.Root, "docs/start/tutorial.md"))
	setup, _, found := strings.Cut(page, "The setup is now complete.")
	if n := countCommands(setup); !found || n > 10 {
		t.Errorf("the setup takes %d commands, want at most 10", n)
	}
	term := newTerminal(t)
	repeatable := regexp.MustCompile(`(?m)^(dig|curl|meridian status|meridian drill report)\b`)
	var token string
	for _, step := range regexp.MustCompile("(?s)```bash tutorial\n(.*?)```\n(?:\n```text\n(.*?)```)?").FindAllStringSubmatch(page, -1) {
		commands, want := step[1], samplePattern(step[2])
		hosttest.Eventually(t, harness.StartTime, commands, func() (bool, string) {
			out, ok := term.run(t, commands)
			ok = ok && want.MatchString(squeezeSpaces(out))
			if !ok && !repeatable.MatchString(commands) {
				t.Fatalf("%s--- got\n%s--- want\n%s", commands, out, step[2])
			}
			if token == "" {
				if token = regexp.MustCompile(`mrd_\w+`).FindString(out); token != "" {
					checkSignIn(t, term, regexp.MustCompile(`Open <(\S+)>`).FindStringSubmatch(page)[1], token)
				}
			}
			return ok, fmt.Sprintf("\n%s--- want\n%s", out, step[2])
		})
	}
	if token == "" {
		t.Error("the tutorial created no token")
	}
}

// checkSignIn signs in to the dashboard as a browser does, with a form and a cookie.
func checkSignIn(t *testing.T, term *terminal, url, token string) {
	t.Helper()
	for _, c := range []struct {
		args     string
		signedIn bool
	}{{url, false}, {"-L -b '' -d token=" + token + " " + url + "/login", true}} {
		out, ok := term.run(t, "curl -sSf "+c.args+"\n")
		if !ok || strings.Contains(out, "token:dashboard") != c.signedIn || strings.Contains(out, `action="/login"`) == c.signedIn {
			t.Fatalf("curl %s: want signed in to be %t, got:\n%s", c.args, c.signedIn, out)
		}
	}
}

// countCommands counts the commands in the shell blocks of a text. A loop is one command.
func countCommands(text string) (n int) {
	for _, b := range regexp.MustCompile("(?s)```(?:sh|bash)[ a-z]*\n(.*?)```").FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(b[1]) {
			if line[0] != ' ' && line != "done\n" {
				n++
			}
		}
	}
	return n
}

// samplePattern matches output that contains the lines of a sample. A line of three
// dots stands for any lines, and three dots within a line stand for any text.
func samplePattern(sample string) *regexp.Regexp {
	pattern := "(?m)"
	for line := range strings.Lines(squeezeSpaces(sample)) {
		if line == "...\n" {
			pattern += `(?:.*\n)*`
		} else {
			pattern += "^" + strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		}
	}
	return regexp.MustCompile(pattern)
}

func squeezeSpaces(text string) (out string) {
	for line := range strings.Lines(text) {
		out += strings.Join(strings.Fields(line), " ") + "\n"
	}
	return out
}

// terminal is a shell that keeps its variables and background jobs between commands.
type terminal struct {
	shell *hosttest.Process
	input io.Writer
	count int
}

// newTerminal starts a shell as the user nobody, in new network and PID namespaces, so
// that the tutorial's ports are free and its background jobs end with the test.
func newTerminal(t *testing.T) *terminal {
	t.Helper()
	const nobody = 65534
	ns, dir := hosttest.NewNamespace(t), hosttest.Folder(t)
	hosttest.Run(t, "cp", strings.TrimSpace(hosttest.Run(t, "sh", "-c", "command -v meridian")), dir)
	if err := os.Chown(dir, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	args := ns.Command("unshare", "--pid", "--fork", "--kill-child",
		"setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", nobody), "--clear-groups", "--pdeathsig=KILL", "bash")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, panictest.Env()}
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	return &terminal{shell: hosttest.StartCommand(t, cmd), input: input}
}

// run types commands, and returns their output and whether the last one succeeded.
func (term *terminal) run(t *testing.T, commands string) (out string, ok bool) {
	t.Helper()
	term.count++
	before, marker := len(term.shell.Log.String()), fmt.Sprintf(" is the status of step %d\n", term.count)
	if _, err := fmt.Fprintf(term.input, "%sprintf '\\n%%d%s' $?\n", commands, marker); err != nil {
		t.Fatal(err)
	}
	term.shell.Says(t, harness.StartTime, marker)
	out, _, _ = strings.Cut(term.shell.Log.String()[before:], marker)
	return strings.CutSuffix(out, "\n0")
}
