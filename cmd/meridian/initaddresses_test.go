package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
)

const (
	dualStackUS = "--node=us-east-1=203.0.113.10/10.0.1.4+2001:db8:1::10"
	dualStackEU = "--node=eu-west-1=2001:db8:2::10+198.51.100.7/10.0.2.4"
)

func wantAll(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}
}

func TestInitAddresses(t *testing.T) {
	longtest.Mark(t)
	gateways := []string{"--tls=private-ca", "--backend=us-east-1=http://10.0.1.5", "--backend=eu-west-1=http://10.0.2.5"}
	for _, tt := range []struct {
		name       string
		args, want []string
	}{
		{"private peering", append(gateways, dualStackEU, dualStackUS, "--private-peering"), []string{
			`advertise: "10.0.1.4:7946"`, `advertise: "10.0.2.4:7946"`, `join: ["10.0.1.4:7946"]`, `join: ["10.0.2.4:7946"]`,
			`advertise: ["203.0.113.10", "2001:db8:1::10"]`, "on their private network",
		}},
		{
			"private peering without gateways",
			[]string{dualStackUS, dualStackEU, "--target=us-east-1=203.0.113.5", "--private-peering"},
			[]string{"[2001:db8:1::10]:53\"]\n  advertise: [\"203.0.113.10\", \"2001:db8:1::10\"]"},
		},
		{"dual stack", append(gateways, dualStackUS, dualStackEU), []string{
			`listen: ["10.0.1.4:53", "[2001:db8:1::10]:53"]`, `address: "[2001:db8:1::10]:80"`,
			"\"[2001:db8:1::10]:443\"\n      tls: true\n      certificate", "\"10.0.1.4:443\"\n      tls: true\n      certificate",
			`addresses: ["203.0.113.10", "2001:db8:1::10"]`, `join: ["198.51.100.7:7946"]`, "AAAA 2001:db8:2::10",
		}},
		{"one node has only IPv6", append(gateways, dualStackUS, "--node=eu-west-1=2001:db8:2::10"), []string{
			`bind: "[2001:db8:1::10]:7946"`, `join: ["[2001:db8:1::10]:7946"]`, `join: ["[2001:db8:2::10]:7946"]`,
		}},
		{"IPv6 only", append(gateways, "--node=us-east-1=2001:db8:1::10", "--node=eu-west-1=2001:db8:2::10"), []string{
			`listen: ["[2001:db8:1::10]:53"]`, "dig @2001:db8:1::10 www.gtm.example.com AAAA",
		}},
		{"no common family", append(gateways, "--node=us-east-1=203.0.113.10", "--node=eu-west-1=2001:db8:2::10"), []string{
			"warning: the nodes have no address family in common",
		}},
		{"dual-stack target", []string{dualStackUS, dualStackEU, "--target=us-east-1=203.0.113.5+2001:db8:1::5"}, []string{
			`{name: useast1-www1, addresses: ["203.0.113.5", "2001:db8:1::5"], port: 80}`, "www.gtm.example.com\n",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			code, out, errs := lineOf(append([]string{"init", dir, "--zone=gtm.example.com"}, tt.args...)...)
			if code != exitOK || errs != "" && !strings.HasPrefix(tt.want[0], "warning") {
				t.Fatalf("got exit %d\n%s", code, errs)
			}
			_, files := contents(t, dir)
			wantAll(t, files+strings.Join(strings.Fields(out), " ")+out+errs, tt.want...)
		})
	}
}

func TestInitRefusesAddresses(t *testing.T) {
	for want, args := range map[string][]string{
		"one IPv4 and one IPv6":         {"--node=eu-west-1=198.51.100.7+198.51.100.8"},
		"already has the address 2001:": {"--node=eu-west-1=198.51.100.7+2001:db8:1::10"},
		`"" is not the IP address`:      {"--target=us-east-1=203.0.113.6+"},
		"only the addresses that":       {"--target=us-east-1=203.0.113.6/10.0.1.6+2001:db8::6"},
		"at least two nodes":            {"--private-peering"},
		"PUBLIC_IP/PRIVATE_IP":          {"--private-peering", "--node=eu-west-1=198.51.100.7"},
		"both have 10.0.1.4":            {"--private-peering", "--node=eu-west-1=198.51.100.7/10.0.1.4"},
		"give one address":              {"--kubernetes"},
	} {
		base := []string{"init", t.TempDir(), "--zone=gtm.example.com", dualStackUS, "--target=us-east-1=203.0.113.5"}
		if code, _, errs := lineOf(slices.Concat(base, args)...); code != exitRefused || !strings.Contains(errs, want) {
			t.Errorf("%q: got exit %d, %s; want %s", args, code, errs, want)
		}
	}
}

func TestInitAsksAboutPeering(t *testing.T) {
	longtest.SkipUnderRace(t)
	replies := strings.Join([]string{
		"gtm.example.com", "", "dns", "us-east-1", "203.0.113.10/10.0.1.4", "203.0.113.5+2001:db8:1::5",
		"eu-west-1", "198.51.100.7/10.0.2.4", "198.51.100.5", "", "", "", "", "",
	}, "\n")
	for reply, want := range map[string]string{"yes\n": "10.0.2.4", "\n": "198.51.100.7"} {
		dir := t.TempDir()
		var out, errs strings.Builder
		if code := run([]string{"init", dir}, strings.NewReader(replies+reply+"no\n"), &out, &errs); code != exitOK {
			t.Fatalf("reply %q: got exit %d\n%s", reply, code, errs.String())
		}
		_, files := contents(t, dir)
		wantAll(t, files, `join: ["`+want+`:7946"]`, `["203.0.113.5", "2001:db8:1::5"]`)
	}
}

func TestAddedNodeUsesClusterNetwork(t *testing.T) {
	longtest.SkipUnderRace(t)
	for flag, want := range map[string]string{"--private-peering": "10.0.3.4", "--private-peering=false": "192.0.2.10"} {
		dir := t.TempDir()
		for _, args := range [][]string{
			{"init", dir, "--zone=gtm.example.com", dualStackUS, dualStackEU, "--target=us-east-1=203.0.113.5", flag},
			{
				"location", "add", "ap-northeast-1", "--node=2001:db8:3::10+192.0.2.10/10.0.3.4", "--target=192.0.2.5",
				"--file", filepath.Join(dir, "service.yaml"),
			},
		} {
			if code, _, errs := lineOf(args...); code != exitOK {
				t.Fatalf("%q: %s", args, errs)
			}
		}
		_, files := contents(t, dir)
		wantAll(t, files, `advertise: "`+want+`:7946"`, `listen: ["[2001:db8:3::10]:53", "10.0.3.4:53"]`)
	}
}
