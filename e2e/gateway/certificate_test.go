//go:build linux

package gateway

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

// issueTime is how long a certificate may take on a busy machine.
const issueTime = 2 * time.Minute

// authority is Pebble, the test server of Let's Encrypt, and the resolver that it
// and the nodes ask.
type authority struct {
	directory string
	roots     string // PEM
	resolver  netip.AddrPort
	server    atomic.Pointer[netip.AddrPort] // answers for gtm.test
	aliased   atomic.Bool                    // the zone customer.test has the CNAME record
}

// startAuthority starts Pebble, which rejects the given percentage of nonces and every order for
// blocked.gtm.test. life is the lifetime of its certificates.
func startAuthority(t *testing.T, life time.Duration, rejected int) *authority {
	t.Helper()
	a := &authority{}
	resolver, err := dnstest.NewServer(porttest.Reserve(t, "127.0.0.1").String(), true, a.answer)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(resolver.Close)
	a.resolver = resolver.Addr()
	dir := t.TempDir()
	source := strings.TrimSpace(hosttest.Run(t, "go", "list", "-C", "../pebble", "-m", "-f", "{{.Dir}}",
		"github.com/letsencrypt/pebble/v2"))
	roots, err := os.ReadFile(filepath.Join(source, "test/certs/pebble.minica.pem"))
	if err != nil {
		t.Fatal(err)
	}
	a.roots = string(roots)
	address := porttest.Reserve(t, "127.0.0.1").String()
	a.directory = "https://" + address + "/dir"
	hosttest.Write(t, dir, "pebble.json", fmt.Sprintf(`{"pebble": {
		"listenAddress": %q, "certificate": "%[2]s/cert.pem", "privateKey": "%[2]s/key.pem", "httpPort": 1, "tlsPort": 1,
		"domainBlocklist": ["blocked.gtm.test"], "retryAfter": {"authz": 1, "order": 2}, "keyAlgorithm": "ecdsa",
		"externalAccountMACKeys": {"kid": "-_-_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmM"},
		"profiles": {"default": {"description": "short", "validityPeriod": %d}}}}`, address, source+"/test/certs/localhost", int(life.Seconds())))
	p := hosttest.Start(t, []string{
		fmt.Sprintf("PEBBLE_WFE_NONCEREJECT=%d", rejected), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0",
	},
		"pebble", "-config", filepath.Join(dir, "pebble.json"), "-dnsserver", a.resolver.String())
	p.Says(t, harness.StartTime, "Listening on")
	return a
}

// answer is the resolver: it knows the zone customer.test, and asks our name server
// for TXT and SOA records of gtm.test.
func (a *authority) answer(name, rrtype string) dnstest.Answer {
	var out dnstest.Answer
	if target := strings.TrimPrefix(name, "_acme-challenge.") + "_acme-challenge.gtm.test."; strings.HasSuffix(name, "customer.test.") {
		if !a.aliased.Load() || !strings.HasPrefix(name, "_acme-challenge.") {
			return dnstest.Answer{Rcode: "NXDOMAIN"}
		}
		out.Answer = append(out.Answer, name+" 0 IN CNAME "+target)
		name = target
	}
	if at := a.server.Load(); (rrtype == "TXT" || rrtype == "SOA") && at != nil {
		r, err := harness.Ask(*at, rrtype+" "+name)
		if err != nil {
			return dnstest.Answer{Rcode: "SERVFAIL"}
		}
		for _, text := range r.Answers() {
			out.Answer = append(out.Answer, fmt.Sprintf("%s 0 IN %s %s", name, rrtype, text))
		}
	}
	return out
}

// presented returns the certificate that a region's gateway presents for a name.
func presented(r *harness.Region, name string) (serial string, names []string, err error) {
	d := &net.Dialer{Timeout: 5 * time.Second}
	conn, err := tls.DialWithDialer(d, "tcp", netip.AddrPortFrom(r.Address, 8443).String(), &tls.Config{ServerName: name, InsecureSkipVerify: true}) //nolint:gosec // the test looks at it
	if err != nil {
		return "", nil, err
	}
	defer conn.Close()
	leaf := conn.ConnectionState().PeerCertificates[0]
	return leaf.SerialNumber.Text(16), leaf.DNSNames, nil
}

