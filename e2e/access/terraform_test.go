//go:build linux

package access

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

const (
	tofuApply     = "apply -auto-approve"
	tofuDestroy   = "destroy -auto-approve"
	tofuEmptyPlan = "plan -detailed-exitcode"
)

// TestTerraform does not run beside other tests, because the compiler and OpenTofu would
// disturb their timing.
func TestTerraform(t *testing.T) {
	home := installProvider(t)
	for name, test := range map[string]func(*testing.T, string){
		"lifecycle": terraformLifecycle, "overrides": terraformOverrides, "team": terraformTeam, "file": terraformFileSource,
		"identity": terraformIdentity, "defaults": everyEntryPointFailsOverAlike,
	} {
		t.Run(name, func(t *testing.T) {
			harness.Parallel(t)
			test(t, home)
		})
	}
}

// onLoopback moves the example addresses of a configuration into the cluster's range, because nodes probe them.
func onLoopback(c *harness.Cluster, config string) string {
	return strings.ReplaceAll(config, "192.0.2.", strings.TrimSuffix(c.Options.First.String(), "1"))
}

func terraformLifecycle(t *testing.T, home string) {
	c := harness.StartCluster(t, harness.ClusterOptions{PlanSource: "api", Tolerated: 9})
	us, eu := c.Regions[0], c.Regions[1]
	_, examples := terraformExamples(t)
	w := newWorkspace(t, home, onLoopback(c, examples+hosttest.Read(t, "testdata/terraform/main.tf")), eu.Server())

	w.succeeds("plan -out=saved")
	w.succeeds("apply saved", "50 added", `"ns2.gtm.test."`, eu.Address.String(), `"unsigned"`)
	w.succeeds(tofuEmptyPlan)
	w.checkNoSecret("saved")
	for _, r := range c.Regions {
		harness.AwaitAnswer(t, harness.StartTime, r.At(), "A app21.gtm.test", eu.Address.String())
		harness.AwaitAnswer(t, harness.StartTime, r.At(), "AAAA x.any.gtm.test", "2001:db8::1", "2001:db8::2")
	}

	// Neither an override nor the same secret value is drift.
	eu.MustSetDisabled(t, eu.ID, true)
	hosttest.Write(t, eu.Dir, "same", terraformSecret, "other", "another value")
	eu.Command(t, "secret", "set", "backend-key", "--file", eu.Path("same"))
	w.succeeds(tofuEmptyPlan)

	// Existing objects must be imported. Only the secret and the respelled profile need an update.
	addresses, imports := "", ""
	for address, id := range map[string]string{
		"meridian_profile.shop": "shop", "meridian_profile.app[3]": "app3", "meridian_location.london": "UK South",
		"meridian_record_set.spf": "@:TXT", "meridian_secret.backend": "backend-key",
	} {
		addresses += " " + address
		imports += fmt.Sprintf("import {\nto = %s\nid = %q\n}\n", address, id)
	}
	w.succeeds("state rm" + addresses)
	w.fails(tofuApply, `"App3.gtm.test." already exists`, `"uksouth" already exists`, `"@:TXT" already exists`, `"backend-key" already exists`, "Import it")
	hosttest.Write(t, w.dir, "imports.tf", imports)
	w.edit("App${count.index}.gtm.test.", `${count.index == 3 ? "app3" : "App${count.index}.gtm.test."}`)
	w.succeeds(tofuApply, "5 imported, 0 added, 2 changed, 0 destroyed")
	hosttest.Write(t, w.dir, "imports.tf", "")

	// Drift is repaired, but only as far as the plan has shown it.
	eu.Command(t, "profile", "set", "app1", "steering=apply")
	w.succeeds("plan -out=saved", `steering = "apply" -> null`)
	eu.Command(t, "profile", "set", "app1", "ttl=77")
	w.fails("apply saved", "changed since Terraform read it")
	eu.Command(t, "secret", "set", "backend-key", "--file", eu.Path("other"))
	if _, err := eu.API.EditResources(t.Context(), api.ResourceEdit{Changes: []api.ResourceChange{
		{Action: api.ActionDelete, Kind: "recordSet", Name: "host1:AAAA"},
		{Action: api.ActionPut, Kind: "recordSet", Name: "host2:AAAA", Value: map[string]any{"values": []string{"2001:db8::9"}}},
		{Action: api.ActionUpdate, Kind: "location", Name: "lab", Set: []api.Assignment{{Key: "latitude", Value: 3}}},
	}}, api.ChangeOptions{}); err != nil {
		t.Fatal(err)
	}
	w.succeeds(tofuApply, "1 added, 4 changed, 0 destroyed")
	w.succeeds(tofuEmptyPlan)
	harness.AwaitAnswer(t, harness.StartTime, us.At(), "AAAA host2.gtm.test", "2001:db8::1", "2001:db8::2")
	harness.AwaitAnswer(t, harness.StartTime, us.At(), "A app1.gtm.test", us.Address.String())

	w.fails(tofuDestroy+" -target=meridian_profile.app[1]", "plan held", "liveTraffic", "bypass")
	w.configureProvider(`bypass = ["liveLocation", "liveTraffic"]`)
	w.succeeds(tofuDestroy, "50 destroyed")
	for kind, want := range map[string]int{"profile": 1, "location": 3, "recordSet": 0} {
		if got, err := us.API.Resources(t.Context(), kind, ""); err != nil || len(got.Resources) != want {
			t.Errorf("%s after destroy: got %v, %v, want %d", kind, got, err, want)
		}
	}
	if got, err := eu.API.Secrets(t.Context()); err != nil || len(got.Secrets) != 0 {
		t.Errorf("secrets after destroy: got %v, %v, want none", got, err)
	}
	harness.AwaitDisabled(t, harness.StartTime, eu.ID, true, c.Regions...)
}

