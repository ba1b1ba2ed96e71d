package configs_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"meridian/configs"
)

func compileChecks(text string) (*configs.Service, error) {
	const values = "\nnamedValues: [{name: lines, value: \"a\\nb\"}, {name: pem, secret: pem}]\n"
	b, err := configs.NewBundle("service.yaml", []byte(head+values+text), nil)
	if err != nil {
		return nil, err
	}
	return b.Compile(configs.Options{Secret: func(name string) (string, bool) { return "a\nb", name == "pem" }})
}

// A request gets the same result in every place that takes one, and the prober accepts what compiles.
func TestProbeKeysInEveryPlace(t *testing.T) {
	const profile = "profiles: [{name: a, trafficRoutingMethod: Priority, "
	for keys, want := range map[string]string{
		`ICMP`: "",
		`TLS, send: "\r\n", expect: {hex: ff 00}, tls: {allowLegacy: true}`:  "",
		`TCP, greeting: "220", send: "$1 {{lines}}"`:                         "",
		`DNS, port: 53, dns: {name: ., type: ns, expectedRcodes: [refused]}`: "",
		`HTTP, method: HEAD`:                                   "",
		`ICMP, port: 1`:                                        "port: cannot be used with protocol ICMP",
		`HTTP, expect: a`:                                      "requires TCP or TLS",
		`HTTP, method: HEAD, expectedBody: a`:                  "read no body",
		`TCP, send: a`:                                         "expect: is required",
		`TCP, greeting: a`:                                     "requires send",
		`TCP, sendHex: abc, expect: a`:                         "hexadecimal",
		`TCP, expect: {regex: "("}`:                            "RE2",
		`TCP, expect: {}`:                                      "must be set",
		`TCP, send: 'a\n', expect: a`:                          "double quotes",
		`TCP, send: "{{x}}", expect: a`:                        "unknown named value",
		`TCP, tls: {allowLegacy: true}`:                        "requires HTTPS, GRPCS or TLS",
		`DNS`:                                                  "dns: is required",
		`DNS, dns: {name: a..b}`:                               "must be a DNS name",
		`DNS, dns: {name: a, expectedRcodes: [OK]}`:            "must be one of",
		`HTTP, customHeaders: [{name: A, value: "{{x}}"}]`:     "sent literally",
		`HTTP, customHeaders: [{name: A, value: "{{lines}}"}]`: "sent literally",
		`HTTP, customHeaders: [{name: A, value: "{{pem}}"}]`:   "sent literally",
	} {
		for _, place := range []string{
			profile + "monitorConfig: %s, endpoints: [{name: a, target: 192.0.2.1}]}]",
			profile + "endpoints: [{name: a, target: 192.0.2.1, monitorConfig: %s}]}]",
			`backends: [{name: a, url: "tcp://[2001:db8::1]:1", probe: %s}]`,
		} {
			for _, form := range []string{"{protocol: %s}", "{additionalChecks: [{protocol: %s}]}"} {
				text := fmt.Sprintf(place, fmt.Sprintf(form, keys))
				s, err := compileChecks(text)
				got := fmt.Sprint(err)
				if err == nil {
					for i := range s.Monitors {
						s.Probes = append(s.Probes, s.Monitors[i].Target)
					}
					got, err = s.Warnings.Error(), s.Probes[0].Validate()
				}
				loads := want == "" || want == "sent literally" || want == "double quotes"
				if (err == nil) != loads || !strings.Contains(got, want) {
					t.Errorf("%s: got %s (error %v), want %q", text, got, err, want)
				}
			}
		}
	}
}

func TestInheritedAdditionalChecks(t *testing.T) {
	s, err := compileChecks(`
locations: [{name: West US, primary: true, gateways: [{name: g, addresses: [192.0.2.9]}]}]
profiles:
  - {name: contoso, monitorConfig: {port: 80, protocol: HTTP, path: /g, additionalChecks: [{protocol: ICMP}]}}
  - name: a
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TLS, send: a, expect: b, additionalChecks: [{protocol: HTTPS}]}
    endpoints:
      - {name: keeps, target: 192.0.2.1, monitorConfig: {sendHex: "00", tls: {allowLegacy: true}}}
      - {name: replaces, target: 192.0.2.2, monitorConfig: {additionalChecks: [{protocol: ICMP}, {protocol: TCP}]}}
      - {name: drops, target: 192.0.2.3, monitorConfig: {protocol: ICMP}}
  - {name: b, endpoints: [{name: timing, location: West US, monitorConfig: {rise: 2}}]}
  - {name: c, endpoints: [{name: request, location: West US, monitorConfig: {protocol: TLS, port: 1}}]}
`)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"keeps": "TLS :443, HTTPS :443/", "replaces": "TLS :443, ICMP, TCP :80", "drops": "ICMP",
		"": "HTTP :80/g, ICMP", "timing": "HTTP :80/g, ICMP", "request": "TLS :1",
	}
	got := map[string]string{}
	for _, m := range s.Monitors {
		var checks []string
		for _, part := range m.Parts() {
			checks = append(checks, part.Check.Summary())
		}
		got[string(m.Endpoint)] = strings.Join(checks, ", ")
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProbeIsNotMoreLenientThanItsBackend(t *testing.T) {
	for _, key := range []string{
		"allowLegacy: true", "validateCertificateChain: false", "validateCertificateName: false", "serverName: b.test",
	} {
		for form, want := range map[string]bool{
			"probe: {tls: {%s}}": true, "probe: {port: 1, tls: {%s}}": false, "probe: {}, tls: {%s}": false,
		} {
			text := fmt.Sprintf(`backends: [{name: a, url: "https://a.test", `+form+"}]", key)
			s, err := compileChecks(text)
			if err == nil {
				err = s.Warnings
			}
			if strings.Contains(err.Error(), "requests cannot connect") != want {
				t.Errorf("%s: got %v, want a report: %t", text, err, want)
			}
		}
	}
}

// Earlier releases accept this document, so their stored plans must load.
func TestProbeHeaderWithUnusableValue(t *testing.T) {
	s, err := compileChecks(`backends: [{name: a, url: "http://a", probe: {customHeaders: [{name: A, value: "{{lines}}"}]}}]`)
	if err != nil {
		t.Fatal(err)
	}
	if values := s.Probes[0].Check.Values; len(values) > 0 {
		t.Errorf("got values %v, want the reference to be sent literally", values)
	}
}

func TestAdditionalDNSCheckNeedsAPort(t *testing.T) {
	const text = `backends: [{name: a, url: "http://a", probe: {additionalChecks: [{protocol: DNS, dns: {name: a}}]}}]`
	if _, err := compileChecks(text); err == nil || !strings.Contains(err.Error(), "port: is required") {
		t.Errorf("got %v, want an error about the port", err)
	}
}
