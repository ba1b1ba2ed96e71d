package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/cmd/meridian/setup"
	"meridian/internal/testing/longtest"
)

// TestInitFlags checks that the files reflect the flags and produce no warnings.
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
			[]string{`addresses: ["198.51.100.20"], port: 443, tls: true`, `path: "/a?b=c:d"`, `bind: "10.0.0.4:7946"`, `advertise: "198.51.100.7:7946"`, "primaryNode: westus2-1"},
		},
		{
			"host names", append(two, "--target", "West US 2=shop.example.net", "--plan-source", "API", "--port", "8443", "--protocol", "TCP"),
			[]string{"gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{`addresses: ["shop.example.net"], port: 8443}`, "disableGateway: true", "{name: westus2, location: West US 2}", "protocol: TCP\n", "planSource: api"},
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
		{
			"DNS only with a public dashboard", append(two, "--target", "West US 2=203.0.113.20", "--dashboard", "https"),
			[]string{"ca.crt", "generated.crt", "generated.key", "gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{
				`listen: "10.0.0.4:8053"`, "tls: {certificate: generated.crt, key: generated.key}",
			},
		},
		{
			"gateways with ACME",
			append(two, "--backend", "West US 2=http://10.0.1.5:8080/v1", "--backend", "West Europe=app.internal", "--acme-agree-terms", "--acme-email", "ops@example.com", "--hostname", "api.example.com"),
			[]string{"gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{
				`url: "http://10.0.1.5:8080/v1"`, `url: "http://app.internal:80"`, "region: West Europe", "termsAgreed: true", "{name: api.example.com, dns: cname}",
				"\"10.0.0.4:443\"\n      tls: true\n  redirectToHttps: true", `advertise: ["198.51.100.7"]`, `listen: "127.0.0.1:8053"`, "auth: required",
			},
		},
		{
			"gateways without TLS, beside their backends",
			[]string{"--zone", "gtm.example.com", "--node", "us-east-1=203.0.113.10", "--backend", "us-east-1=http://localhost:3000", "--tls", "none", "--node", "us-east-1=203.0.113.11"},
			[]string{"gossip.key", "secrets.key", "service.yaml", "useast1-1.yaml", "useast1-2.yaml"},
			[]string{"\"203.0.113.10:80\"\n", `allow: ["127.0.0.1", "::1"]`, "sku: {capacity: 2}"},
		},
		{
			"gateways that only connect to check their backends",
			append(two, "--backend", "West US 2=http://10.0.1.5:9001", "--tls", "none", "--protocol", "tcp"),
			[]string{"gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{`url: "http://10.0.1.5:9001"`, "probe: {protocol: TCP}"},
		},
		{
			"local trial without gateways",
			[]string{"--local", "--zone", "gtm.test", "--node", "westus2=127.0.0.11", "--node", "westeurope=127.0.0.12", "--target", "westus2=127.0.0.1"},
			[]string{"gossip.key", "secrets.key", "service.yaml", "westeurope-1.yaml", "westus2-1.yaml"},
			[]string{`listen: ["127.0.0.12:5300"]`, `peer: "127.0.0.12:7947"`, "dataDir: data/westeurope-1"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := shortTempDir(t)
			if code, out, errs := lineOf(append([]string{"init", dir}, tt.args...)...); code != exitOK || errs != "" {
				t.Fatalf("got exit %d\n%s%s\nwant 0 without a warning", code, out, errs)
			}
			names, all := contents(t, dir)
			if diff := cmp.Diff(tt.files, names); diff != "" {
				t.Errorf("files (-want +got):\n%s", diff)
			}
			for _, want := range tt.want {
				if !strings.Contains(all, want) {
					t.Errorf("%q is not in\n%s", want, all)
				}
			}
			if slices.Contains(tt.args, "--backend") && strings.Contains(all, "gateways:") {
				t.Errorf("backends must not be listed under gateways:\n%s", all)
			}
		})
	}
}

// shortTempDir returns a directory whose path is short enough for a unix socket.
func shortTempDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "init")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// contents returns the names of the files in a directory, and their contents joined.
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

