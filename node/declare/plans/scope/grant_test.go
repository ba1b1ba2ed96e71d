package scope_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"meridian/node/declare/plans/scope"
)

// expectCheck checks a change. want is part of the error, or empty if the change is allowed.
func expectCheck(t *testing.T, profiles, addresses, before, after, want string) {
	t.Helper()
	if before == after {
		t.Fatal("the plan is unchanged")
	}
	grants, err := scope.ParseGrants(strings.Fields(addresses))
	if err != nil {
		t.Fatal(err)
	}
	err = scope.Check(strings.Fields(profiles), grants, index(t, before), index(t, after))
	if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secretValue)) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

func TestInvalidGrants(t *testing.T) {
	for _, text := range []string{"", "*", "*.", "*.1", "a*.net", "*/*", "/a", "a b", "::1%a b", "a:", "a:0", "a:65536", ":80", "http://a", "10.0.0.1/8", "10.0.0.0/33", "10/8", "10.1"} {
		if _, err := scope.ParseGrants([]string{text}); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestDestinations(t *testing.T) {
	edit := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(plan) }
	const spare, target, flag = `"https://spare.example.net"`, "target: 192.0.2.8", "--allow-address"
	backend := func(url, keys string) string { return edit(spare, `"`+url+`"`+keys) }
	policy := func(xml string) string { return edit("<!--pay-->", xml) }
	provider := policy(`<validate-jwt header-name="A"><openid-config url="https://id.example.net/" /><audiences><audience>a</audience></audiences></validate-jwt>`)
	local := edit("192.0.2.1]", "127.0.0.1]")
	probePort := func(port string) string {
		return strings.NewReplacer(target+"}]", "target: 127.0.0.1}], monitorConfig: {protocol: HTTP, path: /metrics, port: "+port+"}").Replace(local)
	}
	const ownName, unprobed = `"http://pay-eu.gtm.example.com"`, "target: 10.2.0.1, alwaysServe: Enabled"
	for _, tt := range []struct{ name, grants, before, after, want string }{
		{name: "alias", after: backend("https://alias.example.net", ""), want: flag + " alias.example.net:443"},
		{name: "in use", after: backend("https://LEDGER.example.net:443/v2", "")},
		{name: "other port", after: backend("https://ledger.example.net:444", ""), want: flag},
		{name: "CIDR", grants: "10.1.0.0/16", after: backend("http://10.1.2.3:81", "")},
		{name: "IPv6", grants: "[fd00::/8]:80", after: backend("http://[fd00::1]", "")},
		{name: "outside the CIDR", grants: "10.1.0.0/16 ::/0", after: backend("http://[::ffff:10.2.0.1]", ""), want: flag},
		{name: "CIDR and name", grants: "0.0.0.0/0", after: backend("http://localhost", ""), want: flag},
		{name: "another's with a grant", grants: "10.0.0.7", after: backend("http://10.0.0.7:8080", ""), want: "address of a backend"},
		{name: "wildcard", grants: "*.Pay.internal:8080", after: backend("http://a.b.pay.internal:8080", ", resolve: dns, probe: {path: /}")},
		{name: "wildcard and port", grants: "*.pay.internal:8080", after: backend("http://a.pay.internal", ""), want: flag},
		{name: "partial label", grants: "*.pay.internal", after: backend("http://repay.internal", ""), want: flag},
		{name: "own zone", grants: "*.example.com", after: edit(spare, ownName), want: "own names"},
		{name: "own zone by name", grants: "pay-eu.gtm.example.com 192.0.2.8", after: edit(spare, ownName)},
		{name: "repointing afterwards", before: edit(spare, ownName), after: edit(spare, ownName, target, unprobed), want: "10.2.0.1:80"},
		{name: "repointing first", grants: "pay-eu.gtm.example.com", before: edit(target, unprobed), after: edit(spare, ownName, target, unprobed), want: "10.2.0.1:80"},
		{name: "namespace", grants: "pay/*", after: backend("http://app.pay", ", resolve: kubernetes, probe: {path: /}")},
		{name: "Service", grants: "pay/app:80", after: backend("http://app.pay", ", resolve: kubernetes, probe: {path: /}")},
		{name: "Service under a wildcard", grants: "pay/* *.pay.internal", after: backend("http://app.shop.svc.pay.internal", ", resolve: kubernetes"), want: flag + " shop/app"},
		{name: "Service as a DNS name", before: backend("http://app.pay", ", resolve: kubernetes"), after: backend("http://app.pay", ""), want: flag},
		{name: "proxy", after: edit(spare, spare+`, proxy: {url: "http://10.2.0.1"}`), want: flag},
		{name: "probe port", after: edit(spare, spare+", probe: {path: /, port: 81}"), want: flag},
		{name: "serviceUrl", after: edit("backend: ledgers", `serviceUrl: "http://10.2.0.1"`), want: flag},
		{name: "base-url", after: policy(`<set-backend-service base-url="http://10.2.0.1" />`), want: flag},
		{name: "secret host", after: policy(`<send-request><set-url>http://{{pay-value}}/</set-url></send-request>`), want: "HOST:PORT"},
		{name: "provider", grants: "id.example.net", after: provider},
		{name: "provider under a wildcard", grants: "*.example.net", after: provider, want: "OpenID"},
		{name: "jwt key", after: edit("backend: ledgers", `backend: ledgers, jwt: {issuer: "https://id.example.net", audiences: [a]}`), want: flag},
		{name: "Entra ID", after: policy(`<validate-azure-ad-token tenant-id="common"><audiences><audience>a</audience></audiences></validate-azure-ad-token>`)},
		{name: "tenant URL", after: policy(`<validate-azure-ad-token tenant-id="https://10.2.0.1/t"><audiences><audience>a</audience></audiences></validate-azure-ad-token>`), want: flag},
		{name: "authority", after: policy(`<validate-azure-ad-token tenant-id="@("t")" authentication-endpoint="10.2.0.1"><audiences><audience>a</audience></audiences></validate-azure-ad-token>`), want: flag},
		{name: "redirects", after: edit("<!--pay--></inbound>", `</inbound><backend><forward-request follow-redirects="@(true)" /></backend>`), want: "follow-redirects"},
		{name: "no redirects", after: edit("<!--pay--></inbound>", `</inbound><backend><forward-request follow-redirects="false" /></backend>`)},
		{name: "public probe", after: edit(target, "target: 203.0.113.1")},
		{name: "private probe", after: edit(target, "target: 10.2.0.1"), want: flag},
		{name: "translated probe", after: edit(target, `target: "64:ff9b::a02:1"`), want: flag},
		{name: "probe of a name", after: edit(target, "target: a.example.net"), want: flag},
		{name: "probe of a location", before: edit("192.0.2.1]", "10.2.0.1]"), after: edit("192.0.2.1]", "10.2.0.1]", target, "target: 10.2.0.1")},
		{name: "web port of a location", before: local, after: probePort("443")},
		{name: "other port of a location", before: local, after: probePort("9053"), want: flag + " 127.0.0.1:9053"},
		{name: "granted port of a location", grants: "127.0.0.1:9053", before: local, after: probePort("9053")},
		{name: "metadata probe", after: edit(target, "target: 169.254.169.254"), want: flag},
		{name: "loopback probe", after: edit(target, "target: 127.0.0.1"), want: flag},
		{name: "unprobed target", after: edit(target, unprobed)},
		{name: "probed address as a backend", after: backend("http://192.0.2.8", ""), want: flag},
	} {
		t.Run(tt.name, func(t *testing.T) {
			expectCheck(t, "pay pay-eu", tt.grants, cmp.Or(tt.before, plan), tt.after, tt.want)
		})
	}
}

func TestGrantsCoverEveryCheck(t *testing.T) {
	endpoint := func(address, check string) string {
		return strings.Replace(plan, "target: 192.0.2.8", "target: "+address+", monitorConfig: "+check, 1)
	}
	backend := func(check string) string {
		return strings.Replace(plan, `spare.example.net"`, `spare.example.net", probe: `+check, 1)
	}
	for _, form := range []string{"{protocol: %s}", "{additionalChecks: [{protocol: %s}]}"} {
		for _, keys := range []string{"TLS, port: 81", "DNS, port: 81, dns: {name: a}", "TCP, port: 81, send: a, expect: b", "ICMP"} {
			check := fmt.Sprintf(form, keys)
			expectCheck(t, "pay-eu", "10.2.0.1:80", plan, endpoint("10.2.0.1", check), "--allow-address 10.2.0.1")
			expectCheck(t, "pay-eu", "10.2.0.1", plan, endpoint("10.2.0.1", check), "")
			if keys != "ICMP" {
				expectCheck(t, "pay", "", plan, backend(check), "spare.example.net:81")
			}
			expectCheck(t, "pay", "spare.example.net:81", plan, backend(check), "")
		}
		// Commands need a grant even where the team may already connect.
		command := fmt.Sprintf(form, "TCP, port: 81, send: FLUSHALL, expect: OK")
		for _, address := range []string{"192.0.2.8", "10.2.0.1"} {
			before := endpoint(address, fmt.Sprintf(form, "TCP, port: 81"))
			expectCheck(t, "pay-eu", "", before, endpoint(address, command), "--allow-address")
		}
		inherited := strings.Replace(plan, "ttl: 29", "ttl: 29, monitorConfig: "+command, 1)
		expectCheck(t, "pay", "", inherited, strings.Replace(inherited, "ttl: 30", "monitorConfig: {intervalInSeconds: 9}", 1), "")

		for _, keys := range []string{`TCP, send: "{{%s}}", expect: a`, `HTTP, customHeaders: [{name: A, value: "{{ %s }}"}]`} {
			for name, want := range map[string]string{"signing": "cannot use", "pay-value": ""} {
				check := fmt.Sprintf(form, fmt.Sprintf(keys, name))
				expectCheck(t, "pay pay-eu", "192.0.2.8", plan, endpoint("192.0.2.8", check), want)
				expectCheck(t, "pay", "", plan, backend(check), want)
			}
		}
	}
}

func TestGrantsCoverPrimaryChecks(t *testing.T) {
	with := func(value string) string {
		return strings.Replace(plan, "profiles:\n", `profiles:
  - name: pay-db
    trafficRoutingMethod: Priority
    singleActive: true
    endpoints:
      - name: a
        target: 192.0.2.8
        location: westus
        primaryCheck: {urls: ["http://10.2.0.1:8008"], customHeaders: [{name: A, value: "`+value+`"}]}
`, 1)
	}
	expectCheck(t, "pay-db", "", plan, with("a"), "--allow-address 10.2.0.1:8008")
	expectCheck(t, "pay-db", "10.2.0.1", plan, with("a"), "")
	expectCheck(t, "pay-db", "10.2.0.1", plan, with("{{signing}}"), "cannot use")
}
