//go:build linux

package e2e

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"meridian/admin/api"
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
			t.Parallel()
			test(t, home)
		})
	}
}

// onLoopback moves the example addresses of a configuration into the cluster's range, because nodes probe them.
func (c *cluster) onLoopback(config string) string {
	return strings.ReplaceAll(config, "192.0.2.", strings.TrimSuffix(c.options.first.String(), "1"))
}

func terraformLifecycle(t *testing.T, home string) {
	c := startCluster(t, clusterOptions{planSource: "api", tolerated: 9})
	us, eu := c.regions[0], c.regions[1]
	_, examples := terraformExamples(t)
	w := newWorkspace(t, home, c.onLoopback(examples+read(t, "testdata/terraform/main.tf")), eu.server())

	w.succeeds("plan -out=saved")
	w.succeeds("apply saved", "50 added", `"ns2.gtm.test."`, eu.address.String(), `"unsigned"`)
	w.succeeds(tofuEmptyPlan)
	w.checkNoSecret("saved")
	for _, r := range c.regions {
		awaitAnswer(t, startTime, r.at(), "A app21.gtm.test", eu.address.String())
		awaitAnswer(t, startTime, r.at(), "AAAA x.any.gtm.test", "2001:db8::1", "2001:db8::2")
	}

	// Neither an override nor the same secret value is drift.
	eu.mustSetDisabled(t, eu.id, true)
	write(t, eu.dir, "same", terraformSecret, "other", "another value")
	eu.command(t, "secret", "set", "backend-key", "--file", eu.path("same"))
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
	write(t, w.dir, "imports.tf", imports)
	w.edit("App${count.index}.gtm.test.", `${count.index == 3 ? "app3" : "App${count.index}.gtm.test."}`)
	w.succeeds(tofuApply, "5 imported, 0 added, 2 changed, 0 destroyed")
	write(t, w.dir, "imports.tf", "")

	// Drift is repaired, but only as far as the plan has shown it.
	eu.command(t, "profile", "set", "app1", "steering=apply")
	w.succeeds("plan -out=saved", `steering = "apply" -> null`)
	eu.command(t, "profile", "set", "app1", "ttl=77")
	w.fails("apply saved", "changed since Terraform read it")
	eu.command(t, "secret", "set", "backend-key", "--file", eu.path("other"))
	if _, err := eu.api.EditResources(t.Context(), api.ResourceEdit{Changes: []api.ResourceChange{
		{Action: api.ActionDelete, Kind: "recordSet", Name: "host1:AAAA"},
		{Action: api.ActionPut, Kind: "recordSet", Name: "host2:AAAA", Value: map[string]any{"values": []string{"2001:db8::9"}}},
		{Action: api.ActionUpdate, Kind: "location", Name: "lab", Set: []api.Assignment{{Key: "latitude", Value: 3}}},
	}}, api.ChangeOptions{}); err != nil {
		t.Fatal(err)
	}
	w.succeeds(tofuApply, "1 added, 4 changed, 0 destroyed")
	w.succeeds(tofuEmptyPlan)
	awaitAnswer(t, startTime, us.at(), "AAAA host2.gtm.test", "2001:db8::1", "2001:db8::2")
	awaitAnswer(t, startTime, us.at(), "A app1.gtm.test", us.address.String())

	w.fails(tofuDestroy+" -target=meridian_location.lab", "plan held", "liveLocation", "bypass")
	w.configureProvider(`bypass = ["liveLocation", "liveTraffic"]`)
	w.succeeds(tofuDestroy, "50 destroyed")
	for kind, want := range map[string]int{"profile": 1, "location": 3, "recordSet": 0} {
		if got, err := us.api.Resources(t.Context(), kind, ""); err != nil || len(got.Resources) != want {
			t.Errorf("%s after destroy: got %v, %v, want %d", kind, got, err, want)
		}
	}
	if got, err := eu.api.Secrets(t.Context()); err != nil || len(got.Secrets) != 0 {
		t.Errorf("secrets after destroy: got %v, %v, want none", got, err)
	}
	awaitDisabled(t, startTime, eu.id, true, c.regions...)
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
	if strings.Contains(read(w.t, w.dir+"/terraform.tfstate"), terraformSecret) {
		w.t.Error("the state contains the secret")
	}
}