// TestInitQuestions checks that a question is repeated after an invalid reply, and
// that replies produce the same files as flags.
func TestInitQuestions(t *testing.T) {
	longtest.Mark(t)
	asked, told := filepath.Join(t.TempDir(), "asked"), filepath.Join(t.TempDir(), "told")
	answers := strings.Join([]string{
		"nonsense", "gtm.example.com", "", "", // zone, name, setup
		"", "Frankfurt", "203.0.113", "203.0.113.10", "ftp://x", "203.0.113.20", "91,0", "50.1,8.7",
		"West Europe", "", "198.51.100.20 198.51.100.21", "", // no machine there, no more locations
		"gopher", "https", "0", "8443", "/health", "192.0.2.53:53", "", "",
	}, "\n")
	var out, errs strings.Builder
	if code := run([]string{"init", asked}, strings.NewReader(answers), &out, &errs); code != exitOK {
		t.Fatalf("got exit %d\n%s", code, errs.String())
	}
	for _, want := range []string{`zone "nonsense"`, "at least one Meridian node", `"203.0.113"`, `"ftp://x"`, `"91,0"`, `"gopher"`, `port "0"`} {
		if !strings.Contains(errs.String(), want) {
			t.Errorf("the questions say nothing of %s:\n%s", want, errs.String())
		}
	}
	code, _, said := lineOf("init", told, "--zone", "gtm.example.com", "--node", "Frankfurt=203.0.113.10", "--target", "Frankfurt=203.0.113.20", "--coordinates", "Frankfurt=50.1,8.7",
		"--target", "West Europe=198.51.100.20", "--target", "West Europe=198.51.100.21", "--protocol", "HTTPS", "--port", "8443", "--path", "/health", "--reference", "192.0.2.53:53")
	if code != exitOK {
		t.Fatal(said)
	}
	for _, dir := range []string{asked, told} {
		if names, all := contents(t, dir); !slices.Contains(names, "secrets.key") || !strings.Contains(all, "secretsKeyFile: secrets.key") {
			t.Errorf("got %v, want a node with a secrets key, which DNSSEC needs", names)
		}
		write(t, dir, "secrets.key", "") // random
	}
	_, first := contents(t, asked)
	_, second := contents(t, told)
	if diff := cmp.Diff(first, second); diff != "" {
		t.Errorf("by questions and by flags:\n%s", diff)
	}
}

func TestInitQuestionsAboutGateways(t *testing.T) {
	longtest.Mark(t)
	prompted, flagged := t.TempDir(), t.TempDir()
	replies := strings.Join([]string{
		"gtm.example.com", "", "proxy", "gateways", "api.example.com",
		"westus2", "203.0.113.10", "10.0.1.5", "", "", "8080", "/ready", "192.0.2.53:53", "", "ops@example.com", "no", "yes", "",
	}, "\n")
	var out, errs strings.Builder
	if code := run([]string{"init", prompted}, strings.NewReader(replies), &out, &errs); code != exitOK || !strings.Contains(errs.String(), "only issued if you agree") {
		t.Fatalf("got exit %d\n%s", code, errs.String())
	}
	if code, _, errs := lineOf("init", flagged, "--zone", "gtm.example.com", "--node", "westus2=203.0.113.10", "--backend", "westus2=http://10.0.1.5:8080", "--path", "/ready",
		"--reference", "192.0.2.53:53", "--hostname", "api.example.com", "--acme-email", "ops@example.com", "--acme-agree-terms"); code != exitOK {
		t.Fatal(errs)
	}
	for _, dir := range []string{prompted, flagged} {
		write(t, dir, "secrets.key", "") // random
	}
	_, first := contents(t, prompted)
	_, second := contents(t, flagged)
	if diff := cmp.Diff(first, second); diff != "" {
		t.Errorf("files (-prompts +flags):\n%s", diff)
	}
}

