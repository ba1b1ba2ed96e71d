package policy

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"meridian/gateway/mtls"
	"meridian/internal/testing/certtest"
)

// certificateFixture is a CA with some clients, and the configuration that trusts it.
type certificateFixture struct {
	ca, alice, revoked *certtest.Cert
	config             *mtls.Config
}

func newCertificateFixture(t *testing.T) *certificateFixture {
	t.Helper()
	f := &certificateFixture{ca: certtest.NewCA(t, "Test CA"), config: &mtls.Config{}}
	f.revoked = f.ca.Issue("revoked")
	f.alice = f.ca.Issue("alice", func(c *x509.Certificate) {
		c.Subject.Organization, c.Subject.Province = []string{"Contoso, Inc."}, []string{"Illinois"}
		c.DNSNames, c.EmailAddresses, c.IPAddresses = []string{"alice.example.com"}, []string{"alice@example.com"}, nil
		c.URIs = []*url.URL{{Scheme: "spiffe", Host: "example.com", Path: "/alice"}}
	})
	for name, data := range map[string][]byte{"issuer": f.ca.PEM(), "alice": f.alice.Bundle()} {
		cert, err := mtls.Parse(data, "")
		if err != nil {
			t.Fatal(err)
		}
		cert.Name = name
		f.config.Certificates = append(f.config.Certificates, cert)
	}
	var err error
	if f.config.Trust, err = mtls.NewTrust(f.ca.PEM(), f.ca.Revoke(time.Now().Add(time.Hour), f.revoked)); err != nil {
		t.Fatal(err)
	}
	return f
}

// run runs inbound elements for a client, which may be nil. on-error responds with the
// reason of the failure.
func (f *certificateFixture) run(t *testing.T, elements string, client *certtest.Cert) (*TestResult, Problems) {
	t.Helper()
	r := httptest.NewRequest("GET", "https://api.example.com/", nil)
	if client != nil {
		r.TLS = &tls.ConnectionState{PeerCertificates: client.Chain}
	}
	text := `<policies><inbound>` + elements + `</inbound><on-error><set-header name="Reason"><value>@(context.LastError.Reason)</value></set-header></on-error></policies>`
	result, problems, err := Test(t.Context(), TestOptions{Document: Document{Name: "api.xml", Text: []byte(text)}, Scope: ScopeAPI, Request: r, Options: Options{MutualTLS: f.config}})
	if err != nil {
		t.Fatal(err)
	}
	return result, problems
}

