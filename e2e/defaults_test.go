//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
)

const terraformService = `resource "meridian_profile" "terraform" {
  name = "terraform"
  endpoint {
    name     = "us"
    location = "eastus"
    target   = %q
  }
  endpoint {
    name     = "eu"
    location = "westeurope"
    target   = %q
  }
}
`

// everyEntryPointFailsOverAlike creates one service in five ways, and then silences one of its two servers.
// home has the Terraform provider.
func everyEntryPointFailsOverAlike(t *testing.T, home string) {
	needRoot(t)
	need(t, "ip", "dig", "mount", "nft")
	net, dir := newInternet(t), folder(t)
	for number := 1; number <= 4; number++ {
		if ns, address := net.attach(t, number); number > 2 {
			start(t, []string{backendEnv + "=" + address.String() + ":80"}, ns.Command(os.Args[0])...)
		}
	}
	first, second, us, eu := host(1).String(), host(2).String(), host(3).String(), host(4).String()
	targets := []string{"--target", "eastus=" + us, "--target", "westeurope=" + eu}
	copyFiles(t, dir, run(t, append([]string{
		"meridian", "init", dir + "/conf", "--zone", "gtm.test", "--plan-source", "api",
		"--node", "eastus=" + first, "--node", "westeurope=" + second,
	}, targets...)...))
	server := adminSocket(machineOf(t, net.hosts[1], filepath.Join(dir, first)))
	machineOf(t, net.hosts[2], filepath.Join(dir, second))
	await := func(limit time.Duration, want string, names ...string) {
		t.Helper()
		dig := []string{"dig", "+short", "+tries=1", "+time=1", "+subnet=193.99.144.0/24", "@" + second}
		for _, name := range names {
			dig = append(dig, name+".gtm.test")
		}
		eventually(t, limit, fmt.Sprintf("the answer %s for %s", want, names), func() (bool, string) {
			out, err := attempt(t, net.hosts[1].Command(dig...)...)
			return err == nil && slices.Equal(strings.Fields(out), slices.Repeat([]string{want}, len(names))), out
		})
	}
	await(startTime, eu, "www")

	cli := func(args ...string) string {
		return run(t, append([]string{"meridian", "--server", server}, args...)...)
	}
	cli(append([]string{"service", "add", "added"}, targets...)...)
	cli("profile", "create", "api", fmt.Sprintf(
		`endpoints=[{"name":"us","location":"eastus","target":%q},{"name":"eu","location":"westeurope","target":%q}]`, us, eu))
	newWorkspace(t, home, fmt.Sprintf(terraformService, us, eu), server).succeeds("apply -auto-approve")
	for location, target := range map[string]string{"eastus": us, "westeurope": eu} {
		record := fmt.Sprintf(`{"dnsName":"ingress.gtm.test","recordType":"A","targets":[%q]}`, target)
		startDNSProviderAt(t, server, location, location).change(t, "create", "", record)
	}

	names := []string{"www", "added", "api", "terraform", "ingress"}
	timingOf := func(name string) string {
		var p api.Profile
		if err := json.Unmarshal([]byte(cli("profile", "show", name, "-o", "json")), &p); err != nil || p.Monitor == nil {
			t.Fatalf("%s: got %+v, %v", name, p, err)
		}
		return fmt.Sprint(p.TTL, p.Monitor.Interval, p.Monitor.Timeout, p.Monitor.Tolerated, p.Monitor.FastInterval)
	}
	for _, name := range names {
		if got, want := timingOf(name), "30 10 5 2 0.5"; got != want {
			t.Errorf("%s: got the timing %s, want %s", name, got, want)
		}
	}
	await(startTime, eu, names...)
	run(t, net.hosts[4].Command("nft", "add table ip f; add chain ip f i { type filter hook input priority 0; policy drop; }")...)
	silenced := time.Now()
	await(20*time.Second, us, names...)
	t.Logf("all services left the dead server within %.1f s", time.Since(silenced).Seconds())
}
