package scope_test

import (
	"strings"
	"testing"
)

func withGlobalPolicy(xml string) string {
	return "policies: {file: global.xml}\n" + plan + "-- global.xml\n" + xml
}

func TestGlobalCredentials(t *testing.T) {
	const header, url = `<set-header name="K"><value>{{signing}}</value></set-header>`, `<set-url>https://log.example.net/</set-url>`
	jwt := func(attributes, key string) string {
		return `<validate-jwt header-name="A"` + attributes + `><issuer-signing-keys><key>` + key + `</key></issuer-signing-keys></validate-jwt>`
	}
	oneWay := func(xml string) string { return `<send-one-way-request>` + url + xml + `</send-one-way-request>` }
	for want, policies := range map[string][]string{
		"": {
			jwt("", "{{signing}}"), jwt("", "{{pay-later}}"), oneWay(header),
			oneWay(`<authentication-basic username="u" password="{{signing}}" />`),
			`<!-- {{signing}} --><include-fragment fragment-id="greet" />`,
			`<set-header name="Authorization" exists-action="delete" />`,
		},
		"move the credential": {
			header, jwt("", "{{signing}}") + header, jwt(` failed-validation-error-message="{{signing}}"`, "{{signing}}"),
			`<include-fragment fragment-id="sign" />`, `<set-body>{{signing}}</set-body>`, `<set-body><key>{{signing}}</key></set-body>`,
			`<set-variable name="v" value="{{pay-later}}" />`,
			`<set-query-parameter name="k"><value>@("{{signing}}")</value></set-query-parameter>`,
			`<set-header name="Authorization"><value>Bearer text</value></set-header>`,
			`<authentication-basic username="u" password="p" />`, `<authentication-certificate certificate-id="cart-cert" />`,
			`<send-request response-variable-name="v">` + url + header + `</send-request>`,
			`<send-one-way-request mode="copy">` + header + `</send-one-way-request>`,
			oneWay(`<authentication-managed-identity resource="r" output-token-variable-name="v" />`),
			`<check-header name="K" failed-check-httpcode="403" failed-check-error-message="no" ignore-case="false"><value>{{signing}}</value></check-header>`,
		},
		"follow-redirects": {`<backend><forward-request follow-redirects="true" /></backend>`},
	} {
		for _, xml := range policies {
			t.Run(xml, func(t *testing.T) {
				before := withGlobalPolicy(xml)
				expectCheck(t, "pay", "", before, strings.Replace(before, "<!--pay-->", "<base />", 1), want)
				expectCheck(t, "pay", "", before, strings.Replace(before, "ledger.example", "spare.example", 1), want)
				expectCheck(t, "pay", "", before, strings.Replace(before, "spare.example", "ledger.example", 1), "")
				expectCheck(t, "pay", "", before, strings.Replace(before, "ttl: 30", "ttl: 5", 1), "")
			})
		}
	}
	before := strings.Replace(withGlobalPolicy(header), "ledger.example.net", "pay-eu.gtm.example.com", 1)
	expectCheck(t, "pay-eu", "192.0.2.9", before, strings.Replace(before, "192.0.2.8", "192.0.2.9", 1), "move the credential")
	before = strings.Replace(before, "\nbackends:", "\n  - {name: inner, trafficRoutingMethod: Weighted, endpoints: [{name: a, target: 192.0.2.9}]}\nbackends:", 1)
	expectCheck(t, "pay-eu inner", "192.0.2.9", before, strings.Replace(before, "target: 192.0.2.8", "profile: inner", 1), "move the credential")
}

func TestGlobalPolicyProtectsSharedBackends(t *testing.T) {
	before := withGlobalPolicy(`<rate-limit-by-key calls="1" renewal-period="60" counter-key="all" />`)
	expectCheck(t, "pay", "", before, strings.Replace(before, "file: common.xml", "file: new.xml", 1), "bypass the global policy")
	expectCheck(t, "pay", "", before, strings.Replace(before, "file: pay.xml", "file: new.xml", 1), "")
}

func TestTeamCannotSkipAccessChecks(t *testing.T) {
	before := withGlobalPolicy(`<ip-filter action="allow"><address>192.0.2.7</address></ip-filter>`)
	after := strings.Replace(before, "file: pay.xml", "file: new.xml, skipEnclosing: true", 1)
	expectCheck(t, "pay", "", before, after, "has skipEnclosing")
}

func TestComputedBackendWithCredential(t *testing.T) {
	const choose = `<set-backend-service backend-id="@(context.Request.Method)" />`
	for xml, want := range map[string]string{choose: "", choose + `<include-fragment fragment-id="sign" />`: "can receive the requests"} {
		before := strings.Replace(plan, "<!--common-->", xml, 1)
		expectCheck(t, "pay", "", before, strings.Replace(before, "spare.example", "ledger.example", 1), want)
		expectCheck(t, "pay", "", before, strings.Replace(before, "ttl: 30", "ttl: 5", 1), "")
	}
}