func TestValidateClientCertificate(t *testing.T) {
	f := newCertificateFixture(t)
	impostor := certtest.NewCA(t, "Test CA").Issue("alice")
	impostor.Chain = append(impostor.Chain, f.ca.Leaf())
	expired := f.ca.Issue("expired", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) })
	early := f.ca.Issue("early", func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) })
	const untrusted, mismatch = `validate-trust="false"`, "IdentityNotMatched"
	issuer := `issuer-thumbprint="` + mtls.Thumbprint(f.ca.Leaf()) + `"`
	for _, tt := range []struct {
		attributes string
		identities []string
		client     *certtest.Cert
		want       string
	}{
		{"", nil, f.alice, ""},
		{"", nil, nil, "NotFound"},
		{`ignore-error="true"`, nil, nil, ""},
		{"", nil, impostor, "NotTrusted"},
		{"", nil, f.revoked, "Revoked"},
		{`validate-revocation="false"`, nil, f.revoked, ""},
		{"", nil, expired, "Expired"},
		{`validate-not-after="false"`, nil, expired, ""},
		{"", nil, early, "NotYetValid"},
		{`validate-not-before="false"`, nil, early, ""},
		{"", []string{`common-name="bob"`, `common-name="alice" dns-name="ALICE.example.com"`}, f.alice, ""},
		{"", []string{`common-name="alice" dns-name="bob.example.com"`}, f.alice, mismatch},
		{"", []string{`subject="ST=Illinois, O=&quot;Contoso, Inc.&quot;, CN=alice" issuer-subject="CN=Test CA"`}, f.alice, ""},
		{"", []string{`subject="CN=alice"`}, f.alice, mismatch},
		{"", []string{`serial-number="` + f.alice.Leaf().SerialNumber.Text(16) + `"`}, f.alice, ""},
		{"", []string{`common-name="@("")"`}, f.ca.Issue(""), mismatch},
		{untrusted, []string{`thumbprint="` + strings.ToLower(mtls.Thumbprint(impostor.Leaf())) + `"`}, impostor, ""},
		{untrusted, []string{fmt.Sprintf(`thumbprint="%x"`, sha256.Sum256(f.alice.Leaf().Raw))}, impostor, mismatch},
		{untrusted, []string{issuer}, f.alice, ""},
		{untrusted, []string{issuer}, impostor, mismatch},
		{untrusted, []string{`issuer-certificate-id="issuer"`}, f.alice, ""},
		{untrusted, []string{`issuer-certificate-id="issuer"`}, impostor, mismatch},
	} {
		element := "<validate-client-certificate " + tt.attributes + "><identities>"
		for _, identity := range tt.identities {
			element += "<identity " + identity + " />"
		}
		element += "</identities></validate-client-certificate>"
		result, problems := f.run(t, element, tt.client)
		if len(problems) > 0 {
			t.Fatalf("%s: %v", element, problems)
		}
		got := strings.TrimPrefix(result.Response.Header.Get("Reason"), "ClientCertificate")
		if refused := result.Response.Status == "401 Unauthorized" && len(result.Sent) == 0; got != tt.want || refused != (tt.want != "") {
			t.Errorf("%s: got %s with reason %q, want reason %q", element, result.Response.Status, got, tt.want)
		}
	}
}

func TestCertificateExpressions(t *testing.T) {
	f := newCertificateFixture(t)
	raw := f.alice.Leaf().Raw
	for code, want := range map[string]string{
		`c.Subject`: `CN=alice, O="Contoso, Inc.", S=Illinois`,
		`c.SubjectName.Name == c.Subject && c.IssuerName.Name == "CN=Test CA" && c.NotAfter > DateTime.Now`: "True",
		`c.Verify() && c.VerifyNoRevocation()`: "True",
		`new X509Certificate2(Convert.FromBase64String("` + base64.StdEncoding.EncodeToString(f.revoked.Leaf().Raw) + `")).Verify()`:             "False",
		`new X509Certificate2(Convert.FromBase64String("` + base64.StdEncoding.EncodeToString(f.revoked.Leaf().Raw) + `")).VerifyNoRevocation()`: "True",
		`Convert.ToBase64String(c.RawData)`:                                                                                              base64.StdEncoding.EncodeToString(raw),
		`Convert.ToBase64String(c.Export(X509ContentType.Cert))`:                                                                         base64.StdEncoding.EncodeToString(raw),
		`c.GetCertHashString() == c.Thumbprint`:                                                                                          "True",
		`c.GetCertHashString(HashAlgorithmName.SHA256)`:                                                                                  fmt.Sprintf("%X", sha256.Sum256(raw)),
		`c.GetNameInfo(X509NameType.SimpleName, false) + "/" + c.GetNameInfo(X509NameType.SimpleName, true)`:                             "alice/Test CA",
		`c.GetNameInfo(System.Security.Cryptography.X509Certificates.X509NameType.DnsName, false)`:                                       "alice.example.com",
		`c.GetNameInfo(X509NameType.UrlName, false) + c.GetNameInfo(X509NameType.UpnName, false)`:                                        "spiffe://example.com/alice",
		`c.Extensions["2.5.29.17"].Format(false)`:                                                                                        "DNS Name=alice.example.com, RFC822 Name=alice@example.com, URL=spiffe://example.com/alice",
		`c.Extensions.Cast<X509Extension>().Any(e => e.Oid.FriendlyName == "Subject Alternative Name") && c.Extensions["1.2.3"] == null`: "True",
		`c.ToString().StartsWith("[Subject]")`:                                                                                           "True",
		`context.Deployment.Certificates.Any(x => x.Value.Thumbprint == c.Thumbprint)`:                                                   "True",
		`context.Deployment.Certificates["issuer"].Subject + context.Deployment.Certificates.Count`:                                      "CN=Test CA2",
		`context.Deployment.Certificates.ContainsKey(c.Thumbprint)`:                                                                      "True",
		`context.Deployment.Certificates.Values.Where(x => x.Subject == "CN=Test CA").Select(x => x).Count()`:                            "1",
	} {
		result, problems := f.run(t, `<return-response><set-body>@{ var c = context.Request.Certificate; return (`+code+`).ToString(); }</set-body></return-response>`, f.alice)
		if result == nil {
			t.Errorf("%s: %v", code, problems)
		} else if result.Response.Body != want {
			t.Errorf("%s: got %s, want %s", code, result.Response.Body, want)
		}
	}
}