func TestInitQuestionsAboutKubernetes(t *testing.T) {
	longtest.Mark(t)
	prompted, flagged := t.TempDir(), t.TempDir()
	replies := strings.Join([]string{
		"gtm.example.com", "", "", "", // zone, name, setup, host names
		"westus2", "203.0.113.10", "shop.shop.svc", "westeurope", "198.51.100.7", "shop.shop.svc", "",
		"", "8080", "", "not an address", "203.0.113.11", "eu.example.com", "meridian", "meridian:1.0", "none", "", "",
	}, "\n")
	var out, errs strings.Builder
	if code := run([]string{"init", prompted, "--kubernetes"}, strings.NewReader(replies), &out, &errs); code != exitOK {
		t.Fatalf("got exit %d\n%s", code, errs.String())
	}
	if code, _, errs := lineOf("init", flagged, "--kubernetes", "--zone", "gtm.example.com", "--image", "meridian:1.0", "--tls", "none",
		"--node", "westus2=203.0.113.10", "--cluster-address", "westus2=203.0.113.11", "--backend", "westus2=http://shop.shop.svc:8080",
		"--node", "westeurope=198.51.100.7", "--cluster-address", "westeurope=eu.example.com", "--backend", "westeurope=http://shop.shop.svc:8080"); code != exitOK || errs != "" {
		t.Fatal(errs)
	}
	for _, dir := range []string{prompted, flagged} { // the keys are random
		write(t, dir, "gossip.key", "")
		write(t, dir, "secrets.key", "")
	}
	_, first := contents(t, prompted)
	_, second := contents(t, flagged)
	if diff := cmp.Diff(first, second); diff != "" {
		t.Errorf("files (-prompts +flags):\n%s", diff)
	}
	if got := strings.Count(first, "resolve: kubernetes"); got != 1 {
		t.Errorf("got %d backends for a Service that both locations have, want 1", got)
	}
}

// TestInitServiceInSomeLocations checks that no gateway looks for a Service that its
// cluster does not have.
func TestInitServiceInSomeLocations(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir := t.TempDir()
	if code, _, errs := lineOf("init", dir, "--kubernetes", "--zone=gtm.example.com", "--image=meridian:1.0", "--tls=none",
		"--node=westus2=192.0.2.1", "--cluster-address=westus2=192.0.2.2", "--backend=westus2=http://shop.us.svc",
		"--node=eastus=192.0.2.3", "--cluster-address=eastus=192.0.2.4", "--backend=eastus=http://shop.us.svc",
		"--node=westeurope=192.0.2.5", "--cluster-address=westeurope=192.0.2.6", "--backend=westeurope=http://shop.eu.svc"); code != exitOK {
		t.Fatal(errs)
	}
	_, text := contents(t, dir)
	for want, n := range map[string]int{"    region: ": 3, `backendNamespaces: ["us"]`: 2, `backendNamespaces: ["eu"]`: 1} {
		if got := strings.Count(text, want); got != n {
			t.Errorf("got %q %d times, want %d", want, got, n)
		}
	}
}

