package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/gateway/pipeline"
)

// withPolicies returns a bundle in which global.xml and api.xml have the given inbound steps.
func withPolicies(t *testing.T, text, global, api string) *configs.Bundle {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(head+text), func(name string) ([]byte, error) {
		steps := map[string]string{"global.xml": global, "api.xml": api}[name]
		if !strings.Contains(steps, "</inbound>") {
			steps += "</inbound>"
		}
		return []byte("<policies><inbound>" + steps + "</policies>"), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

const (
	oneAPI      = "apis: [{name: shop, policies: {file: api.xml}}]\n"
	belowGlobal = "policies: {file: global.xml}\n" + oneAPI
	needsHeader = `<check-header name="X-Pass" failed-check-httpcode="401" failed-check-error-message="no" ignore-case="false" />`
)

func TestOpenedBy(t *testing.T) {
	token := func(lists string) string {
		return `<validate-jwt header-name="Authorization"><openid-config url="https://login.test/c" />` + lists + `</validate-jwt>`
	}
	const a, ab = "<audiences><audience>a</audience></audiences>", "<audiences><audience>b</audience><audience>a</audience></audiences>"
	role := func(match, values string) string {
		return a + `<required-claims><claim name="role" match="` + match + `">` + values + `</claim></required-claims>`
	}
	const x, xy = "<value>x</value>", "<value>x</value><value>y</value>"
	refuseIf := func(condition string) string {
		return `<when condition="@(` + condition + `)"><return-response><set-status code="403" /></return-response></when>`
	}
	notOK, isBot := refuseIf(`!(bool)context.Variables["ok"]`), refuseIf(`context.Request.Headers.ContainsKey("Bot")`)
	setOK := func(value string) string { return `<set-variable name="ok" value="@(` + value + `)" />` }
	asks := func(server string) string {
		return `<send-request response-variable-name="r"><set-url>http://` + server + `/</set-url></send-request>`
	}
	const passOn = `<return-response response-variable-name="r" />`
	const ifDenied = `<choose><when condition="@(((IResponse)context.Variables["r"]).StatusCode != 200)">` + passOn + `</when></choose>`
	const redirect = `<return-response><set-status code="302" /></return-response>`
	const ofTenant, ofAnyTenant = "<issuers><issuer>t</issuer></issuers>", `<required-claims><claim name="tid" match="any" /></required-claims>`
	shared := func(lists string) string { return strings.Replace(token(a+lists), "/c", "/organizations/v2.0/c", 1) }
	withAttributes := func(text string) string { return strings.Replace(token(a), ">", " "+text+">", 1) }
	inBackend := func(steps string) string { return "</inbound><backend>" + steps + "</backend>" }
	ifBot := "<choose>" + isBot + "</choose>"
	isGet := setOK(`context.Request.Method == "GET"`)
	for _, c := range []struct {
		before, after string
		opens         bool
	}{
		{token(a), token(ab), true},
		{token(ab), token(a), false},
		{token(a), token(a + "<issuers><issuer>other</issuer></issuers>"), true},
		{token(a), token(role("all", x)), false},
		{token(role("all", xy)), token(role("all", x)), true},
		{token(role("any", xy)), token(role("any", x)), false},
		{token(role("any", x)), token(role("any", xy)), true},
		{token(a), "<!-- tokens -->\n" + strings.Replace(token(a), ">", ` failed-validation-httpcode="403">  `, 1), false},
		{needsHeader, `<set-header name="x-pass"><value>1</value></set-header>` + needsHeader, true},
		{needsHeader, `<set-header name="X-Team"><value>1</value></set-header>` + needsHeader, false},
		{needsHeader, `<choose><when condition="@(context.Request.Method == "GET")">` + needsHeader + `</when></choose>`, true},
		{`<choose><when condition="@(context.Request.Method == "GET")">` + needsHeader + `</when></choose>`, needsHeader, false},
		{isGet + "<choose>" + notOK + "</choose>", setOK("true") + "<choose>" + notOK + "</choose>", true},
		{isGet + "<choose>" + notOK + "</choose>", isGet + "<choose>" + isBot + notOK + "</choose>", false},
		{"<choose>" + isBot + "</choose>", `<choose><when condition="@(true)" />` + isBot + "</choose>", true},
		{`<return-response><set-status code="503" /></return-response>`, "", false},
		{asks("a") + ifDenied, "", true},
		{asks("a") + ifDenied, asks("b") + ifDenied, true},
		{asks("a") + passOn, asks("b") + passOn, false},
		{needsHeader + asks("a") + passOn, asks("a") + passOn, true},
		{needsHeader + redirect, redirect, true},
		{redirect, "", false},
		{ifBot, `<choose><when condition="@(true)">` + redirect + "</when>" + isBot + "</choose>", false},
		{shared(ofTenant), shared(ofAnyTenant), true},
		{shared(ofAnyTenant), shared(ofTenant + ofAnyTenant), false},
		{token(`<required-claims><claim name="aud" match="any" /></required-claims>`), token(a), false},
		{token(a), withAttributes(`require-scheme="Bearer" require-signed-tokens="true"`), false},
		{withAttributes(`require-scheme="Bearer"`), token(a), true},
		{token(a), withAttributes(`require-expiration-time="false"`), true},
		{withAttributes(`clock-skew="60"`), withAttributes(`clock-skew="9"`), false},
		{token(a), withAttributes(`clock-skew="9"`), true},
		{needsHeader, strings.Replace(needsHeader, "X-Pass", "x-pass", 1), false},
		{isGet + "<choose>" + notOK + "</choose>", strings.Replace(isGet, " == ", "\r\n==", 1) + "<choose>" + notOK + "</choose>", false},
		{inBackend(ifBot + "<base />"), inBackend("<base />" + ifBot), true},
		{inBackend("<base />" + ifBot), inBackend(ifBot + "<base />"), false},
		{"<validate-client-certificate />", `<validate-client-certificate ignore-error="true" />`, true},
	} {
		before, after := compileBundle(t, withPolicies(t, oneAPI, "", c.before)), compileBundle(t, withPolicies(t, oneAPI, "", c.after))
		if got := before.OpenedBy(after, false, nil); (len(got) > 0) != c.opens {
			t.Errorf("from %s\nto %s\ngot %q, want an opening: %t", c.before, c.after, got, c.opens)
		}
	}
}

func TestOpenedByRename(t *testing.T) {
	onlyFor := func(property string) string {
		return `<set-variable name="v" value="@(context.Api.` + property + `)" />
<choose><when condition="@((string)context.Variables["v"] == "shop")">` + needsHeader + `</when></choose>`
	}
	for property, opens := range map[string]bool{"Id": true, "Path": false} {
		before := compileBundle(t, withPolicies(t, belowGlobal, onlyFor(property), "<base />"))
		after := compileBundle(t, withPolicies(t, strings.Replace(belowGlobal, "shop", "store", 1), onlyFor(property), "<base />"))
		if got := before.OpenedBy(after, false, nil); (len(got) > 0) != opens {
			t.Errorf("%s: got %q, want an opening: %t", property, got, opens)
		}
	}
}

func TestOpenedByMove(t *testing.T) {
	before := compileBundle(t, withPolicies(t, "apis: [{name: shop, path: /a, subscriptionRequired: true}]\n", "", ""))
	for keys, want := range map[string]string{
		"path: /b, subscriptionRequired: true": "[]",
		"path: /b":                             "[API shop would lose its subscription key]",
	} {
		after := compileBundle(t, withPolicies(t, "apis: [{name: shop, "+keys+"}]\n", "", ""))
		if got := fmt.Sprint(before.OpenedBy(after, false, nil)); got != want {
			t.Errorf("%s: got %s, want %s", keys, got, want)
		}
	}
}

func TestHiddenAPIWithInvalidPath(t *testing.T) {
	apis := "apis: [{name: site, hosts: [www.shop.de]}, {name: deep, subscriptionRequired: true, path: " +
		strings.Repeat("/a", 65) + "}]\n"
	s := compileBundle(t, withPolicies(t, apis, "", ""))
	if err := pipeline.Check(pipeline.Config{APIs: s.APIs}, nil); !strings.Contains(fmt.Sprint(err), "at most 64 segments") {
		t.Errorf("got %v", err)
	}
}

func TestUnsafePolicies(t *testing.T) {
	stated := strings.Replace(belowGlobal, "api.xml", "api.xml, skipEnclosing: true", 1)
	const anyToken = `<validate-jwt header-name="Authorization"><openid-config url="https://login.test/c" />%s</validate-jwt>`
	const lookup = `<cache-lookup vary-by-developer="false" vary-by-developer-groups="false" />`
	const refusal = `<return-response><set-status code="%d" /></return-response>`
	const sometimes = `<choose><when condition="@(context.Request.Method == "GET")">` + refusal + `</when></choose>`
	for _, c := range []struct{ document, api, want string }{
		{belowGlobal, "", "can skip <check-header> at global.xml:1"},
		{belowGlobal, `<choose><when condition="@(false)"><base /></when></choose>`, "can skip <check-header>"},
		{belowGlobal, `<set-header name="X-Pass"><value>1</value></set-header><base />`, "can skip <check-header>"},
		{belowGlobal, `<set-header name="X-Team"><value>1</value></set-header><base />`, ""},
		{belowGlobal, fmt.Sprintf(refusal, 302), ""},
		{stated, "", ""},
		{oneAPI, lookup + needsHeader, "run it before the lookup"},
		{oneAPI, lookup + fmt.Sprintf(sometimes, 403), "run it before the lookup"},
		{oneAPI, lookup + fmt.Sprintf(sometimes, 400), ""},
		{oneAPI, lookup + fmt.Sprintf(refusal, 403), ""},
		{oneAPI, fmt.Sprintf(anyToken, ""), "issued for any application"},
		{oneAPI, fmt.Sprintf(anyToken, `<required-claims><claim name="aud" match="any" /></required-claims>`), ""},
	} {
		b := withPolicies(t, c.document, needsHeader, c.api)
		if _, err := b.Compile(configs.Options{}); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.api, err, c.want)
		}
		wantStoredPlanCompiles(t, b)
	}
}

