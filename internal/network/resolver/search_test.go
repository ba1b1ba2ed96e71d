package resolver

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/internal/testing/clocktest"
)

func TestCandidates(t *testing.T) {
	const kubernetes = "search ns.svc.local svc.local\noptions timeout:1 ndots:5\n"
	for _, test := range []struct{ conf, hostname, name, want string }{
		{kubernetes, "", "orders", "[orders.ns.svc.local. orders.svc.local. orders.]"},
		{kubernetes, "", "a.test", "[a.test.ns.svc.local. a.test.svc.local. a.test.]"},
		{kubernetes, "", "a.test.", "[a.test.]"},
		{"search corp.test.", "", "a.test", "[a.test. a.test.corp.test.]"},
		{"search corp.test\noptions ndots:0", "", "a", "[a. a.corp.test.]"},
		{"search one.test\ndomain two.test # three.test", "", "a", "[a.two.test. a.]"},
		{"", "vm.corp.test", "a", "[a.corp.test. a.]"},
		{"search .", "vm.corp.test", "a", "[a.]"},
		{"search bad..name ok.test ok.test\noptions ndots:x", "", "a", "[a.ok.test. a.]"},
	} {
		if got := fmt.Sprint(parseSearchList(test.conf, test.hostname).candidates(dnswire.Name(test.name))); got != test.want {
			t.Errorf("%s with %q: got %s, want %s", test.name, test.conf, got, test.want)
		}
	}
}

// likeHost returns options with the given resolv.conf and hosts file.
func likeHost(t *testing.T, conf, hosts string) Options {
	t.Helper()
	dir := t.TempDir()
	o := Options{LikeHost: true, ResolvConf: filepath.Join(dir, "resolv.conf"), HostsFile: filepath.Join(dir, "hosts"), Interval: time.Minute}
	for path, text := range map[string]string{o.ResolvConf: conf, o.HostsFile: hosts} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return o
}

func TestSearch(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		answers := map[string]string{
			"":                      "rcode=NXDOMAIN" + soa,
			"app.one.test. A":       "app.one.test. 5 A 192.0.2.1",
			"app.two.test. A":       "app.two.test. 5 A 192.0.2.2",
			"app.two.test. AAAA":    "app.two.test. 5 AAAA 2001:db8::2",
			"app. A":                "app. 5 A 192.0.2.3",
			"second.one.test. A":    "rcode=SERVFAIL",
			"second.two.test. A":    "second.two.test. 5 A 192.0.2.4",
			"public.one.test. A":    "silent",
			"public.one.test. AAAA": "silent",
			"public. A":             "public. 5 A 192.0.2.5",
			"listed.one.test. A":    "listed.one.test. 5 A 192.0.2.6",
		}
		o := likeHost(t, "search one.test two.test\n", "# comment\n192.0.2.7 other LISTED # x\n2001:db8::7 listed\nnonsense app\n")
		r := newFake(t, &fakeNet{serve: zone(answers)}, o)
		check := func(name dnswire.Name, want string) {
			t.Helper()
			if got, kind := lookup(t, r, name); fmt.Sprint(got.Addrs) != want {
				t.Errorf("%s: got %v and %v, want %s", name, got.Addrs, kind, want)
			}
		}
		check("app", "[192.0.2.1]")
		check("app.", "[192.0.2.3]")
		check("second", "[192.0.2.4]")
		check("public", "[192.0.2.5]")
		check("listed", "[192.0.2.7 2001:db8::7]")
		check("missing", "[]")

		answers["app.one.test. A"] = "rcode=SERVFAIL"
		if err := os.WriteFile(o.HostsFile, []byte("192.0.2.8 second\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		after(2 * time.Minute)
		check("app", "[192.0.2.1]") // a failure must not move the name to another domain
		check("second", "[192.0.2.8]")
	})
}
