//go:build linux

package e2e

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestInit follows the next steps that `meridian init` prints for a DNS-only setup,
// with a network namespace for each machine.
func TestInit(t *testing.T) {
	t.Parallel()
	needRoot(t)
	need(t, "ip", "dig", "mount")
	net := newInternet(t)
	machines := map[string]*process{}
	for _, number := range []int{1, 2} {
		net.attach(t, number)
	}
	for _, number := range []int{targetHost, backendHost} {
		ns, address := net.attach(t, number)
		start(t, []string{backendEnv + "=" + address.String() + ":80"}, ns.Command(os.Args[0])...)
	}
	dir := folder(t)
	said := run(t, "meridian", "init", dir+"/conf", "--zone", "gtm.test",
		"--node", "West US 2="+host(1).String(), "--target", "West US 2="+host(targetHost).String(),
		"--node", "West Europe="+host(2).String(), "--target", "West Europe="+host(backendHost).String())
	copyFiles(t, dir, said)
	for _, number := range []int{1, 2} {
		machines[host(number).String()] = machineOf(t, net.hosts[number], filepath.Join(dir, host(number).String()))
	}
	for at, m := range machines {
		server := adminSocket(m)
		eventually(t, converge, "a node at "+at, func() (bool, string) {
			out, err := attempt(t, "meridian", "--server", server, "status", "--ready")
			return err == nil, out
		})
		for _, c := range []struct{ subnet, want string }{
			{"8.8.8.0/24", host(targetHost).String()},
			{"193.99.144.0/24", host(backendHost).String()},
		} {
			answersAt(t, net.hosts[1], at, c.subnet, c.want)
		}
	}
	one, two := adminSocket(machines[host(1).String()]), adminSocket(machines[host(2).String()])
	if got := run(t, "meridian", "--server", one, "zone", "delegation"); !strings.Contains(strings.Join(strings.Fields(said), " "), strings.Join(strings.Fields(got), " ")) {
		t.Errorf("init said\n%s\nand the node's records for the parent zone are\n%s", said, got)
	}
	run(t, "meridian", "--server", two, "location", "disable", "westus2", "--reason", "test")
	answersAt(t, net.hosts[2], host(1).String(), "8.8.8.0/24", host(backendHost).String())
}

// TestInitGateways follows the next steps for gateways on separate machines.
func TestInitGateways(t *testing.T) {
	t.Parallel()
	needRoot(t)
	need(t, "ip", "dig", "curl", "mount")
	net := newInternet(t)
	for _, number := range []int{1, 2} {
		net.attach(t, number)
	}
	ns, address := net.attach(t, backendHost)
	start(t, []string{backendEnv + "=" + address.String() + ":80"}, ns.Command(os.Args[0])...)
	dir, us, eu := folder(t), host(1).String(), host(2).String()
	copyFiles(t, dir, run(t, "meridian", "init", dir+"/conf", "--zone", "gtm.test", "--tls", "private-ca", "--dashboard", "https",
		"--node", "us-east-1="+us, "--node", "eu-west-1="+eu, "--backend", "us-east-1="+address.String()))
	server := adminSocket(machineOf(t, net.hosts[1], filepath.Join(dir, us)))
	machineOf(t, net.hosts[2], filepath.Join(dir, eu))
	answersAt(t, net.hosts[1], us, "193.99.144.0/24", eu)
	curl := func(want string, args ...string) {
		t.Helper()
		eventually(t, converge, "a response with "+want, func() (bool, string) {
			out, err := attempt(t, ns.Command(append([]string{"curl", "-sSf", "--noproxy", "*", "--cacert", dir + "/conf/ca.crt"}, args...)...)...)
			return err == nil && strings.Contains(out, want), out
		})
	}
	curl("ok\nhttps://www.gtm.test/a?b=c", "-L", "-w", "%{url_effective}", "--connect-to", "::"+eu+":", "http://www.gtm.test/a?b=c")
	if out, _ := attempt(t, "meridian", "--server", server, "request", "http://www.gtm.test/"); !strings.Contains(out, "redirected to HTTPS") {
		t.Errorf("the trace of a plain HTTP request does not show the redirect:\n%s", out)
	}
	token := regexp.MustCompile(`mrd_\w+`).FindString(run(t, "meridian", "--server", server, "token", "create", "dashboard", "--role", "admin"))
	curl("token:dashboard", "-L", "-b", "", "-d", "token="+token, "https://"+eu+":8053/login")
}

// machineOf starts a node with private /var/lib and /run directories.
func machineOf(t *testing.T, ns namespace, dir string) *process {
	t.Helper()
	script := "mount -t tmpfs tmpfs /var/lib && mount -t tmpfs tmpfs /run && mkdir /run/meridian && exec meridian serve -c " + dir + "/node.yaml"
	return start(t, nil, ns.Command("sh", "-ec", script)...)
}

// adminSocket returns the socket of a node that machineOf started.
func adminSocket(p *process) string {
	return fmt.Sprintf("unix:///proc/%d/root/run/meridian/admin.sock", p.Cmd.Process.Pid)
}

// answersAt waits until a name server returns an address to the clients of a subnet.
func answersAt(t *testing.T, from namespace, server, subnet, want string) {
	t.Helper()
	if _, err := netip.ParseAddr(want); err != nil {
		t.Fatal(err)
	}
	eventually(t, converge, fmt.Sprintf("the answer %s for %s at %s", want, subnet, server), func() (bool, string) {
		out, err := attempt(t, from.Command("dig", "+short", "+tries=1", "+time=1", "@"+server, "www.gtm.test", "+subnet="+subnet)...)
		return err == nil && strings.TrimSpace(out) == want, out
	})
}
