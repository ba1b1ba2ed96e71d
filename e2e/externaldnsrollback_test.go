//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/e2e/harness"
)

// A rollback keeps the profiles. After they are reverted by hand, overrides stay
// in effect with a provider that has never seen them.
func TestExternalDNSAfterRollback(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, PlanSource: "api"})
	r, inUS, inEU := c.Regions[0], c.Regions[0].Address.String(), c.Regions[1].Address.String()
	token := r.Command(t, "token", "create", "team", "--role", "admin", "--profile", "a,b,c,d",
		"--allow-address", "127.0.0.0/8", "-o", "tsv", "--query", "clear")
	expect := func(profile, filter, want string) {
		t.Helper()
		got := r.Command(t, "profile", "show", profile, "-o", "tsv", "--query", "endpoints[?"+filter+"].target")
		if strings.TrimSpace(got) != want {
			t.Errorf("%s: got %q with %s, want %q", profile, got, filter, want)
		}
	}
	records := func(targets ...string) (out []string) {
		for i, name := range []string{"a", "b", "c", "d"} {
			out = append(out, harness.WebhookRecord(name, targets[i]))
		}
		return out
	}
	const first, second, two = "127.0.9.1", "127.0.9.2", "127.0.9.3 127.0.9.4"
	us, name := harness.StartDNSProvider(t, r), "/external-dns."+r.ID
	harness.StartDNSProvider(t, c.Regions[1]).Change(t, "create", "", records(inEU, inEU, inEU, inEU)...)
	us.Change(t, "create", "", records(first, two, two, inUS)...)
	old, err := r.API.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	profiles, err := r.API.Resources(t.Context(), "profile", "")
	if err != nil {
		t.Fatal(err)
	}
	us.Change(t, "updateNew", "", records(second, second, second, inUS+" "+second)...)
	r.Command(t, "endpoint", "disable", "a"+name, "--reason", "test")
	r.Command(t, "endpoint", "disable", "b"+name, "--share", "50%", "--reason", "test")
	r.Command(t, "endpoint", "disable", "c"+name, "--reason", "test")
	r.Command(t, "endpoint", "disable", "d"+name+"."+inUS, "--reason", "test")
	r.Command(t, "plan", "rollback", fmt.Sprint(old.Plan.Serial), "--reason", "test")
	expect("a", "name=='"+name[1:]+"'", second)
	var revert api.ResourceEdit
	for _, p := range profiles.Resources {
		put := api.ResourceChange{Action: api.ActionPut, Kind: "profile", Name: p.Name, Value: p.Value}
		revert.Changes = append(revert.Changes, put)
	}
	// The edit renames a disabled endpoint of d, so it fails the safety check.
	options := api.ChangeOptions{Timeout: harness.StartTime, Bypass: []string{"exclusion"}, Reason: "test"}
	if _, err := r.API.EditResources(t.Context(), revert, options); err != nil {
		t.Fatal(err)
	}
	status, _ := harness.CLI(t, r.Server(), "status", "--all")
	for _, want := range []string{"enable a", "reset b", "reset c"} {
		if !strings.Contains(status, "meridian endpoint "+want+name) {
			t.Errorf("got %s, want the advice to %s", status, want+name)
		}
	}

	us = harness.StartDNSProvider(t, r, "--token", token)
	us.Change(t, "updateNew", "b:held c:held", records(inUS, two, two, inUS)...)
	expect("b", "settings[?property=='shed' && effective=='2048']", "127.0.9.3")
	for _, profile := range []string{"a", "c", "d"} {
		expect(profile, "endpointStatus=='Enabled'", inEU)
		harness.AwaitAnswer(t, harness.StartTime, r.At(), "A "+profile+".gtm.test +subnet="+groups()[0], inEU)
	}

	t.Log("the current address is served as soon as the endpoint is enabled")
	r.Command(t, "endpoint", "enable", "a"+name)
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "A a.gtm.test +subnet="+groups()[0], inUS)

	t.Log("a further address does not end a forced health status")
	r.Command(t, "health", "force", "a"+name, "down", "--reason", "test")
	us.Change(t, "updateNew", "a:held", harness.WebhookRecord("a", inUS+" "+first))
	expect("a", "name=='"+name[1:]+"' && tier=='degraded'", inUS)
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "A a.gtm.test +subnet="+groups()[0], inEU)

	t.Log("neither does the loss of the endpoint")
	r.Command(t, "endpoint", "delete", "a"+name)
	us.Change(t, "create", "a:held", harness.WebhookRecord("a", inUS+" "+first))

	t.Log("a team can remove such an override, but only its own")
	r.Command(t, "endpoint", "delete", "a"+name)
	r.Command(t, "health", "force", "a"+name, "auto", "--token", token)
	us.Change(t, "create", "", harness.WebhookRecord("a", inUS+" "+first))
	harness.AwaitAnswer(t, harness.StartTime, r.At(), "A a.gtm.test +subnet="+groups()[0], inUS)
	if got, _ := harness.CLI(t, r.Server(), "health", "force", "e"+name, "auto", "--token", token); !strings.Contains(got, "not permit") {
		t.Errorf("got %q, want a refusal", got)
	}
}
