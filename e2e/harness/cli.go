//go:build linux

package harness

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
)

// MachineOf starts a node with private /var/lib and /run directories.
func MachineOf(t *testing.T, ns hosttest.Namespace, dir string) *hosttest.Process {
	t.Helper()
	script := "mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /run && mkdir /run/meridian && exec meridian serve -c " + dir + "/node.yaml"
	return hosttest.Start(t, nil, ns.Command("sh", "-ec", script)...)
}

// AdminSocket returns the socket of a node that MachineOf started.
func AdminSocket(p *hosttest.Process) string {
	return fmt.Sprintf("unix:///proc/%d/root/run/meridian/admin.sock", p.Cmd.Process.Pid)
}

// CLI runs a command line against servers and returns what it printed and its
// exit code.
func CLI(t *testing.T, servers string, args ...string) (string, int) {
	t.Helper()
	out, err := hosttest.Attempt(t, append([]string{"meridian", "--server", servers}, args...)...)
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		return out, exit.ExitCode()
	case err != nil:
		t.Fatalf("%v: %v", args, err)
	}
	return out, 0
}

// ExitsWith runs cli and checks its exit code and output.
func ExitsWith(t *testing.T, code int, text, servers string, args ...string) string {
	t.Helper()
	out, got := CLI(t, servers, args...)
	if got != code || !strings.Contains(out, text) {
		t.Errorf("meridian %s: got exit code %d and %q, want %d and %q", strings.Join(args, " "), got, out, code, text)
	}
	return out
}

// Command runs the CLI against the node, and expects it to succeed.
func (n *Node) Command(t *testing.T, args ...string) string {
	t.Helper()
	return hosttest.Run(t, append([]string{"meridian", "--server", n.Server()}, args...)...)
}

// TeamCLI runs commands at a node with a token. "@" in a command stands for the node's directory.
type TeamCLI struct {
	T     *testing.T
	At    *Region
	Token string
}

func (c TeamCLI) expect(succeeds bool, command, want string) {
	c.T.Helper()
	WritePrivate(c.T, c.At.Path("token"), c.Token)
	line := "meridian --server http://" + c.At.AdminAddress() + " --token-file @token " + command
	out, err := hosttest.Attempt(c.T, strings.Fields(strings.ReplaceAll(line, "@", c.At.Dir+"/"))...)
	if (err == nil) != succeeds || !strings.Contains(out, want) || strings.Contains(out, "shop") && !strings.Contains(want, "shop") {
		c.T.Errorf("%s: got error %v and\n%s\nwant success = %v, %q, and nothing else about shop", command, err, out, succeeds, want)
	}
}

func (c TeamCLI) Can(command, want string)    { c.T.Helper(); c.expect(true, command, want) }
func (c TeamCLI) Cannot(command, want string) { c.T.Helper(); c.expect(false, command, want) }
