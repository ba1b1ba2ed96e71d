package configs_test

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/gateway/policy"
	"meridian/internal/testing/certtest"
)

func loadBundle(t *testing.T, name string) *configs.Bundle {
	t.Helper()
	b, err := configs.LoadBundle(name)
	if err != nil {
		t.Fatalf("loading %s: %v", name, err)
	}
	return b
}

func compileBundle(t *testing.T, b *configs.Bundle) *configs.Service {
	t.Helper()
	s, err := b.Compile(configs.Options{Secret: anySecret})
	if err != nil {
		t.Fatalf("compiling: %v", err)
	}
	return s
}

// TestBundlesComeBack: every example, written to a folder or stored, gives the
// same hash and compiles to the same service.
func TestBundlesComeBack(t *testing.T) {
	for _, name := range examples(t) {
		if isNodeFile(name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			first := loadBundle(t, name)
			want := compileBundle(t, first)

			dir := filepath.Join(t.TempDir(), "deep", "er")
			if err := first.WriteTo(dir); err != nil {
				t.Fatal(err)
			}
			written := loadBundle(t, filepath.Join(dir, "service.json"))

			data, err := first.Encode()
			if err != nil {
				t.Fatal(err)
			}
			stored, err := configs.DecodeBundle("plan", data)
			if err != nil {
				t.Fatal(err)
			}
			// A position in the source differs between the YAML file and its stored form.
			positions := cmpopts.IgnoreFields(policy.Dependency{}, "At.File", "At.Line", "At.Column", "At.Source")
			notePositions := cmpopts.IgnoreFields(yamldoc.Problem{}, "File", "Line", "Column", "Source")
			for how, b := range map[string]*configs.Bundle{"again": first, "written": written, "stored": stored} {
				if b.Hash != first.Hash || !bytes.Equal(b.Document, first.Document) {
					t.Errorf("%s: got hash %s of\n%s\nwant %s of\n%s", how, b.Hash, b.Document, first.Hash, first.Document)
				}
				if diff := cmp.Diff(want, compileBundle(t, b), cmpAddr(), samePrograms(), cmpIndexes(), positions, notePositions); diff != "" {
					t.Errorf("%s compiled (-want +got):\n%s", how, diff)
				}
			}
		})
	}
}

// TestHashIsOfTheMeaning: comments, order and spelling do not count, values and
// files do.
func TestHashIsOfTheMeaning(t *testing.T) {
	bundleOf := func(text, latency string) string {
		b, err := configs.NewBundle("service.yaml", []byte(text), func(string) ([]byte, error) { return []byte(latency), nil })
		if err != nil {
			t.Fatal(err)
		}
		compileBundle(t, b)
		return b.Hash
	}
	one := head + `
geo: {latency: l.csv}
profiles:
  - name: shop   # the shop
    trafficRoutingMethod: Weighted
    ttl: 60
    profileMonitorStatus: Online
    monitorConfig: {holdDown: PT2M}
    endpoints: [{name: a, target: 192.0.2.1, weight: 5, alwaysServe: true}]
`
	same := head + `
profiles:
- endpoints:
  - {weight: "5", alwaysServe: Enabled, target: "192.0.2.1", 'name': a}
  monitorConfig: {holdDown: 120s}
  ttl: "60"
  name: shop
  trafficRoutingMethod: Weighted
geo:
  latency: l.csv
`
	hash := bundleOf(one, "x")
	if got := bundleOf(same, "x"); got != hash {
		t.Errorf("the same said otherwise: got %s; want %s", got, hash)
	}
	if got := bundleOf(strings.Replace(one, "weight: 5", "weight: 6", 1), "x"); got == hash {
		t.Errorf("another weight: got the same hash")
	}
	if got := bundleOf(one, "y"); got == hash {
		t.Errorf("another file: got the same hash")
	}
}