// TestInitCertificateFiles uses the certificate that one run generates as the user's
// own certificate in others.
func TestInitCertificateFiles(t *testing.T) {
	longtest.Mark(t)
	base := []string{"--zone", "gtm.example.com", "--node", "westus2=203.0.113.10", "--backend", "westus2=10.0.1.5", "--reference", "192.0.2.53:53"}
	source, dir := t.TempDir(), filepath.Join(t.TempDir(), "my conf")
	if code, _, errs := lineOf(slices.Concat([]string{"init", source}, base,
		[]string{"--tls", "private-ca", "--zone", "other.test", "--hostname", "ns1.gtm.example.com", "--hostname", "www.gtm.example.com."})...); code != exitOK {
		t.Fatal(errs)
	}
	args := slices.Concat([]string{"init", dir, "--certificate", source + "/generated.crt", "--key", source + "/generated.key"}, base)
	for want, more := range map[string][]string{
		"but not for api.example.com":          {"--hostname", "api.example.com"},
		"but not for shop.gtm.example.com":     {"--name", "shop"},
		"reading --certificate and --key: tls": {"--certificate", source + "/ca.crt"},
	} {
		if code, _, errs := lineOf(slices.Concat(args, more)...); code != exitRefused || !strings.Contains(errs, want) {
			t.Errorf("%q: got exit %d, %s; want %s", more, code, errs, want)
		}
	}
	code, out, errs := lineOf(append(args, "--dashboard", "https")...)
	if code != exitOK || !strings.Contains(out, "https://ns1.gtm.example.com:8053") || !strings.Contains(out, " '"+dir+"/tls.key' ") {
		t.Fatalf("got exit %d\n%s%s", code, out, errs)
	}
	names, all := contents(t, dir)
	if diff := cmp.Diff([]string{"node.yaml", "secrets.key", "service.yaml", "tls.crt", "tls.key"}, names); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
	if !strings.Contains(all, "      key: tls.key") || !strings.Contains(all, "validateCertificateChain: false") {
		t.Errorf("want gateways with tls.key, and health checks that accept its private CA:\n%s", all)
	}
	if info, err := os.Stat(filepath.Join(dir, "tls.key")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("tls.key: got %v, %v, want mode 0600", info, err)
	}
}

