package hosttest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// Machine is the host of a node. It has its own /run, /var/lib and /etc/resolv.conf, so the node
// runs the files of `meridian init` unchanged.
type Machine struct {
	Namespace  Namespace
	Dir        string // contains node.yaml, and keeps the node's data between starts
	Resolver   string // IP address for /etc/resolv.conf
	TrustStore string // PEM file with the system's root certificates
}

// bootScript runs in the mount namespace that `ip netns exec` creates. /etc/resolv.conf
// may be a link to a file under /run.
const bootScript = `
mkdir -p lib
mount --bind lib /var/lib
mount -t tmpfs tmpfs /run
mkdir /run/meridian
resolv=$(readlink -m /etc/resolv.conf)
case $resolv in /run/*) install -D /dev/null "$resolv"; esac
mount --bind resolv.conf "$resolv"
exec meridian serve -c node.yaml`

// StartNode starts the machine's node. The test fails if the node logs a panic.
func (m Machine) StartNode(t *testing.T) *Process {
	t.Helper()
	Write(t, m.Dir, "resolv.conf", "nameserver "+m.Resolver+"\n", "boot", bootScript)
	args := m.Namespace.Command("sh", "-e", m.Dir+"/boot")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = m.Dir, []string{"PATH=" + os.Getenv("PATH"), "SSL_CERT_FILE=" + m.TrustStore}
	p := StartCommand(t, cmd)
	t.Cleanup(func() {
		if line := regexp.MustCompile(`.*panic.*`).FindString(p.Log.String()); line != "" {
			t.Errorf("the node in %s panicked: %s", m.Dir, line)
		}
	})
	// Until the script has mounted /run, the path of the socket leads to the host's.
	Eventually(t, CommandTime, "starting the node in "+m.Dir, func() (bool, string) {
		program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", cmd.Process.Pid))
		return filepath.Base(program) == "meridian", p.Log.String()
	})
	return p
}

// AdminSocket returns the URL of the admin socket of a node that StartNode started.
func AdminSocket(node *Process) string {
	return fmt.Sprintf("unix:///proc/%d/root/run/meridian/admin.sock", node.Cmd.Process.Pid)
}
