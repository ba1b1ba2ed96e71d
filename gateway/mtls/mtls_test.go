package mtls

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"meridian/internal/testing/certtest"
)

func TestParse(t *testing.T) {
	ca := certtest.NewCA(t, "Root").Issue("Issuing", certtest.AsCA)
	c := ca.Issue("client")
	pfx, err := pkcs12.Modern.Encode(c.Key, c.Leaf(), ca.Chain, "hush")
	if err != nil {
		t.Fatal(err)
	}
	leafOnly := &certtest.Cert{Chain: c.Chain[:1]}
	for name, tt := range map[string]struct {
		data     []byte
		password string
		want     string
	}{
		"PEM":               {c.Bundle(), "", "chain of 2"},
		"issuer first":      {slices.Concat(c.KeyPEM(), ca.PEM(), leafOnly.PEM()), "", "chain of 2"},
		"PEM without a key": {c.PEM(), "", "no key"},
		"DER":               {c.Leaf().Raw, "", "no key"},
		"PKCS #12":          {pfx, "hush", "chain of 2"},
		"base64":            {[]byte(base64.StdEncoding.EncodeToString(pfx) + "\n"), "hush", "chain of 2"},
		"wrong password":    {pfx, "other", "missing or wrong"},
		"wrong key":         {append(c.PEM(), ca.Issue("other").KeyPEM()...), "", "does not belong"},
		"encrypted key":     {append(c.PEM(), "-----BEGIN ENCRYPTED PRIVATE KEY-----\n"...), "", "is encrypted"},
		"only a key":        {c.KeyPEM(), "", "no PEM certificate"},
		"text":              {[]byte("hush"), "", "not a certificate"},
	} {
		cert, err := Parse(tt.data, tt.password)
		got := fmt.Sprint(err)
		switch {
		case err != nil:
		case !cert.Leaf.Equal(c.Leaf()):
			got = "wrong leaf"
		case cert.TLS == nil:
			got = "no key"
		default:
			got = fmt.Sprint("chain of ", len(cert.TLS.Certificate))
		}
		if !strings.Contains(got, tt.want) || strings.Contains(got, "hush") {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestNames(t *testing.T) {
	c := certtest.NewCA(t, "CA").Issue("", func(c *x509.Certificate) {
		c.Subject = pkix.Name{CommonName: "kiosk", Organization: []string{"Contoso, Inc."}, Province: []string{"Illinois"}, Country: []string{"US"}}
		c.SerialNumber = big.NewInt(0x8f01)
	}).Leaf()
	if got, want := FormatName(c.RawSubject), `CN=kiosk, O="Contoso, Inc.", S=Illinois, C=US`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for text, want := range map[string]bool{
		`CN=kiosk, O="Contoso, Inc.", S=Illinois, C=US`:        true,
		`C=US,ST=illinois,O=Contoso\, Inc.,cn = KIOSK`:         true,
		`CN=kiosk, O="Contoso, Inc.", S=Illinois`:              false,
		`CN=kiosk, O="Contoso, Inc.", S=Illinois, C=US, OU=x`:  false,
		`CN="kiosk, O=""Contoso, Inc."", S=Illinois, C=US"`:    false,
		"CN=\u212aiosk, O=\"Contoso, Inc.\", S=Illinois, C=US": false,
		`kiosk`: false,
	} {
		name, err := ParseName(text)
		if got := err == nil && name.Matches(c.RawSubject); got != want {
			t.Errorf("%s: got %t (%v), want %t", text, got, err, want)
		}
	}
	if got := SerialNumber(c); got != "008F01" || !HasSerialNumber(c, "8f:01") || HasSerialNumber(c, "8f") {
		t.Errorf("got serial number %s, want 008F01, which matches only 8f:01", got)
	}
}

func FuzzParseName(f *testing.F) {
	f.Add(`CN=a\,b, O="x ""y""" + OU=z`)
	f.Fuzz(func(t *testing.T, text string) {
		if name, err := ParseName(text); err == nil && (len(name.attributes) == 0 || name.Matches([]byte("not DER"))) {
			t.Errorf("%q: got %v, want a name that matches only its own attributes", text, name)
		}
	})
}

func TestVerify(t *testing.T) {
	now := time.Now()
	published := func(c *x509.Certificate) { c.CRLDistributionPoints = []string{"http://crl.example.com/ca.crl"} }
	root, silent := certtest.NewCA(t, "Root"), certtest.NewCA(t, "No list")
	issuing, withdrawn := root.Issue("Issuing", certtest.AsCA), root.Issue("Withdrawn", certtest.AsCA)
	good, revoked := issuing.Issue("good", published), issuing.Issue("revoked")
	expired := root.Issue("expired", func(c *x509.Certificate) { c.NotAfter = now.Add(-time.Hour) })
	early := root.Issue("early", func(c *x509.Certificate) { c.NotBefore = now.Add(time.Hour) })
	shortCA := root.Issue("Short", certtest.AsCA, func(c *x509.Certificate) { c.NotAfter = now.Add(10 * time.Minute) })
	underShort := shortCA.Issue("client")
	trust, err := NewTrust(slices.Concat(root.PEM(), issuing.PEM(), withdrawn.PEM(), silent.PEM()),
		append(root.Revoke(now.AddDate(0, 1, 0), withdrawn), issuing.Revoke(now.Add(30*time.Minute), revoked)...))
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct { // in order, because results are cached
		name  string
		chain []*x509.Certificate
		after time.Duration
		skip  Skip
		want  error
	}{
		{"valid", good.Chain, 0, Skip{}, nil},
		{"without its intermediate", good.Chain[:1], 0, Skip{}, nil},
		{"expired list", good.Chain, 40 * time.Minute, Skip{}, ErrListExpired},
		{"expired list, not checked", good.Chain, 40 * time.Minute, Skip{Revocation: true}, nil},
		{"revoked", revoked.Chain, 0, Skip{}, ErrRevoked},
		{"revoked, trust not checked", revoked.Chain, 0, Skip{Trust: true}, ErrRevoked},
		{"revoked, not checked", revoked.Chain, 0, Skip{Revocation: true}, nil},
		{"revoked CA that is in the file", withdrawn.Issue("client").Chain[:1], 0, Skip{}, ErrRevoked},
		{"CA publishes a list that is missing", silent.Issue("client", published).Chain, 0, Skip{}, ErrRevocationUnknown},
		{"CA publishes no list", silent.Issue("client").Chain, 0, Skip{}, nil},
		{"expired", expired.Chain, 0, Skip{NotBefore: true}, ErrExpired},
		{"expired, not checked", expired.Chain, 0, Skip{NotAfter: true}, nil},
		{"not yet valid", early.Chain, 0, Skip{NotAfter: true}, ErrNotYetValid},
		{"not yet valid, not checked", early.Chain, 0, Skip{NotBefore: true}, nil},
		{"intermediate from the client", underShort.Chain, 0, Skip{}, nil},
		{"the intermediate has expired since", underShort.Chain, 20 * time.Minute, Skip{}, ErrNotTrusted},
		{"other CA with the same name", certtest.NewCA(t, "Root").Issue("good").Chain, 0, Skip{}, ErrNotTrusted},
		{"signed by a client", good.Issue("admin").Chain, 0, Skip{}, ErrNotTrusted},
		{"only for servers", root.Issue("web", func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }).Chain, 0, Skip{}, ErrNotTrusted},
	} {
		if err := trust.Verify(tt.chain, now.Add(tt.after), tt.skip); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
		}
	}
	if err := (*Trust)(nil).Verify(good.Chain, now, Skip{}); !errors.Is(err, ErrNotTrusted) {
		t.Errorf("without CAs: got %v, want %v", err, ErrNotTrusted)
	}
	list := root.Revoke(now)
	for name, crls := range map[string][]byte{
		"forged": certtest.NewCA(t, "Root").Revoke(now), "empty": {}, "certificate": root.PEM(), "cut off": slices.Concat(list, list[:100]),
	} {
		if _, err := NewTrust(root.PEM(), crls); err == nil {
			t.Errorf("%s revocation list: got no error", name)
		}
	}
}

func TestModeOf(t *testing.T) {
	c := &Config{Hosts: Hosts{"*.example.com": Require, "*.open.example.com": Request, "www.example.com": None}, PolicyHosts: Hosts{"*": Request}}
	for host, want := range map[string]Mode{
		"api.example.com": Require, "a.b.example.com": Require, "a.open.example.com": Request, "www.example.com": None, "example.com": Request, "": Request,
	} {
		if got := c.ModeOf(host); got != want {
			t.Errorf("%q: got %d, want %d", host, got, want)
		}
	}
}
