package main

import (
	"os"
	"strings"
	"testing"

	"meridian/cmd/meridian/localplan"
	"meridian/cmd/meridian/yamledit"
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
		{gateways + "--tls none", gateways, region, "{id: japaneast-backend1}"},
		{gateways + "--tls none", gateways + "--protocol TCP", region, "protocol: TCP"},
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
			for _, want := range append(strings.SplitAfter(before, "\n"), tt.want, "ns3.gtm", "{name: japaneast, location: japaneast", `"192.0.2.1:7946"`) {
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

func TestDeleteYAML(t *testing.T) {
	for _, text := range []string{ // the deleted text is between « and »
		"a:\n- b: 1«\n- c:\n  - d\n  e: 1»\n# next\n- f: 1\n",
		"a:\r\n  - b: 1«\r\n  - {c: 1} # c»\r\ne: 1\r\n",
		"a: [{b: 1}«, {c: 1}»] # a",
	} {
		head, rest, _ := strings.Cut(text, "«")
		deleted, tail, _ := strings.Cut(rest, "»")
		if got, err := yamledit.Delete([]byte(head+deleted+tail), "a[1]"); err != nil || string(got) != head+tail {
			t.Errorf("got %q and error %v, want %q", got, err, text)
		}
	}
}

func TestAppendYAML(t *testing.T) {
	for _, want := range []string{ // the inserted text is between « and »
		"«a:\n  - {id: x}\n»",
		"b: 1«\na:\n  - {id: x}\n»",
		"a:\n- b: |\n    - c\n\n    # d«\n- {id: x}»\n\n# next\ne: 1\n",
		"\ufeffa: &l\r\n    - b # c«\r\n    - {id: x}»\r\n",
		"a: [«{id: x}»]",
		"a: [it's, \"]\",« {id: x}» # ]\n ]",
		`{"é":1,"a":[{"b":"]"}«, {"id":"x"}»]}`,
		`{"b":1«, "a": [{"id":"x"}]»}`,
	} {
		head, rest, _ := strings.Cut(want, "«")
		added, tail, _ := strings.Cut(rest, "»")
		if got, err := yamledit.Append([]byte(head+tail), "a", map[string]any{"id": "x"}); err != nil || string(got) != head+added+tail {
			t.Errorf("got %q and error %v, want %q", got, err, want)
		}
	}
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

func TestLocationAddRejectsFlags(t *testing.T) {
	for flag, want := range map[string]string{"--file=": "--file must name", "--like=a.yaml": "require --node"} {
		code, _, errs := lineOf("location", "add", "japaneast", flag, "--server", "unix://"+t.TempDir()+"/none.sock")
		if code != exitRefused || !strings.Contains(errs, want) {
			t.Errorf("%s: got exit %d and %q, want 1 and %q", flag, code, errs, want)
		}
	}
}
