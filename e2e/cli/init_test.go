//go:build linux

package cli

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestInit follows the next steps that `meridian init` prints for a DNS-only setup,
// with a network namespace for each machine.
func TestInit(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "ip", "dig", "mount")
	net := harness.NewInternet(t)
	machines := map[string]*hosttest.Process{}
	for _, number := range []int{1, 2} {
		net.Attach(t, number)
	}
	for _, number := range []int{harness.TargetHost, harness.BackendHost} {
		ns, address := net.Attach(t, number)
		hosttest.Start(t, []string{harness.BackendEnv + "=" + address.String() + ":80"}, ns.Command(os.Args[0])...)
	}
	dir := hosttest.Folder(t)
	said := hosttest.Run(t, "meridian", "init", dir+"/conf", "--zone", "gtm.test",
		"--node", "West US 2="+harness.Host(1).String(), "--target", "West US 2="+harness.Host(harness.TargetHost).String(),
		"--node", "West Europe="+harness.Host(2).String(), "--target", "West Europe="+harness.Host(harness.BackendHost).String())
	hosttest.CopyFiles(t, dir, said)
	for _, number := range []int{1, 2} {
		machines[harness.Host(number).String()] = harness.MachineOf(t, net.Hosts[number],
			filepath.Join(dir, harness.Host(number).String()))
	}
	for at, m := range machines {
		server := harness.AdminSocket(m)
		hosttest.Eventually(t, harness.ConvergeTime, "a node at "+at, func() (bool, string) {
			out, err := hosttest.Attempt(t, "meridian", "--server", server, "status", "--ready")
			return err == nil, out
		})
		for _, c := range []struct{ subnet, want string }{
			{"8.8.8.0/24", harness.Host(harness.TargetHost).String()},
			{"193.99.144.0/24", harness.Host(harness.BackendHost).String()},
		} {
			answersAt(t, net.Hosts[1], at, c.subnet, c.want)
		}
	}
	one, two := harness.AdminSocket(machines[harness.Host(1).String()]), harness.AdminSocket(machines[harness.Host(2).String()])
	if got := hosttest.Run(t, "meridian", "--server", one, "zone", "delegation"); !strings.Contains(strings.Join(strings.Fields(said), " "), strings.Join(strings.Fields(got), " ")) {
		t.Errorf("init said\n%s\nand the node's records for the parent zone are\n%s", said, got)
	}
	hosttest.Run(t, "meridian", "--server", two, "location", "disable", "westus2", "--reason", "test")
	answersAt(t, net.Hosts[2], harness.Host(1).String(), "8.8.8.0/24", harness.Host(harness.BackendHost).String())
}

// TestInitGateways follows the next steps for gateways on separate machines.
func TestInitGateways(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "ip", "dig", "curl", "mount")
	net := harness.NewInternet(t)
	for _, number := range []int{1, 2} {
		net.Attach(t, number)
	}
	ns, address := net.Attach(t, harness.BackendHost)
	hosttest.Start(t, []string{harness.BackendEnv + "=" + address.String() + ":80"}, ns.Command(os.Args[0])...)
	dir, us, eu := hosttest.Folder(t), harness.Host(1).String(), harness.Host(2).String()
	hosttest.CopyFiles(t, dir, hosttest.Run(t, "meridian", "init", dir+"/conf", "--zone", "gtm.test", "--tls",
		"private-ca", "--dashboard", "https",
		"--node", "us-east-1="+us, "--node", "eu-west-1="+eu, "--backend", "us-east-1="+address.String()))
	server := harness.AdminSocket(harness.MachineOf(t, net.Hosts[1], filepath.Join(dir, us)))
	harness.MachineOf(t, net.Hosts[2], filepath.Join(dir, eu))
	answersAt(t, net.Hosts[1], us, "193.99.144.0/24", eu)
	curl := func(want string, args ...string) {
		t.Helper()
		hosttest.Eventually(t, harness.ConvergeTime, "a response with "+want, func() (bool, string) {
			out, err := hosttest.Attempt(t, ns.Command(append([]string{"curl", "-sSf", "--noproxy", "*", "--cacert", dir + "/conf/ca.crt"}, args...)...)...)
			return err == nil && strings.Contains(out, want), out
		})
	}
	curl("ok\nhttps://www.gtm.test/a?b=c", "-L", "-w", "%{url_effective}", "--connect-to", "::"+eu+":", "http://www.gtm.test/a?b=c")
	if out, _ := hosttest.Attempt(t, "meridian", "--server", server, "request", "http://www.gtm.test/"); !strings.Contains(out, "redirected to HTTPS") {
		t.Errorf("the trace of a plain HTTP request does not show the redirect:\n%s", out)
	}
	token := regexp.MustCompile(`mrd_\w+`).FindString(hosttest.Run(t, "meridian", "--server", server, "token", "create", "dashboard", "--role", "admin"))
	curl("token:dashboard", "-L", "-b", "", "-d", "token="+token, "https://"+eu+":8053/login")
}

// answersAt waits until a name server returns an address to the clients of a subnet.
func answersAt(t *testing.T, from hosttest.Namespace, server, subnet, want string) {
	t.Helper()
	if _, err := netip.ParseAddr(want); err != nil {
		t.Fatal(err)
	}
	hosttest.Eventually(t, harness.ConvergeTime, fmt.Sprintf("the answer %s for %s at %s", want, subnet, server), func() (bool, string) {
		out, err := hosttest.Attempt(t, from.Command("dig", "+short", "+tries=1", "+time=1", "@"+server, "www.gtm.test",
			"+subnet="+subnet)...)
		return err == nil && strings.TrimSpace(out) == want, out
	})
}
