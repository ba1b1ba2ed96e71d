//go:build linux

package dns

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
)

// connectionSet is many TCP connections to one server.
type connectionSet struct{ conns []net.Conn }

// openConnections connects from many networks and sends the given bytes on each connection.
func openConnections(t *testing.T, to netip.AddrPort, number int, octets string) *connectionSet {
	t.Helper()
	c := &connectionSet{}
	t.Cleanup(c.leave)
	for i := range number {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(i/8), 1)}, Timeout: 2 * time.Second}
		conn, err := d.DialContext(t.Context(), "tcp", to.String())
		if err != nil {
			continue // the server may refuse connections
		}
		c.conns = append(c.conns, conn)
		_, _ = conn.Write([]byte(octets)) // it may have been closed already
	}
	return c
}

func (c *connectionSet) leave() {
	for _, conn := range c.conns {
		_ = conn.Close()
	}
	c.conns = nil
}

// overTCP asks over a connection of its own.
func overTCP(t *testing.T, at netip.AddrPort) error {
	t.Helper()
	query, err := dnstest.Query("A web.gtm.test")
	if err != nil {
		t.Fatal(err)
	}
	_, err = dnstest.TCP(at, query, 5*time.Second)
	return err
}

// TestSlowloris checks that normal clients are served while hundreds of connections never finish a
// query.
func TestSlowloris(t *testing.T) {
	file := strings.Replace(harness.LoneNode("127.0.0.1:0"), "]}\nprobe", "], tcp: {maxConnections: 200}}\nprobe", 1)
	n := harness.Serve(t, "", file, harness.LoneService("192.0.2.81"))
	at := n.DNS(t)
	for _, octets := range []string{"\x00", "\xff\xff", "\xff\xff\x12\x34\x01", "\x00\x40\x12\x34\x01\x00"} {
		openConnections(t, at, 300, octets)
		failed := 0
		for range 100 {
			if err := overTCP(t, at); err != nil {
				failed++
				t.Logf("after %x: %v", octets, err)
			}
		}
		if failed > 1 {
			t.Errorf("beside 300 connections that sent %x: %d of 100 honest queries over TCP failed, want at most 1", octets, failed)
		}
	}
	if held := descriptors(t, n); held > 200+100 {
		t.Errorf("the node holds %d descriptors beside 200 connections, want at most 100", held-200)
	}
}

// descriptors counts the node's open file descriptors.
func descriptors(t *testing.T, n *harness.Node) int {
	t.Helper()
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.Cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	return len(open)
}

// TestDescriptorsRunOut floods a node that has a low file descriptor limit. It must keep serving
// UDP and normal TCP clients, and its accept loop must not spin.
func TestDescriptorsRunOut(t *testing.T) {
	hosttest.Need(t, "prlimit")
	for _, limit := range []string{"64:64", "32:32"} {
		t.Run(limit, func(t *testing.T) {
			n := harness.NewNode(t, "", harness.LoneNode("127.0.0.1:0"), harness.LoneService("192.0.2.81"))
			n.Start(t, "prlimit", "--nofile="+limit)
			n.Ready(t)
			n.Says(t, harness.StartTime, "file descriptors scarce")
			at := n.DNS(t)
			c := openConnections(t, at, 500, "\x00")
			begin, used := time.Now(), harness.CPUTime(t, n.Cmd.Process.Pid)
			harness.Always(t, 2*time.Second, "answers over UDP without descriptors", func() (bool, string) {
				return harness.HasAnswer(at, "A web.gtm.test")
			})
			if share := float64(harness.CPUTime(t, n.Cmd.Process.Pid)-used) / float64(time.Since(begin)); share > 0.5 {
				t.Errorf("the node uses %.2f of a core while it has no descriptors, want at most 0.5", share)
			}
			answers := func() (bool, string) {
				err := overTCP(t, at)
				return err == nil, fmt.Sprint(err)
			}
			hosttest.Eventually(t, harness.StartTime, "TCP beside 500 connections", answers)
			c.leave()
			hosttest.Eventually(t, harness.StartTime, "TCP after descriptors are free", answers)
		})
	}
}

// TestSmallPackets checks that large answers arrive, if necessary over TCP, when the MTU is 600
// bytes.
func TestSmallPackets(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "ip", "dig")
	ns := hosttest.NewNamespace(t)
	hosttest.Run(t, "ip", "-n", string(ns), "link", "set", "lo", "mtu", "600")
	record := func(name string, strings100 int) string {
		return "  " + name + " TXT" + strings.Repeat(` "`+strings.Repeat("0123456789", 10)+`"`, strings100) + "\n"
	}
	harness.Serve(t, ns, strings.Replace(harness.PlainNode, "127.0.0.1:0", "127.0.0.1:53", 1),
		head+"records: |\n"+record("small", 1)+record("middle", 10)+record("large", 30)+
			"profiles:\n  - {name: x, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.9, alwaysServe: Enabled}]}\n")
	for name, want := range map[string]int{"small": 1, "middle": 10, "large": 30} {
		for _, words := range [][]string{{"+bufsize=4096"}, {"+bufsize=1232"}, {"+noedns"}, {"+tcp"}} {
			args := append([]string{"dig", "+short", "+time=10", "+tries=1", "@127.0.0.1", "txt", name + ".gtm.test"}, words...)
			out := hosttest.Run(t, ns.Command(args...)...)
			if got := strings.Count(out, "0123456789") / 10; got != want {
				t.Errorf("%s: got %d strings, want %d\n%s", strings.Join(args, " "), got, want, out)
			}
		}
	}
}

// TestSecondProcess starts a second node with the same data directory and addresses. It must exit
// with an explanation and leave the first one running.
func TestSecondProcess(t *testing.T) {
	harness.Parallel(t)
	n, at := harness.StartStandalone(t, "192.0.2.81")
	second := hosttest.Start(t, nil, "meridian", "serve", "-c", n.Path("node.yaml"))
	select {
	case <-second.Ended:
	case <-time.After(harness.StartTime):
		t.Fatal("a second node runs in the same data directory")
	}
	if code := second.Cmd.ProcessState.ExitCode(); code != 1 || !strings.Contains(second.Log.String(), "in use") {
		t.Errorf("exit code %d\n%swant 1, and that the directory is in use", code, second.Log.String())
	}
	if ok, seen := harness.HasAnswer(at, "A web.gtm.test"); !ok {
		t.Errorf("the first node: %s", seen)
	}
}