// TestInitRefusals checks that errors name the flag or line, and that nothing is written.
func TestInitRefusals(t *testing.T) {
	longtest.SkipUnderRace(t)
	good := []string{"--zone", "gtm.example.com", "--node", "West US 2=203.0.113.10", "--target", "West US 2=203.0.113.20"}
	gateways := []string{"--zone", "gtm.example.com", "--node", "West US 2=203.0.113.10", "--backend", "West US 2=10.0.1.5"}
	kubernetes := slices.Clip(append(gateways, "--kubernetes", "--tls", "none", "--image", "meridian:v1"))
	for _, tt := range []struct {
		args []string
		want string
	}{
		{nil, "pass --zone, --node, --target or --backend"},
		{good[:4], "pass --target or --backend"},
		{append(good, "--node", "West US 2"), `--node "West US 2": must have the form LOCATION=VALUE`},
		{append(good, "--node", "West Europe=203.0.113.10"), "another node already has the address"},
		{append(good, "--target", "Mars=198.51.100.1"), `--coordinates for "Mars"`},
		{append(good, "--target", "West USA 2=198.51.100.1"), `"West USA 2", which is not a known cloud region (did you mean "West US 2"?)`},
		{append(good, "--target", "West US 2=198.51.100"), `--target "West US 2=198.51.100": "198.51.100" must be an IP address`},
		{append(good, "--protocol", "ICMP"), `--protocol: "ICMP" must be one of HTTP, HTTPS, TCP`},
		{append(good, "--protocol", "TCP"), `--port: a port is required`},
		{append(good, "--plan-source", "api"), "--plan-source api needs at least two nodes"},
		{append(good, "--zone", "gtm..com"), `service.yaml:4:7: zone: `},
		{append(good, "--backend", "West US 2=10.0.1.5"), "--target and --backend cannot be combined"},
		{append(good, "--tls", "private-ca"), "no effect in a DNS-only setup"},
		{append(good, "--local"), "each node needs one loopback address"},
		{gateways, "pass --tls"},
		{append(gateways, "--tls", "acme"), "pass --acme-agree-terms"},
		{append(gateways, "--acme-agree-terms", "--zone", "gtm.test"), "only works for public domain names"},
		{append(gateways, "--key", "a.key"), "pass both --certificate and --key"},
		{append(gateways, "--tls", "none", "--key", "a.key"), "cannot be used with --tls none"},
		{append(gateways, "--backend", "West US 2=ftp://a"), "must be an http or https URL"},
		{append(gateways, "--tls", "none", "--backend", "West Europe=10.0.2.5"), `"West Europe" has no node`},
		{append(gateways, "--tls", "none", "--backend", "West US 2=203.0.113.10"), "which Meridian needs"},
		{append(gateways, "--tls", "none", "--backend", "West US 2=http://203.0.113.10:8053"), "which Meridian needs"},
		{append(gateways, "--tls", "private-ca", "--backend", "West US 2=http://10.0.0.9", "--hostname", "bücher.test"), "xn-- form"},
		{[]string{"--zone", "gtm.test", "--node", "westus2=203.0.113.10", "--backend", "westus2=http://10.0.0.9", "--port", "81"}, "--port and --protocol apply only"},
		{[]string{"--zone", "gtm.test", "--node", "westus2=203.0.113.10", "--backend", "westus2=http://10.0.0.9", "--protocol", "TCP", "--path", "/a"}, "--path cannot be used"},
		{append(gateways, "--tls", "none", "--protocol", "TCP", "--port", "5432"), "HTTP and HTTPS servers only"},
		{append(good, "--reference", "resolver"), "node.yaml:"},
		{append(good, "--image", "meridian:v1"), "require --kubernetes"},
		{append(good, "--kubernetes"), "pass --image"},
		{append(good, "--kubernetes", "--image", "meridian:v1", "--target", "westus2=shop.shop.svc"), "a Service's internal name"},
		{append(kubernetes, "--image", "example.com:5000/meridian"), "must have the form REPOSITORY:TAG"},
		{append(kubernetes, "--local"), "--local cannot be used"},
		{append(kubernetes, "--dashboard", "https"), "admin.tlsSecret"},
		{append(kubernetes, "--node", "westus2=203.0.113.11"), "already has the address of its DNS load balancer"},
		{append(kubernetes, "--node", "westeurope=198.51.100.7"), `--cluster-address for "westeurope"`},
		{append(kubernetes, "--cluster-address", "westus2=a.example.com:70000"), "with an optional port"},
		{append(kubernetes, "--cluster-address", "westus2=us.gtm.example.com."), "must be outside the zone"},
		{append(kubernetes, "--cluster-address", "westus2=lb.example.", "--cluster-address", "westeurope=lb.example"), "another location already has"},
		{append(kubernetes, "--cluster-address", "westus2=us.gtm.example.com"), "must be outside the zone"},
		{append(kubernetes, "--cluster-address", "westus2=192.0.2.1", "--cluster-address", "westeurope=192.0.2.1:7946"), "another location already has"},
		{append(kubernetes, "--node=eastus=192.0.2.1", "--cluster-address=eastus=192.0.2.2", "--cluster-address=westus2=192.0.2.1"), "--node address of another location"},
		{append(kubernetes, "--backend", "westus2=http://shop"), "NAME.NAMESPACE.svc"},
		{append(kubernetes, "--reference", "resolver"), "must be IP:PORT"},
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

// TestInitKeeps checks that only --force overwrites files, and never the cluster's keys.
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

func TestNoCNAMEForAnApex(t *testing.T) {
	for apex, hosts := range map[bool]string{
		true:  "example.com Example.NET. example.co.uk corp.example.com shop.internal",
		false: "www.example.com www.example.co.uk *.example.com *.internal orp.example.com a.corp.example.com",
	} {
		for host := range strings.FieldsSeq(hosts) {
			got := setup.HostRecord(host, "www.gtm.corp.example.com", "gtm.Corp.example.com.")
			if (got[0] == ';') != apex {
				t.Errorf("%s: got %q, want a comment: %v", host, got, apex)
			}
		}
	}
}
