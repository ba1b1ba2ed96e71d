package certificates

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/base/problems"
)

// selfSignedRecord returns a host record with a self-signed certificate.
func selfSignedRecord(t *testing.T, host string, from time.Time, life time.Duration) *hostRecord {
	t.Helper()
	key, err := newKey("P256")
	if err != nil {
		t.Fatal(err)
	}
	signer, err := parseKey(key)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{host}, NotBefore: from, NotAfter: from.Add(life)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	chain := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	cert, err := tls.X509KeyPair(chain, []byte(key))
	if err != nil {
		t.Fatal(err)
	}
	return &hostRecord{Host: host, Chain: string(chain), Key: key, cert: &cert}
}

// TestFind checks that an exact name takes precedence over a wildcard, which matches one label.
// Clients without SNI get the first certificate.
func TestFind(t *testing.T) {
	now := time.Now()
	items := map[secret.Name]*hostRecord{}
	hosts := []string{"missing.test", "own.test", "*.own.test", "a.own.test"}
	for _, host := range hosts[1:] {
		items[hostName(host)] = selfSignedRecord(t, host, now, time.Hour)
	}
	c := &Certificates{}
	c.table.Store(newTable(hosts, items))
	for name, want := range map[string]string{
		"": "own.test", "own.test": "own.test", "OWN.test.": "own.test", "a.own.test": "a.own.test", "b.own.test": "*.own.test",
		"b.a.own.test": "", "missing.test": "", "test": "", "*.own.test": "*.own.test", ".own.test": "*.own.test",
	} {
		got := ""
		if cert, err := c.Get(&tls.ClientHelloInfo{ServerName: name}); err == nil {
			got = cert.Leaf.DNSNames[0]
		}
		if got != want {
			t.Errorf("%q: got the certificate of %q, want %q", name, got, want)
		}
	}
}

// TestDue checks when a certificate is due for renewal, and what delays the next attempt.
func TestDue(t *testing.T) {
	now := time.Now()
	p := &configs.Certificates{Directory: "https://ca.test/dir", KeyType: "P256"}
	valid := selfSignedRecord(t, "a.test", now.Add(-time.Hour), 24*time.Hour)
	valid.Terms, valid.RenewAt = orderSettingsOf(p), now.Add(time.Hour)
	for name, c := range map[string]struct {
		edit func(*hostRecord)
		want bool
	}{
		"valid":                            {func(*hostRecord) {}, false},
		"time to renew":                    {func(it *hostRecord) { it.RenewAt = now }, true},
		"another authority":                {func(it *hostRecord) { it.Terms.Directory = "https://old.test/dir" }, true},
		"none yet":                         {func(it *hostRecord) { it.cert = nil }, true},
		"none yet, after a failure":        {func(it *hostRecord) { it.cert, it.Retry, it.Settings = nil, now.Add(time.Minute), settingsOf(p) }, false},
		"after a failure, in time":         {func(it *hostRecord) { it.cert, it.Retry, it.Settings = nil, now, settingsOf(p) }, true},
		"after a failure, settings change": {func(it *hostRecord) { it.cert, it.Retry, it.Settings = nil, now.Add(time.Minute), "others" }, true},
	} {
		it := *valid
		c.edit(&it)
		if got := it.due(p, now); got != c.want {
			t.Errorf("%s: got due %t, want %t", name, got, c.want)
		}
	}
}

// TestRenewAt checks that renewal follows the CA's window if that is plausible, and otherwise
// starts after two thirds of the lifetime.
func TestRenewAt(t *testing.T) {
	from := time.Now().Add(-time.Hour).Truncate(time.Second)
	const day = 24 * time.Hour
	leaf := selfSignedRecord(t, "a.test", from, 90*day).cert.Leaf
	for name, c := range map[string]struct {
		start, end time.Duration // window as offsets from the start of validity; both 0 if there is none
		low, high  time.Duration // bounds of the result
	}{
		"no window":                       {0, 0, 55 * day, 60 * day},
		"a window":                        {40 * day, 42 * day, 41 * day, 41 * day},
		"now, after a revocation":         {time.Minute, 2 * time.Minute, 90 * time.Second, 90 * time.Second},
		"the whole life":                  {time.Minute, 90 * day, 55 * day, 60 * day},
		"over before it was valid":        {-2 * day, -day, 55 * day, 60 * day},
		"ends after the certificate does": {80 * day, 91 * day, 55 * day, 60 * day},
	} {
		info := &acme.RenewalInfo{}
		if c.end != 0 {
			info.SuggestedWindow.Start, info.SuggestedWindow.End = from.Add(c.start), from.Add(c.end)
			info.SelectedTime = from.Add((c.start + c.end) / 2)
		}
		if got := renewAt(leaf, info).Sub(from); got < c.low || got > c.high {
			t.Errorf("%s: got %v after it began, want %v to %v", name, got, c.low, c.high)
		}
	}
}

