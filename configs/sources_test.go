package configs_test

import (
	"fmt"
	"strings"
	"testing"
)

const (
	sourcesHead = "name: contoso\nzone: gtm.test\nnameServers: [{name: ns1.example.com}, {name: ns2.example.com}]\n"
	private     = "allowedSources: [10.0.0.0/8, 'fd00::1']"
)

func limitedProfile(name, keys, endpoint string) string {
	return fmt.Sprintf("{name: %q, trafficRoutingMethod: Priority, endpoints: [{name: a, %s}], %s}", name, endpoint, keys)
}

func TestAllowedSourcesAreInherited(t *testing.T) {
	s := mustCompile(t, sourcesHead+`locations: [{name: West US, gateways: [{name: us, addresses: [192.0.2.11]}]}]
hostnames: [{name: corp.test, dns: zone, `+private+`}, {name: eu.corp.test, dns: zone}]
profiles: [{name: contoso, allowedSources: [10.1.0.0/16]}]`)
	if got, want := fmt.Sprint(s.Zones[0].Sources, s.Zones[2].Sources), "[] [10.0.0.0/8 fd00::1/128]"; got != want {
		t.Errorf("got zones with %s, want %s", got, want)
	}
	for name, id := range s.Zones[0].Profiles {
		if got := fmt.Sprint(s.Zones[0].ProfileSources.Of(id)); got != "[10.1.0.0/16]" {
			t.Errorf("%s: got %s, want the sources of the gateway profile", name, got)
		}
	}
}

func TestAllowedSourcesProblems(t *testing.T) {
	const reveals = "answers with the addresses of"
	with := func(keys, endpoint string) string {
		return "profiles: [" + limitedProfile("db", private, "target: 10.0.0.1") + ", " +
			limitedProfile("*.apps", private, "target: 10.0.0.2") + ", " + limitedProfile("www", keys, endpoint) + "]\n"
	}
	const corp = "hostnames: [{name: corp.test, dns: zone, staticApex: true, " + private + "}]\nrecords: 'h.corp.test. A 10.0.0.3'"
	for text, want := range map[string]string{
		"allowedSources: []":                            "at least one network",
		"allowedSources: [10.0.0.1/8]":                  "host bits",
		with("allowedSources: []", "target: 192.0.2.1"): "at least one network",
		with("", "profile: db") + "hostnames: [{name: a.test, dns: cname, profile: db, " + private + "}]": "requires dns: zone",
		with("", "profile: db"):                                                                          reveals,
		with("flatten: true", "target: db.gtm.test"):                                                     reveals,
		with("flatten: true", "target: x.y.apps.gtm.test"):                                               reveals,
		with("flatten: true", "target: to.gtm.test") + "records: 'to CNAME db'":                          reveals,
		with("flatten: true", "target: h.corp.test") + corp:                                              reveals,
		with("flatten: true", "target: a.test") + "hostnames: [{name: a.test, dns: cname, profile: db}]": reveals,
		with("", "target: h.corp.test") + corp:                                                           "",
		with("allowedSources: [10.1.0.0/16]", "profile: db"):                                             "",
		with("", "profile: db") + private:                                                                "",
	} {
		_, err := compileText(t, sourcesHead+text)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want %q", text, err, want)
		}
	}
	_, err := compileText(t, head+private+"\nhostnames: [{name: public.test, dns: zone, staticApex: true}]")
	if err == nil || !strings.Contains(err.Error(), "could not look up this name") {
		t.Errorf("name server in a private zone: got %v", err)
	}
}

func TestWiderSourcesAreAnOpening(t *testing.T) {
	db := func(keys string) string {
		return "profiles: [" + limitedProfile("db", keys, "target: 10.0.0.1") + "]\n"
	}
	const inner = "hostnames: [{name: corp.test, dns: zone, staticApex: true, " + private + "}"
	for _, c := range []struct{ before, after, want string }{
		{private, "", "zone gtm.test"},
		{private, "allowedSources: [10.0.0.0/7]", "zone gtm.test"},
		{private, "allowedSources: [10.1.0.0/16]", ""},
		{"", private, ""},
		{db(private), db(""), "profile db.gtm.test"},
		{db(private), db("") + private, ""},
		{db(private), "", ""},
		{inner + "]", "", ""},
		{inner + "]", inner + ", {name: a.corp.test, dns: zone, staticApex: true, allowedSources: [0.0.0.0/0]}]", "zone a.corp.test"},
	} {
		opened := mustCompile(t, sourcesHead+c.before).WidenedSources(mustCompile(t, sourcesHead+c.after))
		if got, _, _ := strings.Cut(strings.Join(opened, ""), " would"); got != c.want || len(opened) > 1 {
			t.Errorf("from %q to %q: got %q, want %q", c.before, c.after, opened, c.want)
		}
	}
}
