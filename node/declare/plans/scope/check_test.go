package scope_test

import (
	"cmp"
	"net/url"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/node/declare/plans/scope"
)

// plan is a service document followed by its files.
const plan = `name: gw
zone: gtm.example.com
nameServers: [{name: ns1.example.net}]
locations:
  - {name: West US, primary: true, gateways: [{name: us-1, addresses: [192.0.2.1]}]}
profiles:
  - {name: gw, trafficRoutingMethod: Weighted, ttl: 29, endpoints: [{name: us, location: West US}]}
  - {name: pay, trafficRoutingMethod: Weighted, ttl: 30, endpoints: [{name: own, location: West US}]}
  - {name: pay-eu, trafficRoutingMethod: Weighted, endpoints: [{name: eu, target: 192.0.2.8}]}
  - {name: shop, trafficRoutingMethod: Weighted, ttl: 31, endpoints: [{name: us, location: West US}, {name: part, profile: part}]}
  - {name: part, trafficRoutingMethod: Weighted, endpoints: [{name: us, location: West US}]}
backends:
  - {name: ledger, url: "https://ledger.example.net", credentials: {header: {Key: [{secret: ledger-key}]}}}
  - {name: ledgers, type: Pool, pool: {services: [{id: ledger}]}}
  - {name: cart, url: "https://cart.example.net", tls: {clientCertificate: cart-cert}, credentials: {header: {Key: [{secret: cart-key}, {secret: common-key}, "{{plain}}"]}}}
  - {name: pay-mail, url: "https://mail.example.net", credentials: {header: {Key: [{secret: common-key}]}}}
  - {name: pay-lent, url: "http://10.0.0.7:8080"}
  - {name: pay-spare, url: "https://spare.example.net"}
  - {name: common, url: "https://common.example.net"}
  - {name: vault, url: "https://gold.example.net"}
  - {name: idle, url: "https://idle.example.net"}
clientCertificates: [{name: cart-cert, secret: unset-cert}]
namedValues:
  - {name: signing, secret: signing-key}
  - {name: plain, value: text}
  - {name: pay-value, secret: pay-policy-key}
  - {name: pay-later, secret: unset-key}
fragments: [{name: sign, file: sign.xml}, {name: greet, file: greet.xml}]
products: [{name: gold, apis: [shop, pay-gold], policies: {file: gold.xml}}]
apis:
  - {name: pay, hosts: [pay.gtm.example.com], backend: ledgers, policies: {file: pay.xml}}
  - {name: pay-gold, path: /gold, subscriptionRequired: true, hosts: [pay.gtm.example.com], backend: vault}
  - {name: pay-help, path: /help, hosts: [pay.gtm.example.com], backend: common, policies: {file: common.xml}}
  - {name: shop, subscriptionRequired: true, hosts: [shop.gtm.example.com], backend: cart, policies: {file: shop.xml}}
  - {name: all, path: /all, backend: common, policies: {file: common.xml}}
-- pay.xml
<inbound><base /><!--pay--></inbound>
-- shop.xml
<inbound><base /><include-fragment fragment-id="sign" /><include-fragment fragment-id="greet" /><authentication-managed-identity resource="https://vault.example.net" /></inbound>
<backend><retry condition="true" count="1" interval="1"><forward-request /><set-backend-service backend-id="pay-lent" /></retry></backend>
-- common.xml
<inbound><base /><!--common--></inbound>
-- gold.xml
<inbound><base /><include-fragment fragment-id="sign" /></inbound>
-- sign.xml
<fragment><set-header name="Signature"><value>{{signing}}</value></set-header></fragment>
-- greet.xml
<fragment><set-header name="Greeting"><value>{{plain}}</value></set-header></fragment>
-- new.xml
<inbound />
`

const secretValue = "s3cr3t"

