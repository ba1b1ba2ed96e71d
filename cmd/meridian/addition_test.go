package main

import (
	"os"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cmd/meridian/localplan"
	"meridian/configs"
	"meridian/configs/plandiff"
	"meridian/internal/testing/longtest"
	"meridian/node/declare/plans/resource"
)

func mustSucceed(t *testing.T, line string) {
	t.Helper()
	if code, out, errs := lineOf(strings.Fields(line)...); code != exitOK {
		t.Fatalf("%s: got exit %d\n%s%s", line, code, out, errs)
	}
}

func fileTexts(names ...string) (all string) {
	for _, name := range names {
		data, _ := os.ReadFile(name)
		all += string(data)
	}
	return all
}

func TestAddToFilesOfInit(t *testing.T) {
	longtest.Mark(t)
	const gateways, region = "--backend eastus=http://10.0.0.1 ", "--backend http://10.0.0.3 --backend pay=http://10.0.0.4"
	for _, tt := range []struct{ init, service, location, want string }{
		{gateways + "--tls none", gateways, region, `{region: japaneast, url: "http://10.0.0.4"}`},
		{gateways + "--tls none", gateways + "--protocol TCP", region, "healthProtocol: TCP"},
		{gateways + "--tls private-ca", gateways, region, "certificate: generated.crt"},
		{gateways + "--tls acme --acme-agree-terms", gateways, region, "tls: true\n  redirectToHttps"},
		{"--target eastus=192.0.2.9 --port 81", "--path /pay", "--target 192.0.2.8 --profile pay", "[192.0.2.8], port: 81"},
		{"--target eastus=192.0.2.9", "--target eastus=192.0.2.7", "--target pay=192.0.2.6", "location: japaneast, target: 192.0.2.6"},
	} {
		t.Run(tt.init, func(t *testing.T) {
			t.Chdir(t.TempDir())
			mustSucceed(t, "init --zone gtm.contoso.com --node eastus=192.0.2.1 --node westeurope=192.0.2.2 "+tt.init)
			before := fileTexts("service.yaml") + "include: [teams/*.yaml]\n"
			write(t, ".", "service.yaml", before)
			os.Mkdir("teams", 0o755)
			service, location := "service add pay --file service.yaml "+tt.service, "location add japaneast --file service.yaml --node 192.0.2.3 "+tt.location
			mustSucceed(t, service+" --dry-run")
			for _, bad := range []string{" --hostname a..b", " --into other.yaml", " --into eastus-1.yaml"} {
				if code, _, _ := lineOf(strings.Fields(service + bad)...); code != exitRefused || fileTexts("service.yaml", "other.yaml") != before {
					t.Errorf("%s: got exit %d, want 1 and no change", bad, code)
				}
			}
			mustSucceed(t, service+" --into teams/pay.yaml --hostname pay.contoso.com")
			if got := effectiveSettings(t, "pay"); !strings.HasPrefix(got, "apply") {
				t.Errorf("got %s, want steering: apply", got)
			}
			original := fileTexts("service.yaml", "teams/pay.yaml")
			mustSucceed(t, location)
			mustSucceed(t, "check japaneast-1.yaml")
			if got := fileTexts("service.yaml"); strings.Contains(got, "pay") {
				t.Errorf("got\n%s\nwant the service only in its own file", got)
			}
			got := fileTexts("service.yaml", "teams/pay.yaml", "japaneast-1.yaml")
			for _, want := range append(strings.SplitAfter(before, "\n"), tt.want, "ns3.gtm", `"192.0.2.1:7946"`) {
				if !strings.Contains(got, want) {
					t.Errorf("got\n%s\nwant %q", got, want)
				}
			}
			if got := removeJapanEast(t); got != original {
				t.Errorf("after the removal: got\n%s\nwant\n%s", got, original)
			}
		})
	}
}