// checkNoSecret searches the state and a saved plan for the value of the secret.
func (w *workspace) checkNoSecret(plan string) {
	w.t.Helper()
	archive, err := zip.OpenReader(w.dir + "/" + plan)
	if err != nil {
		w.t.Fatal(err)
	}
	defer archive.Close()
	for _, f := range archive.File {
		if data, err := fs.ReadFile(archive, f.Name); err != nil || strings.Contains(string(data), terraformSecret) {
			w.t.Errorf("%s in the saved plan contains the secret, or cannot be read: %v", f.Name, err)
		}
	}
	if strings.Contains(hosttest.Read(w.t, w.dir+"/terraform.tfstate"), terraformSecret) {
		w.t.Error("the state contains the secret")
	}
}

func terraformOverrides(t *testing.T, home string) {
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, PlanSource: "api", Tolerated: 9})
	r := c.Regions[0]
	_, examples := terraformExamples(t)
	w := newWorkspace(t, home, onLoopback(c, examples), r.Server())
	w.edit("  endpoint {", "endpoint {\nname = \"us\"\nlocation = \"westus2\"\n}\nendpoint {")
	w.edit(`name = "UK South"`, "name = \"UK South\"\ndisable_gateway = true")
	w.succeeds(tofuApply)
	r.MustSetDisabled(t, "uksouth", true)
	r.Command(t, "endpoint", "disable", "shop/standby")

	w.edit("disable_gateway = true", "disable_gateway = false")
	w.edit(`"standby"`, "\"standby\"\nendpoint_status = \"Enabled\"")
	w.succeeds(tofuApply, "2 changed", "because of an override")
	w.succeeds(tofuApply+" -replace=meridian_location.london -replace=meridian_profile.shop", "2 destroyed")
	for old, renamed := range map[string]string{`"standby"`: `"Standby"`, `= "shop"`: `= "store"`, `"UK South"`: `"UK West"`} {
		w.edit(old, renamed)
		w.fails(tofuApply, "would end an override")
		w.edit(renamed, old)
	}
	w.fails("plan -destroy", "would end an override", "endpoint shop/standby")
	harness.AwaitDisabled(t, harness.StartTime, "uksouth", true, c.Regions...)
	if p, err := r.API.Profile(t.Context(), "shop"); err != nil || p.Endpoints[2].Status != "Disabled" {
		t.Errorf("got %+v, %v, want the endpoint standby to stay disabled", p, err)
	}

	r.Command(t, "location", "disable", "uksouth", "--profile", "shop")
	w.fails(tofuApply+" -replace=meridian_profile.shop", "would end an override", "profile shop in uksouth")
	w.configureProvider("discard_overrides = true")
	w.edit(`= "shop"`, `= "store"`)
	w.succeeds(tofuApply, "1 added, 0 changed, 1 destroyed")
}

