//go:build linux

package access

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
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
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
	hosttest.NeedRoot(t)
	hosttest.Need(t, "ip", "dig", "mount", "nft")
	net, dir := harness.NewInternet(t), hosttest.Folder(t)
	for number := 1; number <= 4; number++ {
		if ns, address := net.Attach(t, number); number > 2 {
			hosttest.Start(t, []string{harness.BackendEnv + "=" + address.String() + ":80"}, ns.Command(os.Args[0])...)
		}
	}
	first, second, us, eu := harness.Host(1).String(), harness.Host(2).String(), harness.Host(3).String(), harness.Host(4).String()
	targets := []string{"--target", "eastus=" + us, "--target", "westeurope=" + eu}
	hosttest.CopyFiles(t, dir, hosttest.Run(t, append([]string{
		"meridian", "init", dir + "/conf", "--zone", "gtm.test", "--plan-source", "api",
		"--node", "eastus=" + first, "--node", "westeurope=" + second,
	}, targets...)...))
	server := harness.AdminSocket(harness.MachineOf(t, net.Hosts[1], filepath.Join(dir, first)))
	harness.MachineOf(t, net.Hosts[2], filepath.Join(dir, second))
	await := func(limit time.Duration, want string, names ...string) {
		t.Helper()
		dig := []string{"dig", "+short", "+tries=1", "+time=1", "+subnet=193.99.144.0/24", "@" + second}
		for _, name := range names {
			dig = append(dig, name+".gtm.test")
		}
		hosttest.Eventually(t, limit, fmt.Sprintf("the answer %s for %s", want, names), func() (bool, string) {
			out, err := hosttest.Attempt(t, net.Hosts[1].Command(dig...)...)
			return err == nil && slices.Equal(strings.Fields(out), slices.Repeat([]string{want}, len(names))), out
		})
	}
	await(harness.StartTime, eu, "www")

	cli := func(args ...string) string {
		return hosttest.Run(t, append([]string{"meridian", "--server", server}, args...)...)
	}
	cli(append([]string{"service", "add", "added"}, targets...)...)
	cli("profile", "create", "api", fmt.Sprintf(
		`endpoints=[{"name":"us","location":"eastus","target":%q},{"name":"eu","location":"westeurope","target":%q}]`, us, eu))
	newWorkspace(t, home, fmt.Sprintf(terraformService, us, eu), server).succeeds("apply -auto-approve")
	for location, target := range map[string]string{"eastus": us, "westeurope": eu} {
		record := fmt.Sprintf(`{"dnsName":"ingress.gtm.test","recordType":"A","targets":[%q]}`, target)
		harness.StartDNSProviderAt(t, server, location, location).Change(t, "create", "", record)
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
	await(harness.StartTime, eu, names...)
	hosttest.Run(t, net.Hosts[4].Command("nft", "add table ip f; add chain ip f i { type filter hook input priority 0; policy drop; }")...)
	silenced := time.Now()
	await(20*time.Second, us, names...)
	t.Logf("all services left the dead server within %.1f s", time.Since(silenced).Seconds())
}