// TestRetryDelay checks that retry delays grow, respect CA rate limits, and fit in the certificate's
// remaining lifetime.
func TestRetryDelay(t *testing.T) {
	for _, c := range []struct {
		failed    int
		left      time.Duration
		low, high time.Duration
	}{
		{1, 0, 2 * time.Minute, 150 * time.Second},
		{2, 0, 4 * time.Minute, 5 * time.Minute},
		{5, 0, 32 * time.Minute, 40 * time.Minute},
		{100, 0, 6 * time.Hour, 450 * time.Minute},
		{100, 4 * time.Hour, time.Hour, 75 * time.Minute},
		{100, time.Second, 2 * time.Minute, 150 * time.Second},
	} {
		if got := retryDelay(c.failed, c.left); got < c.low || got > c.high {
			t.Errorf("after %d failures with %v left: got %v, want %v to %v", c.failed, c.left, got, c.low, c.high)
		}
	}
}

// TestOrderingNode checks that a node keeps its order while it is alive, and that each failure passes the
// order to the next node.
func TestOrderingNode(t *testing.T) {
	nodes := []cluster.NodeID{"a", "b", "c"}
	for _, c := range []struct {
		it   hostRecord
		want cluster.NodeID
	}{
		{hostRecord{}, "a"},
		{hostRecord{Failed: 1}, "b"},
		{hostRecord{Failed: 5}, "c"},
		{hostRecord{Order: &order{Node: "b"}}, "b"},
		{hostRecord{Order: &order{Node: "gone"}}, "a"},
		{hostRecord{Order: &order{}, Failed: 1}, "b"},
	} {
		if got := responsibleNode(&c.it, nodes); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.it, got, c.want)
		}
	}
}

// TestReschedule: renewal information moves a renewal, but never postpones one that is due.
func TestReschedule(t *testing.T) {
	now := time.Now()
	const day = 24 * time.Hour
	current, replaced := selfSignedRecord(t, "a.test", now, 90*day), selfSignedRecord(t, "a.test", now, 90*day)
	for name, c := range map[string]struct {
		about                    *hostRecord
		renewAt, suggested, want time.Duration
	}{
		"later":                            {current, 30 * day, 59 * day, 59 * day},
		"earlier":                          {current, 30 * day, -time.Hour, -time.Hour},
		"requested":                        {current, -time.Second, 59 * day, -time.Second},
		"requested at a node that is fast": {current, 5 * time.Second, 59 * day, 5 * time.Second},
		"about a replaced certificate":     {replaced, 30 * day, -time.Hour, 30 * day},
	} {
		it := *current
		it.RenewAt = now.Add(c.renewAt)
		it.reschedule(c.about.cert.Leaf, now.Add(c.suggested), now)
		if got := it.RenewAt.Sub(now); got != c.want {
			t.Errorf("%s: got a renewal in %v, want %v", name, got, c.want)
		}
	}
}

