package configs_test

import (
	"encoding/base64"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/azure"
	"meridian/gateway/mtls"
	"meridian/internal/testing/certtest"
)

// mutualCompiler returns a function that compiles a service document with the given
// additions, and a fixed set of certificate files and secrets.
func mutualCompiler(t *testing.T) (compile func(text string) (*configs.Service, error), client *certtest.Cert) {
	t.Helper()
	ca := certtest.NewCA(t, "CA")
	client = ca.Issue("client")
	files := map[string][]byte{
		"ca.pem": ca.PEM(), "client.pem": client.PEM(), "both.pem": client.Bundle(), "ca.crl": ca.Revoke(time.Now().Add(time.Hour)),
		"reads.xml": []byte(`<set-variable name="who" value="@(context.Request.Certificate?.Subject)" />`),
	}
	secrets := map[string][]byte{"both": client.Bundle(), "key": client.KeyPEM(), "public": client.PEM(), "unset": []byte("random")}
	return func(text string) (*configs.Service, error) {
		text = "name: contoso\nzone: gtm.test\nnameServers: [{name: ns1.example.com}, {name: ns2.example.com}]\n" + text
		b, err := configs.NewBundle("service.yaml", []byte(text), func(name string) ([]byte, error) {
			if files[name] == nil {
				return nil, fs.ErrNotExist
			}
			return files[name], nil
		})
		if err != nil {
			return nil, err
		}
		return b.Compile(configs.Options{
			Secret:  func(name string) (string, bool) { return string(secrets[name]), secrets[name] != nil },
			Missing: func(name string) bool { return name == "unset" },
		})
	}, client
}

func TestMutualTLS(t *testing.T) {
	compile, client := mutualCompiler(t)
	s, err := compile(`
clientCertificates: [{name: one, secret: both}, {name: two, file: client.pem, secret: key}, {name: later, secret: unset}]
clientAuth: {caFile: ca.pem, crlFile: ca.crl, hosts: [{name: "*.Partner.test", mode: require}, {name: www.test, mode: none}]}
backends:
  - {name: a, url: "tls://192.0.2.1:443", tls: {clientCertificate: Two}}
  - {name: b, url: "https://192.0.2.1", credentials: {certificateIds: [/subscriptions/1/service/x/certificates/one]}}
  - {name: c, url: "https://192.0.2.1", credentials: {certificate: ["` + mtls.Thumbprint(client.Leaf()) + `"]}}
  - {name: d, url: "https://192.0.2.1", tls: {clientCertificate: later}}
apis:
  - {name: reads, hosts: [api.test, www.test], backend: b, operations: [{name: get, method: GET, urlTemplate: /, policies: {file: reads.xml}}]}
  - {name: plain, hosts: [plain.test], backend: b}
`)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, b := range s.Backends {
		got = append(got, fmt.Sprint(b.TLS.ClientCertificate.Name, " ", b.TLS.ClientCertificate.TLS != nil, s.BackendSecrets[b.Name]))
	}
	if want := []string{"two true [key]", "one true [both]", "one true [both]", "later false [unset]"}; !slices.Equal(got, want) {
		t.Errorf("got certificates %q, want %q", got, want)
	}
	for host, want := range map[string]mtls.Mode{"a.partner.test": mtls.Require, "api.test": mtls.Request, "www.test": mtls.None, "plain.test": mtls.None} {
		if got := s.MutualTLS.ModeOf(host); got != want {
			t.Errorf("%s: got mode %d, want %d", host, got, want)
		}
	}
}

func TestMutualTLSProblems(t *testing.T) {
	compile, _ := mutualCompiler(t)
	const backend = "\nbackends: [{name: b, url: 'https://192.0.2.1', tls: {clientCertificate: a}}]"
	for text, want := range map[string]string{
		"clientCertificates: [{name: a}]":                                        "secret, file or both must be set",
		"clientCertificates: [{name: a, file: both.pem}]":                        "contains a private key",
		"clientCertificates: [{name: a, secret: key}]":                           "contains no PEM certificate",
		"clientCertificates: [{name: a, file: ca.pem, secret: key}]":             "does not belong",
		"clientCertificates: [{name: a, file: ca.pem}, {name: A, file: ca.pem}]": "names must be unique",
		"clientCertificates: [{name: a, file: client.pem}]" + backend:            "has no private key",
		"clientCertificates: [{name: a, secret: public}]" + backend:              "must also contain the private key",
		backend: "unknown client certificate",
		"clientAuth: {hosts: [{name: a.test, mode: require}]}":                           "require needs clientAuth.caFile",
		"clientAuth: {hosts: [{name: 'a.test:443', mode: request}]}":                     "must be a host name",
		"clientAuth: {caFile: both.pem}":                                                 "contains a private key",
		"clientAuth: {crlFile: ca.crl}":                                                  "requires caFile",
		"clientAuth: {caFile: client.pem, crlFile: ca.crl}":                              "not signed by a trusted CA",
		"apis: [{name: a, serviceUrl: 'http://192.0.2.1', policies: {file: reads.xml}}]": "browsers may prompt",
	} {
		s, err := compile(text)
		got := fmt.Sprint(err)
		if err == nil {
			got = s.Warnings.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "BEGIN") {
			t.Errorf("%s: got %s, want %q", text, got, want)
		}
	}
}