const teamResources = `
resource "meridian_profile" "own" {
  name = "search"
  ttl  = 10
  endpoint {
    name     = "us"
    location = "westus2"
  }
}
resource "meridian_secret" "own" {
  name     = "${meridian_profile.own.name}-key"
  value_wo = "hush"
}
`

// terraformTeam uses a team's token, and then loses the primary.
func terraformTeam(t *testing.T, home string) {
	c, _ := startTeams(t)
	w := newWorkspace(t, home, teamResources, c.Regions[0].AdminAddress(), c.Regions[1].AdminAddress())
	w.env = append(w.env, "MERIDIAN_TOKEN="+c.Regions[0].NewToken(t, "search", "admin", "search"))
	w.succeeds(tofuApply, "2 added")
	c.Regions[0].Command(t, "profile", "set", "search", "ttl=5")
	w.succeeds(tofuApply, "0 added, 1 changed")
	w.succeeds(tofuDestroy, "2 destroyed")
	w.edit(`"search"`, `"other"`)
	w.fails(tofuApply, "is limited to search")
	w.edit(`"other"`, `"search"`)
	w.succeeds(tofuApply)

	c.Regions[0].Kill()
	w.configureProvider(`retry_timeout = "1s"`)
	w.edit("= 10", "= 20")
	w.fails(tofuApply, "0 to add, 1 to change", "the primary, node n1, cannot be reached", "Nothing was changed")
}

// terraformIdentity uses the identity tokens of pipelines, from a file and from GitHub Actions.
func terraformIdentity(t *testing.T, home string) {
	issuer := startFakeIssuer(t)
	c, _ := startTeams(t, issuer.accessSection("search"))
	r := c.Regions[1]
	w := newWorkspace(t, home, teamResources, r.AdminAddress())
	harness.WritePrivate(t, w.dir+"/identity", issuer.token())
	w.configureProvider(`token_file = "identity"`)
	w.succeeds(tofuApply, "2 added")

	w.configureProvider(`github_audience = "meridian"`)
	w.edit("= 10", "= 20")
	w.fails(tofuApply, "id-token: write")
	w.env = append(w.env, "ACTIONS_ID_TOKEN_REQUEST_TOKEN="+gitHubJobToken,
		"ACTIONS_ID_TOKEN_REQUEST_URL="+issuer.url+"/github?api-version=2.0")
	w.succeeds(tofuApply, "0 added, 1 changed")
	newUserCLI(t).can(r.Server(), "plan history", pipeline, "workload:ci/github")
}

// terraformFileSource adds a profile to a cluster whose primary applies its file, and reads the DS record.
func terraformFileSource(t *testing.T, home string) {
	c := harness.StartCluster(t, harness.ClusterOptions{
		Regions: 2, Extra: "dnssec: {enabled: true, keyTTL: 1s, cacheTime: 1s, propagationDelay: 0s, checkInterval: 1s, ignoreUnreachableServers: true}\n",
	})
	r := c.Regions[0]
	w := newWorkspace(t, home, teamResources, r.Server())
	w.succeeds(tofuApply)
	w.edit("location =", "loaction =")
	w.fails("validate", `Did you mean "location"`)

	ds := ""
	hosttest.Eventually(t, 4*harness.StartTime, "a DS record", func() (bool, string) {
		status, err := r.API.DNSSEC(t.Context())
		if err == nil && len(status.Zones[0].DS) > 0 {
			ds = strings.Join(strings.Fields(status.Zones[0].DS[0])[4:], " ")
		}
		return ds != "", fmt.Sprint(status, err)
	})
	hosttest.Write(t, w.dir, "main.tf", `
data "meridian_delegation" "main" { zone = "GTM.test" }
output "ds" { value = one(data.meridian_delegation.main.ds_records) }
`)
	w.succeeds("plan", fmt.Sprintf("ds = %q", ds))
}