func TestAuthenticationCertificate(t *testing.T) {
	f := newCertificateFixture(t)
	thumbprint, key := mtls.Thumbprint(f.alice.Leaf()), base64.StdEncoding.EncodeToString(f.alice.Bundle())
	for attributes, want := range map[string]string{
		`certificate-id="Alice"`:                            thumbprint,
		`thumbprint="` + strings.ToLower(thumbprint) + `"`:  thumbprint,
		`certificate-id="@("al" + "ice")"`:                  thumbprint,
		`body="@(Convert.FromBase64String("` + key + `"))"`: thumbprint,
		`certificate-id="@("bob")"`:                         ReasonInvalid,
		`certificate-id="@("issuer")"`:                      ReasonInvalid,
		`body="@("text")" password="hush"`:                  ReasonInvalid,
	} {
		result, problems := f.run(t, "<authentication-certificate "+attributes+" />", nil)
		if result == nil {
			t.Fatalf("%s: %v", attributes, problems)
		}
		got := result.Response.Header.Get("Reason")
		if len(result.Sent) > 0 {
			got = result.Sent[0].Certificate
		}
		if trace := fmt.Sprint(result.Trace); !strings.Contains(got, want) || strings.Contains(trace, "PRIVATE") || strings.Contains(trace, "hush") {
			t.Errorf("%.60s: got %q with trace %s, want %q and no secrets", attributes, got, trace, want)
		}
	}
	f.config.Certificates = append(f.config.Certificates, &mtls.Certificate{Name: "unset"})
	if result, _ := f.run(t, `<authentication-certificate certificate-id="unset" />`, nil); result.Response.Status != "503 Service Unavailable" {
		t.Errorf("a certificate whose secret is not set: got %s, want 503", result.Response.Status)
	}
}

func TestCertificateProblems(t *testing.T) {
	f := newCertificateFixture(t)
	identities := func(text string) string {
		return "<validate-client-certificate><identities>" + text + "</identities></validate-client-certificate>"
	}
	for element, want := range map[string]string{
		`<authentication-certificate />`:                                                      "exactly one of",
		`<authentication-certificate certificate-id="bob" />`:                                 "does not match any entry",
		`<authentication-certificate certificate-id="issuer" />`:                              "has no private key",
		`<authentication-certificate certificate-id="alice" password="x" />`:                  "together with body",
		`<authentication-certificate body="AAAA" />`:                                          "anyone who can read the plan",
		`<validate-client-certificate validate-trust="false" />`:                              "anyone can create a certificate",
		`<validate-client-certificate validate-trust="@(true)" />`:                            "cannot be an expression",
		identities(`<identity />`):                                                            "at least one attribute",
		identities(`<identity subject="alice" />`):                                            "not a distinguished name",
		identities(`<identity thumbprint="abc" />`):                                           "never matches",
		identities(`<identity issuer-certificate-id="issuer" issuer-subject="CN=Test CA" />`): "cannot be combined",
		identities(strings.Repeat(`<identity common-name="a" />`, 11)):                        "at most 10",
	} {
		if _, problems := f.run(t, element, nil); !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%s: got %v, want %q", element, problems, want)
		}
	}
}