func TestBundleLinksStayInside(t *testing.T) {
	dir := t.TempDir()
	outside, inside := filepath.Join(dir, "outside.csv"), filepath.Join(dir, "in")
	if err := os.WriteFile(outside, []byte("DE,westeurope,1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(inside, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(outside, filepath.Join(inside, "link.csv")); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{"link.csv": "escapes", ".": "regular file", "service.json": "must not be service.json"} {
		name := filepath.Join(inside, "service.yaml")
		if err := os.WriteFile(name, []byte(head+"geo: {latency: "+file+"}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := loadBundle(t, name).Compile(configs.Options{})
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "geo.latency") {
			t.Errorf("latency %s: got %v; want an error with %q", file, err, want)
		}
	}
}

func TestDecodeBundleRefuses(t *testing.T) {
	good, err := loadBundle(t, "examples/overrides.yaml").Encode()
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{
		"cut short":       good[:len(good)/2],
		"another format":  bytes.Replace(good, []byte(`"format":1`), []byte(`"format":2`), 1),
		"another value":   bytes.Replace(good, []byte(`"US-WA"`), []byte(`"US-OR"`), 1),
		"a missing file":  bytes.Replace(good, []byte(`"latency.csv":"`), []byte(`"latency.txt":"`), 1),
		"another file":    bytes.Replace(good, []byte(`"latency.csv":"I`), []byte(`"latency.csv":"J`), 1),
		"no document":     []byte(`{"format":1,"hash":""}`),
		"a list":          []byte(`{"format":1,"document":[],"hash":""}`),
		"more than fits":  bytes.Repeat([]byte{' '}, 3*configs.MaxBundle+1),
		"not JSON at all": []byte("\x00"),
	} {
		if bytes.Equal(data, good) {
			t.Fatalf("%s: the bundle was not changed", name)
		}
		b, err := configs.DecodeBundle("plan", data)
		if err == nil {
			t.Errorf("%s: got %+v; want an error", name, b)
		}
	}
}

func TestBrokenBundleIsNotStored(t *testing.T) {
	b := loadBundle(t, "testdata/invalid-weight-zero.yaml")
	if b.Hash != "" || b.Document != nil {
		t.Errorf("got hash %q, document %s; want none", b.Hash, b.Document)
	}
	if _, err := b.Encode(); err == nil {
		t.Errorf("Encode: got no error; want one")
	}
	if err := b.WriteTo(t.TempDir()); err == nil {
		t.Errorf("WriteTo: got no error; want one")
	}
}

func TestMissingDocument(t *testing.T) {
	if _, err := configs.LoadBundle("testdata/none.yaml"); err == nil || !strings.Contains(err.Error(), "reading service document") {
		t.Errorf("got %v; want reading service document: …", err)
	}
	if _, err := nodefile.Load("testdata/none.yaml", noEnv); err == nil || !strings.Contains(err.Error(), "reading node file") {
		t.Errorf("got %v; want reading node file: …", err)
	}
}

// TestCompileAgain: compiling leaves no trace in the bundle, be it sound or
// broken.
func TestCompileAgain(t *testing.T) {
	sound := loadBundle(t, "examples/gateways.yaml")
	if diff := cmp.Diff(compileBundle(t, sound), compileBundle(t, sound), cmpAddr(), cmpIndexes()); diff != "" {
		t.Errorf("compiled again (-first +second):\n%s", diff)
	}
	broken := loadBundle(t, "testdata/invalid-everything-at-once.yaml")
	_, first := broken.Compile(configs.Options{})
	_, second := broken.Compile(configs.Options{})
	if first == nil || second == nil || first.Error() != second.Error() {
		t.Errorf("got %v and then %v; want the same twice", first, second)
	}
}

// TestRegionsCount: a location without coordinates has to be a region that is
// known.
func TestRegionsCount(t *testing.T) {
	if _, err := compileText(t, head+"locations: [{name: Atlantis, sku: {capacity: 1}}]\n"); err == nil || !strings.Contains(err.Error(), "latitude and longitude") {
		t.Errorf("got %v; want an error that asks for latitude and longitude", err)
	}
}

// TestPlaces: what another node finds in the canonical form is reported where the
// author wrote it, or where it would have to be.
func TestPlaces(t *testing.T) {
	text := "name: shop\nzone: gtm.example.com\nprofiles:\n  - name: shop\n    endpoints:\n      - {name: a, target: 203.0.113.1}\n      - {name: b,\n         target: 203.0.113.2}\n"
	b, err := configs.NewBundle("mine.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"profiles[0].endpoints[1].target": "mine.yaml:8:18", "profiles[0].endpoints[1].weight": "mine.yaml:7:9", "": "mine.yaml:1:1", "zone": "mine.yaml:2:7",
	} {
		file, line, column := b.Place(path)
		if got := fmt.Sprintf("%s:%d:%d", file, line, column); got != want {
			t.Errorf("%q: got %s, want %s", path, got, want)
		}
	}
}

// TestAuthorities: a certificate that cannot be read among others is reported.
func TestAuthorities(t *testing.T) {
	good := string(certtest.SelfSigned(t, x509.Certificate{}).PEM())
	for text, want := range map[string]string{
		good + good: "",
		good + strings.Replace(good, "\n", "\n!", 1) + good: `"ca.pem": 1 of its 3 PEM blocks are not valid certificates`,
		good + good[:60]: `"ca.pem": 1 of its 2 PEM blocks are not valid certificates`,
		"no certificate": `"ca.pem" contains no PEM certificate`,
	} {
		document := "name: contoso\nzone: gtm.example.com\nnameServers: [{name: ns1.gtm.example.com, addresses: [203.0.113.10]}, {name: ns2.gtm.example.com, addresses: [198.51.100.7]}]\nbackends: [{name: a, url: 'https://a.example.net', tls: {caFile: ca.pem}}]\n"
		b, err := configs.NewBundle("service.yaml", []byte(document), func(string) ([]byte, error) { return []byte(text), nil })
		if err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(configs.Options{})
		got := fmt.Sprint(err)
		if err == nil {
			got = s.Warnings.Error()
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%.200q: got %q, want %q", text, got, want)
		}
	}
}

// TestOnlyRegularFilesAreRead: what is no file neither holds up who reads it nor
// fills the memory.
func TestOnlyRegularFilesAreRead(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	document := filepath.Join(dir, "service.yaml")
	if err := os.WriteFile(document, []byte(head+"geo: {latency: pipe}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	compile := func(name string) error {
		b, err := configs.LoadBundle(name)
		if err == nil {
			_, err = b.Compile(configs.Options{})
		}
		return err
	}
	node := func(name string) error {
		_, err := nodefile.Load(name, os.LookupEnv)
		return err
	}
	for _, tt := range []struct {
		what string
		load func(string) error
		name string
		want string
	}{
		{"node file", node, pipe, "pipe: is a named pipe, not a regular file"},
		{"node file", node, "/dev/zero", "/dev/zero: is a device, not a regular file"},
		{"node file", node, dir, "is a directory, not a regular file"},
		{"service document", compile, pipe, "pipe: is a named pipe, not a regular file"},
		{"service document", compile, "/dev/zero", "/dev/zero: is a device, not a regular file"},
		{"latency table", compile, document, `geo.latency: cannot read "pipe": is a named pipe, not a regular file`},
	} {
		if err := tt.load(tt.name); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s %s: got %v, want an error with %q", tt.what, tt.name, err, tt.want)
		}
	}
}