// TestCertificates orders certificates from Pebble for the service's name, a wildcard, and an
// external host with a CNAME record. All gateways must present them and their renewals. Another
// node must finish the order of a killed node, and no private key may be exposed.
func TestCertificates(t *testing.T) {
	harness.Parallel(t)
	a := startAuthority(t, time.Minute, 33)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, Extra: fmt.Sprintf(`
hostnames: [{name: www.customer.test, dns: cname}]
certificates: {directory: %q, roots: ca.pem, termsAgreed: true, email: ops@gtm.test, hosts: ["*.shop.gtm.test", blocked.gtm.test]}
`, a.directory)})
	first, second := c.Regions[0], c.Regions[1]
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "ca.pem", a.roots)
		file := strings.Replace(c.NodeFile(r), `:8080"}]`, fmt.Sprintf(`:8080"}, {address: "%s:8443", tls: true}]`, r.Address), 1)
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(file, "127.0.0.1:1", a.resolver.String(), 1))
	}
	at := second.At() // this node keeps running
	a.server.Store(&at)
	first.Start(t)
	first.Ready(t)
	second.Start(t)
	second.Ready(t)

	// both waits until both gateways present the same new certificate for a name.
	both := func(name, want, before string) (serial string) {
		t.Helper()
		hosttest.Eventually(t, issueTime, "both gateways having a certificate for "+name, func() (bool, string) {
			one, names, err := presented(first, name)
			other, _, err2 := presented(second, name)
			serial = one
			return err == nil && err2 == nil && one == other && one != before && len(names) == 1 && names[0] == want, fmt.Sprint(one, names, err, other, err2)
		})
		return serial
	}
	both("contoso.gtm.test", "contoso.gtm.test", "")
	wildcard := both("any.shop.gtm.test", "*.shop.gtm.test", "")

	for host, want := range map[string]string{
		"www.customer.test": "_acme-challenge.www.customer.test. CNAME www.customer.test._acme-challenge.gtm.test.",
		"blocked.gtm.test":  "rejectedIdentifier",
	} {
		hosttest.Eventually(t, issueTime, "status naming "+host, func() (bool, string) {
			text, _ := harness.CLI(t, second.Server(), "status")
			return strings.Contains(text, "no certificate for "+host) && strings.Contains(text, want), text
		})
		harness.ExitsWith(t, 0, want, second.Server(), "certificate", "show", host)
	}
	a.aliased.Store(true)
	both("www.customer.test", "www.customer.test", "")
	both("other.shop.gtm.test", "*.shop.gtm.test", wildcard)

	harness.ExitsWith(t, 0, "certificate/contoso.gtm.test", second.Server(), "certificate", "renew", "contoso.gtm.test")
	first.Says(t, issueTime, `msg="certificate order placed"`)
	seen := strings.Count(first.Log.String(), `msg="certificate order placed"`)
	hosttest.Eventually(t, issueTime, "another order", func() (bool, string) {
		text := first.Log.String()
		return strings.Count(text, `msg="certificate order placed"`) > seen, hosttest.Tail(text)
	})
	first.Kill()
	second.Says(t, issueTime, `msg="certificate order resumed"`)
	second.Says(t, issueTime, `msg="certificate issued"`)

	for _, r := range c.Regions {
		forEachOutput(t, r.Node, func(where string, data []byte) { noKeys(t, where, data) })
	}
	for _, args := range [][]string{{"certificate", "list", "-o", "json"}, {"secret", "list", "-o", "json"}, {"plan", "show", "-o", "json"}} {
		text, _ := harness.CLI(t, second.Server(), args...)
		noKeys(t, strings.Join(args, " "), []byte(text))
	}
}

// forEachOutput calls do with the node's log and with each file in its data directory.
func forEachOutput(t *testing.T, n *harness.Node, do func(where string, data []byte)) {
	t.Helper()
	do("the log", []byte(n.Log.String()))
	visit := func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		do(path, data)
		return err
	}
	hosttest.Eventually(t, harness.StartTime, "a reading of the data folder during which no file is renamed", func() (bool, string) {
		err := filepath.WalkDir(n.Path("state"), visit)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		return err == nil, fmt.Sprint(err)
	})
}

// noKeys fails the test if data contains a PEM private key, plain or in base64.
func noKeys(t *testing.T, where string, data []byte) {
	t.Helper()
	const mark = "PRIVATE KEY-----"
	for shift := range 3 { // base64 encodes a text in three ways, depending on its offset
		coded := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("-", shift) + mark))
		if bytes.Contains(data, []byte(coded[4:len(coded)-4])) {
			t.Errorf("%s has a private key in base64", where)
		}
	}
	if bytes.Contains(data, []byte(mark)) {
		t.Errorf("%s has a private key", where)
	}
}
