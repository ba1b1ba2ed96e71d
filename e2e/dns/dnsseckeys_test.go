//go:build linux

package dns

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"math/big"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestDNSSECImportedKeys signs with keys from dnssec-keygen, takes them away from one node, and
// then searches everything that the nodes print, serve and store for the private keys.
func TestDNSSECImportedKeys(t *testing.T) {
	harness.Parallel(t)
	w := newSignedHierarchy(t, shortTTL)
	w.startNodes(t, "{enabled: false}")
	exposed := map[string]string{} // by source
	var secrets []string
	for zone, algorithm := range map[string]string{"gtm.test.": "ECDSAP256SHA256", "api.example.test.": "ED25519"} {
		key, path := w.generateKey(t, zone, algorithm)
		secrets = append(secrets, privateKeyEncodings(t, hosttest.Read(t, path+".private"))...)
		exposed["import of "+zone] = w.meridian(t, "dnssec", "import", path+".private")
		w.setDS(t, zone, key.ToDS(dns.SHA256))
	}
	w.change(t, "plan", "apply", w.planFile(t, shortTimes("enabled: true")))
	w.awaitState(t, "secure")
	w.awaitCDS(t, innerZone, "")
	w.startValidators(t, "")
	for _, v := range w.validators {
		w.authenticated(t, v, "A contoso.gtm.test")
		w.authenticated(t, v, "A api.example.test")
	}
	firstRun := w.nodes[2].Process
	w.refusesWithoutKey(t)
	exposed["first log of ns3"] = firstRun.Log.String()
	for _, n := range w.nodes {
		collectResponses(t, n, exposed)
	}
	for _, n := range w.nodes {
		if err := n.Stop(t, syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		exposed[n.Dir+" log"] = n.Log.String()
		collectFiles(t, n, exposed)
	}
	for source, text := range exposed {
		for _, secret := range secrets {
			if strings.Contains(text, secret) {
				t.Errorf("%s contains a private key as %q", source, secret)
			}
		}
	}
	t.Logf("searched %d sources for %d encodings", len(exposed), len(secrets))
}

// refusesWithoutKey restarts the third node with a secrets key that cannot decrypt the zone keys.
func (w *signedHierarchy) refusesWithoutKey(t *testing.T) {
	n := w.nodes[2]
	if err := n.Stop(t, syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	harness.WritePrivate(t, n.Path("secrets.key"), harness.RandomHex())
	n.Start(t)
	hosttest.Eventually(t, harness.StartTime, "status code dnssec_key_missing", func() (bool, string) {
		status, err := n.API.Status(t.Context())
		problems := fmt.Sprint(status.Problems, err)
		return strings.Contains(problems, "dnssec_key_missing"), problems
	})
	for _, question := range []string{"A contoso.gtm.test", "A nx.gtm.test", "DNSKEY gtm.test", "A api.example.test"} {
		if m := w.await(t, atNS3, question, "any reply", func(*dns.Msg) bool { return true }); m.Rcode != dns.RcodeRefused {
			t.Errorf("%s without the key: got %v, want REFUSED", question, m)
		}
	}
	for _, v := range w.validators {
		for _, q := range signedNames() {
			w.validates(t, v, q)
		}
	}
}

// privateKeyEncodings returns the key of a BIND private key file as raw bytes, in hexadecimal,
// in decimal, and each of those under up to three layers of base64.
func privateKeyEncodings(t *testing.T, file string) []string {
	t.Helper()
	key, err := base64.StdEncoding.DecodeString(regexp.MustCompile(`PrivateKey: (\S+)`).FindStringSubmatch(file)[1])
	if err != nil {
		t.Fatal(err)
	}
	list := strings.Trim(fmt.Sprintf("%d", key), "[]")
	layer := []string{
		string(key), hex.EncodeToString(key), fmt.Sprintf("%X", key), strings.Trim(fmt.Sprintf("%q", key), `"`),
		new(big.Int).SetBytes(key).String(), list, strings.ReplaceAll(list, " ", ","),
	}
	all := layer
	for range 3 {
		var next []string
		for _, text := range layer {
			for skip := range 3 { // the encoding depends on the offset within a longer text
				aligned := []byte(text[skip : len(text)-(len(text)-skip)%3])
				next = append(next, base64.StdEncoding.EncodeToString(aligned), base64.URLEncoding.EncodeToString(aligned))
			}
		}
		layer = slices.Compact(next)
		all = append(all, layer...)
	}
	var halves []string // a line break, as in PEM, leaves one half of a short text intact
	for _, text := range all {
		halves = append(halves, text[:len(text)/2], text[len(text)/2:])
	}
	encoded := base64.StdEncoding.EncodeToString([]byte(file))
	if !slices.ContainsFunc(halves, func(half string) bool { return strings.Contains(encoded, half) }) {
		t.Fatal("the search would miss the key file itself in base64")
	}
	return halves
}

// fetchAdmin returns the body of the admin API's response to a GET request.
func fetchAdmin(t *testing.T, n *harness.Node, path string) string {
	t.Helper()
	client := http.Client{Timeout: harness.StartTime, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", n.Path("admin.sock"))
		},
	}}
	response, err := client.Get("http://localhost" + path)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// collectResponses adds the responses of all GET operations without path parameters.
func collectResponses(t *testing.T, n *harness.Node, into map[string]string) {
	t.Helper()
	var openAPI struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal([]byte(fetchAdmin(t, n, "/openapi.json")), &openAPI); err != nil {
		t.Fatal(err)
	}
	for path, operations := range openAPI.Paths {
		if operations["get"] != nil && !strings.Contains(path, "{") {
			into[n.Dir+" GET "+path] = fetchAdmin(t, n, path)
		}
	}
	if plan := into[n.Dir+" GET /v1/plan/document"]; !strings.Contains(plan, "dnssec") {
		t.Errorf("got %q, want the plan among the responses", plan)
	}
}

// collectFiles adds the files of the data directory.
func collectFiles(t *testing.T, n *harness.Node, into map[string]string) {
	t.Helper()
	err := filepath.WalkDir(n.Path("state"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			into[path] = hosttest.Read(t, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