func terraformOverrides(t *testing.T, home string) {
	c := startCluster(t, clusterOptions{regions: 2, planSource: "api", tolerated: 9})
	r := c.regions[0]
	_, examples := terraformExamples(t)
	w := newWorkspace(t, home, c.onLoopback(examples), r.server())
	w.edit("  endpoint {", "endpoint {\nname = \"us\"\nlocation = \"westus2\"\n}\nendpoint {")
	w.edit(`name = "UK South"`, "name = \"UK South\"\ndisable_gateway = true")
	w.succeeds(tofuApply)
	r.mustSetDisabled(t, "uksouth", true)
	r.command(t, "endpoint", "disable", "shop/standby")

	w.edit("disable_gateway = true", "disable_gateway = false")
	w.edit(`"standby"`, "\"standby\"\nendpoint_status = \"Enabled\"")
	w.succeeds(tofuApply, "2 changed", "because of an override")
	w.succeeds(tofuApply+" -replace=meridian_location.london -replace=meridian_profile.shop", "2 destroyed")
	for old, renamed := range map[string]string{`"standby"`: `"Standby"`, `= "shop"`: `= "store"`, `"UK South"`: `"UK West"`} {
		w.edit(old, renamed)
		w.fails(tofuApply, "would end an override")
		w.edit(renamed, old)
	}
	awaitDisabled(t, startTime, "uksouth", true, c.regions...)
	if p, err := r.api.Profile(t.Context(), "shop"); err != nil || p.Endpoints[2].Status != "Disabled" {
		t.Errorf("got %+v, %v, want the endpoint standby to stay disabled", p, err)
	}

	r.command(t, "location", "disable", "uksouth", "--profile", "shop")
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
	w := newWorkspace(t, home, teamResources, c.regions[0].adminAddress(), c.regions[1].adminAddress())
	w.env = append(w.env, "MERIDIAN_TOKEN="+c.regions[0].newToken(t, "search", "admin", "search"))
	w.succeeds(tofuApply, "2 added")
	c.regions[0].command(t, "profile", "set", "search", "ttl=5")
	w.succeeds(tofuApply, "0 added, 1 changed")
	w.succeeds(tofuDestroy, "2 destroyed")
	w.edit(`"search"`, `"other"`)
	w.fails(tofuApply, "is limited to search")
	w.edit(`"other"`, `"search"`)
	w.succeeds(tofuApply)

	c.regions[0].Kill()
	w.configureProvider(`retry_timeout = "1s"`)
	w.edit("= 10", "= 20")
	w.fails(tofuApply, "0 to add, 1 to change", "the primary, node n1, cannot be reached", "Nothing was changed")
}

// terraformIdentity uses the identity tokens of pipelines, from a file and from GitHub Actions.
func terraformIdentity(t *testing.T, home string) {
	issuer := startFakeIssuer(t)
	c, _ := startTeams(t, issuer.accessSection("search"))
	r := c.regions[1]
	w := newWorkspace(t, home, teamResources, r.adminAddress())
	writePrivate(t, w.dir+"/identity", issuer.token())
	w.configureProvider(`token_file = "identity"`)
	w.succeeds(tofuApply, "2 added")

	w.configureProvider(`github_audience = "meridian"`)
	w.edit("= 10", "= 20")
	w.fails(tofuApply, "id-token: write")
	w.env = append(w.env, "ACTIONS_ID_TOKEN_REQUEST_TOKEN="+gitHubJobToken,
		"ACTIONS_ID_TOKEN_REQUEST_URL="+issuer.url+"/github?api-version=2.0")
	w.succeeds(tofuApply, "0 added, 1 changed")
	newUserCLI(t).can(r.server(), "plan history", pipeline, "workload:ci/github")
}

// terraformFileSource reads the DS record of a cluster whose plan it cannot change.
func terraformFileSource(t *testing.T, home string) {
	c := startCluster(t, clusterOptions{
		regions: 2, extra: "dnssec: {enabled: true, keyTTL: 1s, cacheTime: 1s, propagationDelay: 0s, checkInterval: 1s, ignoreUnreachableServers: true}\n",
	})
	r := c.regions[0]
	w := newWorkspace(t, home, teamResources, r.server())
	w.fails(tofuApply, "planSource: api")
	w.edit("location =", "loaction =")
	w.fails("validate", `Did you mean "location"`)

	ds := ""
	eventually(t, 4*startTime, "a DS record", func() (bool, string) {
		status, err := r.api.DNSSEC(t.Context())
		if err == nil && len(status.Zones[0].DS) > 0 {
			ds = strings.Join(strings.Fields(status.Zones[0].DS[0])[4:], " ")
		}
		return ds != "", fmt.Sprint(status, err)
	})
	write(t, w.dir, "main.tf", `
data "meridian_delegation" "main" { zone = "GTM.test" }
output "ds" { value = one(data.meridian_delegation.main.ds_records) }
`)
	w.succeeds("plan", fmt.Sprintf("ds = %q", ds))
}
