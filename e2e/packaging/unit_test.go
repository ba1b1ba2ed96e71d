package packaging

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const (
	unit    = root + "/packaging/meridian.service"
	bgpUnit = root + "/packaging/meridian-bgp.service"
)

// TestUnitIsHardened checks systemd's exposure score for the unit, which ranges from 0 (best) to
// 10.
func TestUnitIsHardened(t *testing.T) {
	need(t, "systemd-analyze")
	run(t, "systemd-analyze", "security", "--offline=true", "--threshold=20", unit, bgpUnit)
}

func TestUnitIsValid(t *testing.T) {
	need(t, "systemd-analyze")
	verifyUnit(t, unit)
	verifyUnit(t, bgpUnit)
}

func verifyUnit(t *testing.T, path string) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(folder(t), filepath.Base(path))
	changed := strings.ReplaceAll(string(text), "ExecStart=/usr/bin/meridian ", "ExecStart="+build(t)+" ")
	if changed == string(text) {
		t.Fatal("the unit does not start /usr/bin/meridian")
	}
	if err := os.WriteFile(copied, []byte(changed), 0o644); err != nil {
		t.Fatal(err)
	}
	if out := run(t, "systemd-analyze", "verify", copied); out != "" {
		t.Errorf("systemd-analyze verify: got %q, want nothing", out)
	}
}

// TestUnitPrivilegesSuffice runs the binary as the unit does, as a non-root user with only
// CAP_NET_BIND_SERVICE and with NOTIFY_SOCKET. It follows both of the manual's ways to permit ICMP checks.
func TestUnitPrivilegesSuffice(t *testing.T) {
	manual, err := os.ReadFile(root + "/docs/dns/health.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(manual), "[Service]")
	if !found {
		t.Fatal("the manual has no drop-in for ICMP checks")
	}
	dropIn, _, _ := strings.Cut(rest, "```")
	t.Run("sysctl", func(t *testing.T) { runAsUnit(t, "") })
	t.Run("drop-in", func(t *testing.T) { runAsUnit(t, dropIn) })
}

func runAsUnit(t *testing.T, dropIn string) {
	need(t, "setpriv", "ip", "dig")
	inside := namespace(t)
	dir := folder(t)
	bin := filepath.Join(dir, "meridian")
	run(t, "cp", build(t), bin)
	const service = `name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [172.30.0.11]}, {name: ns2.gtm.test, addresses: [172.30.0.12]}]
locations: [{name: West US 2, primary: true, gateways: [{name: gw, addresses: [172.30.0.21], port: 8080}]}]
profiles:
  - name: ping
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: ICMP}
    endpoints: [{name: a, target: 172.30.0.31}]
`
	if err := os.WriteFile(dir+"/service.yaml", []byte(service), 0o644); err != nil {
		t.Fatal(err)
	}
	node := fmt.Sprintf("node: {name: westus2-1, location: West US 2, roles: [dns, probe, admin], dataDir: %[1]s/state}\n"+
		"dns: {listen: [\"127.0.0.1:53\"]}\nadmin: {socket: %[1]s/state/admin.sock}\nservice: service.yaml\n", dir)
	if err := os.WriteFile(dir+"/node.yaml", []byte(node), 0o644); err != nil {
		t.Fatal(err)
	}
	run(t, "install", "-d", "-m", "0700", "-o", fmt.Sprint(user), "-g", fmt.Sprint(user), dir+"/state")
	run(t, inside[0], slices.Concat(inside[1:], []string{"ip", "addr", "add", "172.30.0.31/32", "dev", "lo"})...)
	heard := listen(t, dir+"/notify")

	serve := slices.Concat(inside, privileges(t, dropIn), []string{bin, "serve", "-c", dir + "/node.yaml"})
	p := start(t, []string{"NOTIFY_SOCKET=" + dir + "/notify"}, serve...)
	expect(t, heard, "READY=1")
	ping := []string{"sh", "-c", bin + " --server unix://" + dir + "/state/admin.sock health probe ping/a || true"}
	if dropIn == "" {
		eventually(t, func(out string) bool { return strings.Contains(out, "ICMP is not permitted") }, ping...)
		allow := fmt.Sprintf("echo %d %[1]d >/proc/sys/net/ipv4/ping_group_range", user)
		run(t, inside[0], slices.Concat(inside[1:], []string{"sh", "-c", allow})...)
	}
	eventually(t, func(out string) bool { return strings.Contains(out, "echo reply") }, ping...)
	dig := append(slices.Clone(inside), "dig", "+short", "+tries=1", "+time=1", "@127.0.0.1", "contoso.gtm.test")
	answered := func(out string) bool { return strings.HasPrefix(out, "172.30.0.2") }
	eventually(t, answered, dig...)
	if err := p.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	eventually(t, answered, dig...)
	go func() { _ = p.Process.Signal(syscall.SIGTERM) }()
	expect(t, heard, "STOPPING=1")
	if err := <-p.done; err != nil {
		t.Errorf("ending the node: %v", err)
	}
}

// privileges returns the arguments that give a command the privileges of the
// unit, extended by any drop-ins, and the user of these tests.
func privileges(t *testing.T, dropIns ...string) []string {
	t.Helper()
	text, err := os.ReadFile(unit)
	if err != nil {
		t.Fatal(err)
	}
	set := func(key, prefix string) string {
		assignments := strings.Split(string(text)+strings.Join(dropIns, "\n"), "\n"+key+"=")[1:]
		if len(assignments) == 0 {
			t.Fatalf("the unit does not set %s", key)
		}
		list := ""
		for _, rest := range assignments { // systemd merges them
			line, _, _ := strings.Cut(rest, "\n")
			for word := range strings.FieldsSeq(line) {
				list += ",+" + strings.ReplaceAll(strings.TrimPrefix(strings.ToLower(word), prefix), "-", "_")
			}
		}
		return list
	}
	ambient := "-all" + set("AmbientCapabilities", "cap_")
	return []string{
		"setpriv", fmt.Sprintf("--reuid=%d", user), fmt.Sprintf("--regid=%d", user), "--clear-groups", "--no-new-privs",
		"--inh-caps=" + ambient, "--ambient-caps=" + ambient, "--bounding-set=-all" + set("CapabilityBoundingSet", "cap_"),
		"--securebits=" + strings.TrimPrefix(set("SecureBits", ""), ","),
	}
}

// listen returns what is sent to the datagram socket at path, line by line.
func listen(t *testing.T, path string) <-chan string {
	t.Helper()
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := os.Chmod(path, 0o666); err != nil {
		t.Fatal(err)
	}
	lines := make(chan string, 64)
	go func() {
		defer close(lines)
		buf := make([]byte, 4096)
		for {
			n, err := conn.Read(buf)
			if err != nil {
				return
			}
			for line := range strings.Lines(string(buf[:n])) {
				lines <- strings.TrimSpace(line)
			}
		}
	}()
	return lines
}

// expect reads lines until want, for a minute at most.
func expect(t *testing.T, lines <-chan string, want string) {
	t.Helper()
	deadline := time.After(patience)
	for {
		select {
		case got, ok := <-lines:
			if !ok {
				t.Fatalf("the notification socket closed before %s", want)
			}
			if got == want {
				return
			}
		case <-deadline:
			t.Fatalf("no %s within %v", want, patience)
		}
	}
}
