package nameserver

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/dnsserver"
	"meridian/internal/testing/dnstest"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
)

const document = nodetest.Header + `
profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1, alwaysServe: Enabled}]}]
`

func options(f *nodetest.Fixture, listen string) Options {
	return Options{
		Config: nodefile.DNS{Listen: []string{listen}}, Serve: true,
		Serving: func() (*snapshot.Live, error) { return nil, api.Errorf(api.Unavailable, "no plan") },
		Group:   f.Group, State: f.State, Startup: f.Startup, Logger: f.Logger, Registerer: f.Registry,
	}
}

func TestAnswersPublishedView(t *testing.T) {
	f := nodetest.New(t)
	s, err := newBound(options(f, "127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	f.Publisher(t, document, publisher.Hooks{Swap: s.Publish})
	s.Start()
	query, err := dnstest.Query("A shop.gtm.test")
	if err != nil {
		t.Fatal(err)
	}
	reply, err := dnstest.TCP(s.Addrs()[0], query, 30*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := dnstest.Show(reply); err != nil || !strings.Contains(got, "192.0.2.1") {
		t.Errorf("got %s, %v; want 192.0.2.1", got, err)
	}
	if got, want := s.localPort(), s.Addrs()[0].Port(); got != want {
		t.Errorf("got port %d for checks on loopback, want %d", got, want)
	}
}

func TestWithoutRole(t *testing.T) {
	f := nodetest.New(t)
	o := options(f, "127.0.0.1:0")
	o.Serve = false
	s, err := newBound(o)
	if err != nil {
		t.Fatal(err)
	}
	f.Publisher(t, document, publisher.Hooks{Swap: s.Publish})
	s.Start()
	if s.Server() != nil || len(s.Addrs()) != 0 || s.Delegation() == nil {
		t.Errorf("got server %v on %v, want only the delegation check", s.Server(), s.Addrs())
	}
}

func TestAddressInUse(t *testing.T) {
	first, err := newBound(options(nodetest.New(t), "127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = newBound(options(nodetest.New(t), first.Addrs()[0].String()))
	if !errors.Is(err, syscall.EADDRINUSE) || !strings.Contains(err.Error(), "ss -lunpt") {
		t.Errorf("got %v, want EADDRINUSE with advice", err)
	}
}

func TestStubListens(t *testing.T) {
	for address, want := range map[string]bool{"3500007F:0035": true, "7F000035:0035": true, "0100007F:0035": false, "3500007F:0036": false} {
		path := filepath.Join(t.TempDir(), "udp")
		if err := os.WriteFile(path, []byte("  sl  local_address rem_address\n  12: "+address+" 00000000:0000 07\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := stubListens(path); got != want {
			t.Errorf("%s: got %t, want %t", address, got, want)
		}
	}
}

// TestCookieSecretSurvivesRestart checks that a standalone node stores its secret.
func TestCookieSecretSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	secretIn := func(dir string) dnsserver.CookieSecret {
		f := nodetest.Open(t, dir)
		defer f.Stop(t)
		secrets, err := cookieSecrets(new(options(f, "")))
		if err != nil {
			t.Fatal(err)
		}
		return secrets.Current
	}
	if first := secretIn(dir); first != secretIn(dir) || first == secretIn(t.TempDir()) {
		t.Error("want the same secret after a restart, and a different one on another node")
	}
}

func TestParseCookies(t *testing.T) {
	one, two := strings.Repeat("01", 16), strings.Repeat("02", 16)
	got, err := parseCookies("f", one+"\n"+two+"\n")
	if err != nil || got.Current[0] != 1 || len(got.Others) != 1 || got.Others[0][0] != 2 {
		t.Errorf("got %v, %v; want the first secret as current and the second as accepted", got, err)
	}
	for text, want := range map[string]string{
		"": "no usable cookie secret", strings.Repeat("0", 32): "no usable cookie secret", one + "\nabcd": "secret 2 must be 32", "xyz": "secret 1 must be 32",
	} {
		if _, err := parseCookies("f", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func newBound(o Options) (*NameServer, error) {
	s, err := New(o)
	if err != nil {
		return nil, err
	}
	return s, s.Bind()
}
