package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/internal/testing/longtest"
)

// TestInitFlags: what is written passes check without a warning, and holds what
// was said.
func TestInitFlags(t *testing.T) {
	longtest.Mark(t)
	two := []string{"--zone", "gtm.example.com", "--node", "West US 2=203.0.113.10", "--node", "West Europe=198.51.100.7/10.0.0.4"}
	for _, tt := range []struct {
		name  string
		args  []string
		files []string
		want  []string // in all files together
	}{
		{
			"locations", append(two, "--target", "West US 2=203.0.113.20", "--target", "West Europe=198.51.100.20", "--protocol", "https", "--path", "/a?b=c:d"),
			[]string{"gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{`addresses: ["198.51.100.20"], port: 443, tls: true`, `path: "/a?b=c:d"`, `bind: "10.0.0.4:7946"`, `advertise: "198.51.100.7:7946"`, "primaryNode: westus2-1", "\n  learn: apply "},
		},
		{
			"host names", append(two, "--target", "West US 2=shop.example.net", "--plan-source", "API", "--port", "8443", "--protocol", "TCP"),
			[]string{"gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{`addresses: ["shop.example.net"], port: 8443}`, "disableGateway: true", "{name: westus2, location: West US 2}", "protocol: TCP,", "planSource: api"},
		},
		{
			"load balancers", append(two, "--target", "West US 2=us.alb.example", "--target", "West Europe=eu.alb.example", "--routing-method", "Priority", "--protocol", "HTTPS"),
			[]string{"gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{`addresses: ["us.alb.example"], port: 443, tls: true}`, `addresses: ["eu.alb.example"]`, "trafficRoutingMethod: Priority"},
		},
		{
			"host names and addresses outside the clouds",
			append(two, "--target", "West US 2=us.alb.example", "--target", "West US 2=203.0.113.20", "--target", "Lab=lab.example.net", "--coordinates", "Lab=50.1,8.7"),
			[]string{"gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{`addresses: ["lab.example.net"]`, `addresses: ["203.0.113.20"]`, "latitude: 50.1"},
		},
		{
			"two nodes in one location",
			[]string{
				"--zone", "gtm.example.com.", "--name", "shop", "--node", "Yes=203.0.113.10", "--node", "Yes=203.0.113.11", "--target", "Yes=203.0.113.20",
				"--coordinates", "Yes=50.1,8.7", "--routing-method", "weighted",
			},
			[]string{"gossip.key", "secrets.key", "service.yaml", "yes-1.yaml", "yes-2.yaml"},
			[]string{"latitude: 50.1", "name: shop", "trafficRoutingMethod: Weighted"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			if code, out, errs := lineOf(append([]string{"init", dir}, tt.args...)...); code != exitOK || errs != "" {
				t.Fatalf("got exit %d\n%s%s\nwant 0 without a warning", code, out, errs)
			}
			names, all := contents(t, dir)
			if diff := cmp.Diff(tt.files, names); diff != "" {
				t.Errorf("files (-want +got):\n%s", diff)
			}
			for _, want := range tt.want {
				if !strings.Contains(all, want) {
					t.Errorf("nothing of %q in\n%s", want, all)
				}
			}
		})
	}
}

// contents returns the names in a folder, and all texts together.
func contents(t *testing.T, dir string) (names []string, all string) {
	t.Helper()
	found, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found {
		data, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		names, all = append(names, f.Name()), all+string(data)
	}
	return names, all
}

// TestInitQuestions: a wrong answer is asked for again, and answers give what
// flags give.
func TestInitQuestions(t *testing.T) {
	longtest.Mark(t)
	asked, told := filepath.Join(t.TempDir(), "asked"), filepath.Join(t.TempDir(), "told")
	answers := strings.Join([]string{
		"nonsense", "gtm.example.com", "", // zone, name
		"", "Frankfurt", "203.0.113", "203.0.113.10", "http://x", "203.0.113.20", "91,0", "50.1,8.7",
		"West Europe", "", "198.51.100.20 198.51.100.21", "", // no machine there, no more locations
		"gopher", "https", "0", "8443", "/health", "192.0.2.53:53", "",
	}, "\n")
	var out, errs strings.Builder
	if code := run([]string{"init", asked}, strings.NewReader(answers), &out, &errs); code != exitOK {
		t.Fatalf("got exit %d\n%s", code, errs.String())
	}
	for _, want := range []string{`zone "nonsense"`, "still missing: --node, --target", `"203.0.113"`, `"http://x"`, `"91,0"`, `"gopher"`, `port "0"`} {
		if !strings.Contains(errs.String(), want) {
			t.Errorf("the questions say nothing of %s:\n%s", want, errs.String())
		}
	}
	code, _, said := lineOf("init", told, "--zone", "gtm.example.com", "--node", "Frankfurt=203.0.113.10", "--target", "Frankfurt=203.0.113.20", "--coordinates", "Frankfurt=50.1,8.7",
		"--target", "West Europe=198.51.100.20", "--target", "West Europe=198.51.100.21", "--protocol", "HTTPS", "--port", "8443", "--path", "/health", "--reference", "192.0.2.53:53")
	if code != exitOK {
		t.Fatal(said)
	}
	_, first := contents(t, asked)
	_, second := contents(t, told)
	if diff := cmp.Diff(first, second); diff != "" {
		t.Errorf("by questions and by flags:\n%s", diff)
	}
}

// TestInitRefusals: what cannot be used is told by flag or place, and nothing is
// written.
func TestInitRefusals(t *testing.T) {
	good := []string{"--zone", "gtm.example.com", "--node", "West US 2=203.0.113.10", "--target", "West US 2=203.0.113.20"}
	for _, tt := range []struct {
		args []string
		want string
	}{
		{nil, "want --zone, --node, --target"},
		{good[:4], "want --target"},
		{append(good, "--node", "West US 2"), `--node "West US 2": want LOCATION=VALUE`},
		{append(good, "--node", "West Europe=203.0.113.10"), "another node has it"},
		{append(good, "--target", "Mars=198.51.100.1"), `--coordinates of "Mars"`},
		{append(good, "--target", "West USA 2=198.51.100.1"), `"West USA 2", which is no cloud region (did you mean "West US 2"?)`},
		{append(good, "--target", "West US 2=198.51.100"), `--target "West US 2=198.51.100": target "198.51.100": want`},
		{append(good, "--protocol", "ICMP"), `--protocol "ICMP": want HTTP, HTTPS, TCP`},
		{append(good, "--protocol", "TCP"), `--port: port ""`},
		{append(good, "--plan-source", "api"), "--plan-source api with one node"},
		{append(good, "--zone", "gtm..com"), `service.yaml:4:7: zone: name "gtm..com"`},
		{append(good, "--reference", "resolver"), "node.yaml:"},
	} {
		dir := filepath.Join(t.TempDir(), "conf")
		code, _, errs := lineOf(append([]string{"init", dir}, tt.args...)...)
		if code != exitRefused || !strings.Contains(errs, tt.want) {
			t.Errorf("%q: got exit %d\n%s\nwant 1 and %s", tt.args, code, errs, tt.want)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%q: something was written", tt.args)
		}
	}
}

// TestInitKeeps: files that are there stay, and keys stay even with --force.
func TestInitKeeps(t *testing.T) {
	longtest.Mark(t)
	dir := t.TempDir()
	args := []string{
		"init", dir, "--zone", "gtm.example.com", "--node", "West US 2=203.0.113.10", "--node", "West Europe=198.51.100.7",
		"--target", "West US 2=203.0.113.20", "--target", "West Europe=198.51.100.20",
	}
	if code, _, errs := lineOf(args...); code != exitOK {
		t.Fatal(errs)
	}
	_, before := contents(t, dir)
	if code, _, errs := lineOf(args...); code != exitRefused || !strings.Contains(errs, "service.yaml") {
		t.Errorf("again: got exit %d, %s", code, errs)
	}
	write(t, dir, "service.yaml", "edited")
	if code, _, errs := lineOf(append(args, "--force")...); code != exitOK {
		t.Fatal(errs)
	}
	if _, after := contents(t, dir); after != before {
		t.Errorf("with --force: %s", cmp.Diff(before, after))
	}
	if info, err := os.Stat(filepath.Join(dir, "gossip.key")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("gossip.key: got %v, %v, want mode 0600", info, err)
	}
}