// removeJapanEast returns the texts that result from the deletions which a primary would list.
func removeJapanEast(t *testing.T) string {
	t.Helper()
	p, err := localplan.Open("service.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	plan := plandiff.Compiled{Service: &configs.Service{}, Bundle: p.Bundle}
	changes, err := resource.LocationRemoval(plan, "japaneast", func(a any) bool { return a == "192.0.2.3" })
	if err == nil {
		_, err = p.Add(changes, "")
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(p.Texts["service.yaml"]) + string(p.Texts["teams/pay.yaml"])
}

const twoServices = `name: www
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}]
locations:
  - {name: eastus, gateways: [{name: lb, addresses: [192.0.2.2]}]}
profiles:
  - {name: www, ttl: 20}
  - {name: pay, trafficRoutingMethod: Weighted, endpoints: [{name: japaneast, target: 192.0.2.3}]}
`

// The gateway profile uses all locations only while it lists no endpoints, so it must not get one.
func TestLocationAddEndpoints(t *testing.T) {
	longtest.SkipUnderRace(t)
	for flags, want := range map[string]string{
		"--target www.gtm.test.=192.0.2.4":              "addresses: [192.0.2.4]",
		"--target 192.0.2.4 --profile WWW.gtm.test.":    "addresses: [192.0.2.4]",
		"--target pay=192.0.2.4 --target pay=192.0.2.5": "{name: japaneast-3, location: japaneast, target: 192.0.2.5}",
	} {
		t.Chdir(t.TempDir())
		write(t, ".", "service.yaml", twoServices)
		mustSucceed(t, "location add japaneast --file service.yaml "+flags)
		if got := fileTexts("service.yaml"); !strings.Contains(got, want) || !strings.Contains(got, "{name: www, ttl: 20}") {
			t.Errorf("%s: got\n%s\nwant %q and no change to www", flags, got, want)
		}
	}
}

func TestServiceAddWritesTheShortForm(t *testing.T) {
	longtest.SkipUnderRace(t)
	const before = `name: www
zone: gtm.test
nameServers: [{name: ns1.example.net}]
locations:
  - {name: us-east-1, sku: {capacity: 1}}
  - {name: West Europe, sku: {capacity: 1}}
  - {name: japaneast, id: tokyo, sku: {capacity: 1}}
`
	const want = `services:
  - name: pay
    backends:
      - {region: us-east-1, url: "http://10.1.0.5:8080"}
      - {region: West Europe, url: "http://10.2.0.5:8080"}
      - {region: tokyo, url: "http://10.3.0.5:8080"}
    healthPath: /status
    hostnames: [pay.example.com]
    trafficRoutingMethod: Priority
`
	t.Chdir(t.TempDir())
	write(t, ".", "service.yaml", before)
	mustSucceed(t, "service add pay --file service.yaml --path /status --hostname pay.example.com --routing-method priority "+
		"--backend useast1=http://10.1.0.5:8080 --backend westeurope=http://10.2.0.5:8080 --backend japaneast=http://10.3.0.5:8080")
	if got := fileTexts("service.yaml"); got != before+want {
		t.Errorf("got\n%s\nwant\n%s", got, before+want)
	}
}

func TestServiceAddUsesTheAPIIfTheFileIsElsewhere(t *testing.T) {
	t.Chdir(t.TempDir())
	b, _ := configs.NewBundle("", []byte(twoServices), nil)
	server := fakeNode(t, map[string]any{
		"GET /v1/plan":          api.PlanState{Source: "file", File: "service.yaml"},
		"GET /v1/plan/document": api.Bundle{Document: string(b.Document)},
		"POST /v1/plan/edit":    changed(),
	})
	mustSucceed(t, "service add shop --target eastus=192.0.2.9 --server "+server)
}

func TestLocationAddRejectsFlags(t *testing.T) {
	for flag, want := range map[string]string{"--file=": "--file must name", "--like=a.yaml": "require --node"} {
		code, _, errs := lineOf("location", "add", "japaneast", flag, "--server", "unix://"+t.TempDir()+"/none.sock")
		if code != exitRefused || !strings.Contains(errs, want) {
			t.Errorf("%s: got exit %d and %q, want 1 and %q", flag, code, errs, want)
		}
	}
}