// wantStoredPlanCompiles checks that b compiles, and can be edited, if an earlier release has accepted it.
func wantStoredPlanCompiles(t *testing.T, b *configs.Bundle) {
	t.Helper()
	data, err := b.Encode()
	if err != nil {
		t.Fatal(err)
	}
	stored, err := configs.DecodeBundle("stored", data)
	if err != nil {
		t.Fatal(err)
	}
	compileBundle(t, stored)
	edited, err := stored.Successor("edit", stored.Document, func(name string) ([]byte, error) { return stored.File(name).Data, nil })
	if err != nil {
		t.Fatal(err)
	}
	compileBundle(t, edited)
}

func TestPublishes(t *testing.T) {
	s := compileBundle(t, withPolicies(t, `locations: [{name: West US 2, gateways: [{name: g, addresses: [203.0.113.1]}]}]
hostnames: [{name: www.shop.de, dns: cname}, {name: "*.cdn.shop.de", dns: cname}]
records: |
  web 60 A 203.0.113.1
  wiki 60 A 10.0.0.1
apis: [{name: all}, {name: pay, hosts: [pay.shop.de]}]
`, "", ""))
	zone := strings.TrimSuffix(string(s.Zones[0].Origin), ".")
	for host, want := range map[string]bool{
		s.Name + "." + zone: true, "www.shop.de": true, "a.cdn.shop.de": true, "pay.shop.de": true, "web." + zone: true,
		"wiki." + zone: false, "other." + zone: false, "grafana.internal": false, "localhost": false, "": false,
	} {
		if got := s.Publishes(host); got != want {
			t.Errorf("%q: got %t, want %t", host, got, want)
		}
	}
}