func TestCheckWithoutRequiredCertificate(t *testing.T) {
	compile, _ := mutualCompiler(t)
	for check, want := range map[string]int{
		"path: /health":           1,
		"path: /status":           1, // the API claims that path
		"intervalInSeconds: 20":   0,
		"protocol: TCP, port: 80": 0,
		"path: /health, tls: {clientCertificate: probe}":                        0,
		"path: /health, expectedStatusCodeRanges: [{min: 403, max: 403}]":       0,
		"path: /health, customHeaders: [{name: Host, value: another.gtm.test}]": 0,
	} {
		for _, profile := range []string{"shop", "contoso"} { // contoso is the gateway profile
			s, err := compile(fmt.Sprintf(`
locations: [{name: westus2}, {name: westeurope}]
clientCertificates: [{name: probe, secret: both}]
clientAuth: {caFile: ca.pem, hosts: [{name: %[1]s.gtm.test, mode: require}]}
apis: [{name: shop, hosts: [%[1]s.gtm.test], serviceUrl: "http://192.0.2.1"}]
profiles:
  - name: %[1]s
    trafficRoutingMethod: Performance
    endpoints: [{name: us, location: westus2}, {name: eu, location: westeurope}]
    monitorConfig: {%[2]s}`, profile, check))
			if err != nil {
				t.Fatalf("%s, %s: %v", profile, check, err)
			}
			if got := strings.Count(s.Warnings.Error(), "requires a client certificate for "+profile); got != want {
				t.Errorf("%s, %s: got %v, want %d warnings about the certificate", profile, check, s.Warnings, want)
			}
		}
	}
}

func TestImportCertificates(t *testing.T) {
	ca := certtest.NewCA(t, "CA")
	template := fmt.Sprintf(`{"value": [
{"type": "Microsoft.ApiManagement/service", "name": "s", "location": "West US", "properties": {"certificates": [{"encodedCertificate": %[1]q}],
 "hostnameConfigurations": [{"type": "Proxy", "hostName": "api.test", "negotiateClientCertificate": true}, {"type": "Proxy", "hostName": "www.test"}]}},
{"type": "Microsoft.ApiManagement/service/certificates", "name": "s/partner", "properties": {"data": %[1]q}},
{"type": "Microsoft.ApiManagement/service/certificates", "name": "s/own", "properties": {"data": "aHVzaA==", "password": "hush"}},
{"type": "Microsoft.ApiManagement/service/backends", "name": "s/b", "properties": {"url": "https://192.0.2.1", "credentials": {"certificateIds": ["/x/certificates/own"], "certificate": ["AB"]}}},
{"type": "Microsoft.ApiManagement/service/policies", "name": "s/policy", "properties": {"value": "<policies><inbound><authentication-certificate certificate-id=\"vault\" /></inbound></policies>"}}
]}`, base64.StdEncoding.EncodeToString(ca.Leaf().Raw))
	r := azure.Import([]importing.Source{{Name: "all.json", Data: []byte(template)}}, azure.Options{Check: configs.JudgeImport(configs.Options{})})
	if len(r.Refused) > 0 {
		t.Fatalf("refused: %v", r.Refused)
	}
	document := string(r.Document)
	for _, want := range []string{
		`{"name":"partner","file":"certificates/partner.pem"}`,
		`{"name":"own","secret":"certificate-own","passwordSecret":"password-own"}`,
		`{"name":"vault","secret":"certificate-vault"}`,
		`"tls":{"clientCertificate":"own"}`,
		`"clientAuth":{"caFile":"certificates/client-ca.pem","hosts":[{"name":"api.test","mode":"request"}]}`,
	} {
		if !strings.Contains(document, want) {
			t.Errorf("got %s, want it to contain %s", document, want)
		}
	}
	if all := document + fmt.Sprint(r.Changed); strings.Contains(all, "hush") || strings.Contains(all, "aHVzaA") {
		t.Errorf("got %s, want neither the key nor its password", all)
	}
}

func TestNoNameBypassesAClientCertificate(t *testing.T) {
	compile, _ := mutualCompiler(t)
	const required = "clientAuth: {caFile: ca.pem, hosts: [{name: a.test, mode: require}]}\n"
	for apis, bypassed := range map[string]bool{
		"{name: x}":                                       true,
		"{name: x, hosts: [a.test, b.test]}":              true,
		"{name: x, hosts: ['*.test']}":                    true,
		"{name: x, hosts: [a.test]}":                      false,
		"{name: x, hosts: [a.test]}, {name: y}":           false,
		"{name: x, hosts: [a.test], path: /x}, {name: y}": true,
	} {
		_, err := compile(required + "apis: [" + apis + "]")
		if (err != nil) != bypassed || bypassed && !strings.Contains(err.Error(), "is also served without one") {
			t.Errorf("%s: got %v, want a rejection: %t", apis, err, bypassed)
		}
	}
}

func TestClientAuthOpenings(t *testing.T) {
	compile, _ := mutualCompiler(t)
	service := func(files, mode string) *configs.Service {
		s, err := compile("apis: [{name: x, hosts: [a.test]}]\nclientAuth: {" + files + ", hosts: [{name: a.test, mode: " + mode + "}]}")
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	strict := service("caFile: ca.pem, crlFile: ca.crl", "require")
	for lost, weaker := range map[string]*configs.Service{
		"the client certificate": service("caFile: ca.pem, crlFile: ca.crl", "request"),
		"revocation list":        service("caFile: ca.pem", "require"),
		"from other CAs":         service("caFile: client.pem", "require"),
	} {
		if got := fmt.Sprint(strict.OpenedBy(weaker, false, nil)); !strings.Contains(got, lost) {
			t.Errorf("got %s, want the loss of %s", got, lost)
		}
	}
	if got := service("caFile: ca.pem", "request").OpenedBy(strict, false, nil); got != nil {
		t.Errorf("requiring a certificate: got %q, want no opening", got)
	}
}