// TestReport: status warns in proportion to the lifetime, and about revoked certificates.
func TestReport(t *testing.T) {
	now := time.Now()
	const day = 24 * time.Hour
	for _, c := range []struct {
		life, left time.Duration
		revoked    time.Time
		err, want  string
	}{
		{life: 90 * day, left: 20 * day},
		{life: 90 * day, left: 13 * day, want: "warning certificate_expires"},
		{life: 6 * day, left: 2 * day},
		{life: 6 * day, left: day, want: "warning certificate_expires"},
		{life: time.Hour, left: 10 * time.Minute, want: "warning certificate_expires"},
		{life: 6 * day, left: 2 * day, err: "HTTP 503", want: "warning certificate_not_renewed"},
		{life: 6 * day, left: -time.Hour, want: "critical certificate_expired"},
		{life: 6 * day, left: 5 * day, revoked: now, want: "warning certificate_revoked"},
		{life: 6 * day, left: 5 * day, revoked: now, err: "HTTP 503", want: "critical certificate_revoked"},
	} {
		it := selfSignedRecord(t, "a.test", now.Add(c.left-c.life), c.life)
		it.RenewAt, it.Revoked, it.Error = now.Add(-time.Minute), c.revoked, c.err
		var found []api.Problem
		it.report(now, problems.Collect(&found))
		got := ""
		for _, p := range found {
			got += p.Severity + " " + p.Code
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// TestNormalizeMACKey: all common encodings of an external account key are accepted.
func TestNormalizeMACKey(t *testing.T) {
	for text, want := range map[string]string{
		"-_-_YQ": "-_-_YQ", "-_-_YQ==": "-_-_YQ", "+/+/YQ==": "-_-_YQ", " +/+/\r\nYQ==\n": "-_-_YQ", "": "", "==": "", "a=b": "", "no key!": "",
	} {
		if got, ok := normalizeMACKey(text); ok != (want != "") || ok && got != want {
			t.Errorf("%q: got %q, %t, want %q", text, got, ok, want)
		}
	}
}

// TestAliasName checks that the alias of a host in an external zone is readable, unless it would be
// too long.
func TestAliasName(t *testing.T) {
	for host, want := range map[string]string{
		"www.example.com": "www.example.com._acme-challenge.gtm.test.",
		strings.Repeat(strings.Repeat("a", 49)+".", 4) + "example.com": "",
		strings.Repeat(strings.Repeat("b", 55)+".", 4) + "example.com": "",
	} {
		got := aliasName(host, "gtm.test.")
		if _, err := dnswire.ParseName(string(got)); err != nil || !got.IsSubdomainOf("_acme-challenge.gtm.test.") || want != "" && string(got) != want {
			t.Errorf("%s: got %q, %v, want %q or a name below it", host, got, err, want)
		}
	}
}

// TestRecordEncryption checks that a host record survives encryption, and that the stored form contains no
// plaintext.
func TestRecordEncryption(t *testing.T) {
	key, err := secret.NewKey(make([]byte, 32))
	if err != nil {
		t.Fatal(err)
	}
	ring := secret.NewRing(key)
	want := selfSignedRecord(t, "a.test", time.Now(), time.Hour)
	clear, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	s, err := ring.Current().Seal(hostName("a.test"), clear, secret.Origin{Version: 1, At: time.Now(), Author: "n"})
	if err != nil {
		t.Fatal(err)
	}
	body, err := s.Encode()
	if err != nil || strings.Contains(string(body), "a.test") || strings.Contains(string(body), "PRIVATE") {
		t.Errorf("got %s, %v: want nothing that can be read", body, err)
	}
	got, err := decryptRecord(&ring, s)
	if err != nil || got.Key != want.Key || got.cert.Leaf.DNSNames[0] != "a.test" {
		t.Errorf("got %+v, %v", got, err)
	}
}

// TestNewKey checks that each key type generates the matching kind of key.
func TestNewKey(t *testing.T) {
	for kind, want := range map[string]elliptic.Curve{"P256": elliptic.P256(), "P384": elliptic.P384()} {
		text, err := newKey(kind)
		if err != nil {
			t.Fatal(err)
		}
		signer, err := parseKey(text)
		if key, is := signer.(*ecdsa.PrivateKey); err != nil || !is || key.Curve != want {
			t.Errorf("%s: got %T, %v", kind, signer, err)
		}
	}
	if text, err := newKey("RSA2048"); err != nil || len(text) < 1600 {
		t.Errorf("RSA2048: got %d bytes, %v", len(text), err)
	}
}

func TestReplacedCertificatesBridgeTheOrder(t *testing.T) {
	for _, c := range []struct{ planned, stored, want string }{
		{"*.own.test", "a.own.test", "a.own.test"},
		{"*.own.test", "a.own.test *.own.test", "*.own.test"},
		{"a.own.test", "*.own.test", "*.own.test"},
		{"a.own.test", "a.own.test *.own.test", "a.own.test"},
		{"b.own.test", "a.own.test *.own.test", ""},
	} {
		items, got := map[secret.Name]*hostRecord{}, ""
		for host := range strings.FieldsSeq(c.stored) {
			items[hostName(host)] = selfSignedRecord(t, host, time.Now(), time.Hour)
		}
		if cert := newTable([]string{c.planned}, items).find("a.own.test"); cert != nil {
			got = cert.Leaf.DNSNames[0]
		}
		if got != c.want {
			t.Errorf("%+v: got the certificate of %q", c, got)
		}
	}
}