func bundle(t *testing.T, text string) *configs.Bundle {
	t.Helper()
	parts, files := strings.Split(text, "\n-- "), map[string]string{}
	for _, part := range parts[1:] {
		name, content, _ := strings.Cut(part, "\n")
		files[name] = content
	}
	b, err := configs.NewBundle("service.yaml", []byte(parts[0]), func(name string) ([]byte, error) { return []byte(files[name]), nil })
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func index(t *testing.T, text string) *scope.Index {
	t.Helper()
	b := bundle(t, text)
	s, err := b.Compile(configs.Options{
		Secret:  func(string) (string, bool) { return secretValue, true },
		Missing: func(name string) bool { return strings.HasPrefix(name, "unset-") },
	})
	if err != nil {
		t.Fatal(err)
	}
	x := scope.NewIndex(b, s, &nodefile.Node{Gateway: &nodefile.Gateway{Backend: &url.URL{Scheme: "http", Host: "127.0.0.1:9000"}}})
	return x
}

func TestOwns(t *testing.T) {
	x := index(t, plan)
	for want, objects := range map[bool]string{
		true: "profileSteering/pay " +
			"profile/pay profile/PAY.gtm.example.com profileLocation/pay/westus backend/pay endpoint/pay/own api/PAY backend/ledger backend/ledgers backend/pay-spare backend/pay-new secret/ledger-key secret/pay-new",
		false: "profile/pay-eu profile/ endpoint/shop/pay target/pay-eu/eu target/@westus/us-1/192.0.2.1 api/all api/pay-new api/ backend/ backend/cart backend/common " +
			"backend/idle backend/pay-lent backend/pay-eu-new secret/common-key secret/Ledger-key secret/payroll secret/pay-policy-key location/pay token/pay plan " +
			"profileSteering/shop service",
	} {
		for object := range strings.FieldsSeq(objects) {
			if got := x.Owns([]string{"pay"}, object); got != want {
				t.Errorf("pay owns %s: got %v, want %v", object, got, want)
			}
		}
	}
	if !x.Owns([]string{"pay", "shop"}, "secret/common-key") {
		t.Error("a token for both profiles does not own the secret that they share")
	}
}

func TestCheck(t *testing.T) {
	replace := func(old, with string) string { return strings.Replace(plan, old, with, 1) }
	add := func(list, item string) string { return replace("\n"+list+":\n", "\n"+list+":\n  - {"+item+"}\n") }
	backend := func(keys string) string {
		return add("backends", `name: pay-new, url: "https://new.example.net", `+keys)
	}
	hosts := func(list string) string {
		return add("apis", "name: new, path: /new, backend: pay-spare, hosts: ["+list+"]")
	}
	api := func(keys string) string {
		return add("apis", "name: new, path: /new, hosts: [pay.gtm.example.com], "+keys)
	}
	policy := func(xml string) string { return replace("<!--pay-->", xml) }
	send := func(to string) string {
		return policy(`<send-one-way-request><set-url>` + to + `</set-url></send-one-way-request>`)
	}
	profile := func(name string) string {
		return add("profiles", `name: "`+name+`", trafficRoutingMethod: Weighted, endpoints: [{name: us, location: West US}]`)
	}
	wildcard := replace("name: pay-eu", `name: "*.apps"`)
	for _, tt := range []struct{ name, token, before, after, want string }{
		{name: "own profile", after: replace("ttl: 30", "ttl: 5")},
		{name: "new own profile", token: "blog", after: profile("blog")},
		{name: "delete own profile", token: "blog", before: profile("blog"), after: plan},
		{name: "profile written as a full name", token: "blog", after: profile("Blog.gtm.example.com.")},
		{name: "host under own wildcard", token: "pay *.apps", before: wildcard, after: strings.Replace(hosts("a.apps.gtm.example.com"), "name: pay-eu", `name: "*.apps"`, 1)},
		{name: "giving up an inferred host", before: hosts("pay.gtm.example.com, www.example.org"), after: plan},
		{name: "own backend", after: replace("ledger.example", "ledger2.example")},
		{name: "new backend with a new secret", after: backend("credentials: {query: {k: [{secret: pay-new}]}}")},
		{name: "new API and file", after: api("backend: pay-spare, policies: {file: new.xml}")},
		{name: "API with a granted backend and file", after: replace("/help", "/support")},
		{name: "harmless fragment", after: policy(`<include-fragment fragment-id="greet" />`)},
		{name: "own named value", after: policy(`<set-variable name="v" value="{{pay-value}}" />`)},
		{name: "own key", after: policy(`<rate-limit-by-key calls="1" renewal-period="1" counter-key="@("pay:" + context.Request.IpAddress + "x")" />`)},
		{name: "computed path", after: send(`@("https://hook.example.net/" + context.Request.Method)`)},
		{name: "API of two own profiles", token: "pay pay-eu", after: hosts("pay.gtm.example.com, pay-eu.gtm.example.com")},
		{name: "granted nested profile", token: "shop", after: replace("ttl: 31", "ttl: 5")},

		{name: "other profile", after: replace("ttl: 31", "ttl: 5"), want: `profile "shop" would change`},
		{name: "unassigned profile", after: profile("blog"), want: `profile "blog" would not belong`},
		{name: "gateway profile", token: "gw", after: replace("ttl: 29", "ttl: 5"), want: "gateway profile"},
		{name: "location", after: replace("192.0.2.1]", "192.0.2.2]"), want: `section "locations"`},
		{name: "records", after: "records: www 60 IN A 192.0.2.9\n" + plan, want: `section "records"`},
		{name: "named value", after: replace("secret: pay-policy-key", "secret: cart-key"), want: "unrestricted"},
		{name: "nesting", after: replace("own, location: West US", "own, profile: pay-eu"), want: `cannot use profile "pay-eu"`},
		{name: "end of nesting", token: "shop", after: replace(", {name: part, profile: part}", ""), want: `health of profile "part"`},
		{name: "orphaned API", after: replace("  - {name: pay, traffic", "#"), want: "would move"},
		{name: "other host", after: hosts("pay.gtm.example.com, SHOP.gtm.example.com."), want: "set hosts"},
		{name: "unassigned host", after: hosts("www.example.org"), want: "set hosts"},
		{name: "unassigned host of the gateway profile", token: "pay gw", after: hosts("www.example.org"), want: "set hosts"},
		{name: "inferred host", after: hosts("pay.gtm.example.com, www.example.org"), want: `host name "www.example.org"`},
		{name: "inferred wildcard", after: hosts(`pay.gtm.example.com, "*.example.org"`), want: `host name "*.example.org"`},
		{name: "name under another's wildcard", token: "a.apps", before: wildcard, after: strings.Replace(profile("a.apps"), "name: pay-eu", `name: "*.apps"`, 1), want: `host name "a.apps.`},
		{name: "wildcard host", after: hosts(`"*.gtm.example.com"`), want: "set hosts"},
		{name: "name that folds to another's", after: add("apis", "name: \u017fhop, path: /new, backend: cart"), want: `API "shop" would change`},
		{name: "all hosts", after: hosts(""), want: "set hosts"},
		{name: "taking over an API", after: replace("path: /all,", "path: /all, hosts: [pay.gtm.example.com],"), want: `API "all" would change`},
		{name: "backend without the prefix", after: add("backends", `name: new, url: "https://new.example.net"`), want: `must begin with "pay-"`},
		{name: "backend before its profile", token: "blog", after: add("backends", `name: blog-a, url: "https://new.example.net", credentials: {query: {k: [{secret: cart-key}]}}`), want: `create profile "blog" first`},
		{name: "backend with a longer prefix", after: add("backends", `name: pay-eu-a, url: "https://new.example.net"`), want: "more of its name"},
		{name: "shared backend", after: replace("common.example", "new.example"), want: `backend "common" would change`},
		{name: "backend in another's retry", after: replace("10.0.0.7", "10.0.0.8"), want: `backend "pay-lent" would change`},
		{name: "other backend", after: api("backend: CART"), want: `cannot use backend "cart"`},
		{name: "unused backend", after: api("backend: idle"), want: `cannot use backend "idle"`},
		{name: "default backend", after: api("version: v1"), want: "default backend"},
		{name: "pool member", after: replace("{id: ledger}", "{id: /backends/cart}"), want: `cannot use backend "cart"`},
		{name: "backend in a policy", after: policy(`<set-backend-service backend-id="cart" />`), want: `cannot use backend "cart"`},
		{name: "computed backend", after: policy(`<set-backend-service backend-id="@("pay-" + context.Request.Method)" />`), want: "constant"},
		{name: "copied URL", after: api(`serviceUrl: "https://CART.example.net:443/x"`), want: "address"},
		{name: "copied default URL", after: api(`serviceUrl: "http://localhost:9000"`), want: "address"},
		{name: "copied address", after: policy(`<set-backend-service base-url="http://[::ffff:10.0.0.7]:8080" />`), want: "address"},
		{name: "proxy", after: backend(`proxy: {url: "http://10.0.0.7:8080"}`), want: "address"},
		{name: "probe", after: replace("name: own,", "name: own, monitorConfig: {protocol: HTTP, path: /, host: 10.0.0.7, port: 8080},"), want: "address"},
		{name: "external call", after: send("https://cart.example.net/"), want: "address"},
		{name: "computed host", after: send(`@("https://hook.example.net" + context.Request.Method)`), want: "constant"},
		{name: "other secret", after: backend("credentials: {authorization: {scheme: Bearer, secret: cart-key}}"), want: `cannot use secret "cart-key"`},
		{name: "unused secret", after: backend("credentials: {query: {k: [{secret: shop-next}]}}"), want: `cannot use secret "shop-next"`},
		{name: "redirecting a shared secret", after: replace("mail.example", "new.example"), want: `cannot use secret "common-key"`},
		{name: "named value in credentials", after: backend(`credentials: {query: {k: ["{{ signing }}"]}}`), want: `named value "signing"`},
		{name: "plain named value", after: policy(`<set-variable name="v" value="{{plain}}" />`), want: `named value "plain"`},
		{name: "future named value", after: backend(`description: "{{shop-next}}"`), want: `named value "shop-next"`},
		{name: "future shared value", after: backend(`description: "{{password}}"`), want: `named value "password"`},
		{name: "future value in a probe", after: backend(`probe: {customHeaders: [{name: A, value: "{{body.x}}"}]}`), want: "named value"},
		{name: "Liquid variables", after: policy(`<set-body template="liquid">{{body.id}}{{- item }}</set-body>`)},
		{name: "unset named value", after: policy(`<set-backend-service backend-id="{{pay-later}}" />`), want: "cannot be checked"},
		{name: "client certificate", after: backend("credentials: {certificateIds: [/certificates/Cart-Cert]}"), want: `certificate "cart-cert"`},
		{name: "certificate of a probe", after: replace("ttl: 30", "monitorConfig: {protocol: HTTPS, path: /, tls: {clientCertificate: cart-cert}}"), want: `certificate "cart-cert"`},
		{name: "certificate in a policy", after: policy(`<authentication-certificate certificate-id="cart-cert" />`), want: `certificate "cart-cert"`},
		{name: "identity", after: policy(`<authentication-managed-identity resource="https://vault.example.net" />`), want: "cannot use identity"},
		{name: "fragment with a secret", after: policy(`<include-fragment fragment-id="sign" />`), want: `secret "signing-key"`},
		{name: "product with a secret", after: replace("/gold", "/silver"), want: `secret "signing-key"`},
		{name: "backend behind a product with a secret", after: replace("gold.example", "new.example"), want: `secret "signing-key"`},
		{name: "other file", after: api("backend: ledger, policies: {file: shop.xml}"), want: "cannot use"},
		{name: "shared file", after: replace("<!--common-->", ""), want: "would change"},
		{name: "shared cache key", after: policy(`<cache-lookup-value key="token" variable-name="v" />`), want: `"pay:"`},
		{name: "key that loses its prefix", after: policy(`<cache-remove-value key="@(("pay:" + "token").Substring(4))" />`), want: `"pay:"`},
		{name: "shared counter", after: policy(`<quota-by-key calls="1" renewal-period="300" counter-key="@(context.Request.IpAddress)" />`), want: `"pay:"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			expectCheck(t, cmp.Or(tt.token, "pay"), "*.example.net 10.0.0.0/8", cmp.Or(tt.before, plan), tt.after, tt.want)
		})
	}
}

func TestCheckFiles(t *testing.T) {
	before := index(t, plan)
	for name, allowed := range map[string]bool{"pay-value": true, "signing": false} {
		after := bundle(t, strings.Replace(plan, "<!--pay-->", "<{{"+name+"}}></guess>", 1))
		if err := scope.CheckFiles([]string{"pay"}, before, after); (err == nil) != allowed {
			t.Errorf("%s: got error %v, want allowed = %v", name, err, allowed)
		}
	}
}
