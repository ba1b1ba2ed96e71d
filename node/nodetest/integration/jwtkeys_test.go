package integration

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
	"meridian/internal/testing/porttest"
	"meridian/node"
)

// TestSigningKeysWithoutTraffic has one gateway that can reach the provider and gets no
// requests, and one whose address guard refuses the provider.
func TestSigningKeysWithoutTraffic(t *testing.T) {
	encode := base64.RawURLEncoding.EncodeToString
	public, private, _ := ed25519.GenerateKey(nil)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/broken") {
			fmt.Fprintf(w, `{"issuer":"idp","keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(public))
		}
	}))
	defer provider.Close()
	token := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode([]byte(`{"iss":"idp","aud":"a","exp":9999999999}`))
	token += "." + encode(ed25519.Sign(private, []byte(token)))
	validate := func(url string) string {
		return `<validate-jwt header-name="Authorization" failed-validation-httpcode="403"><openid-config url="` + url + `" />` +
			`<audiences><audience>a</audience></audiences></validate-jwt>`
	}
	policies := map[string]string{
		"plain":    "",
		"fragment": `<include-fragment fragment-id="f" />`,
		"entra":    `<validate-azure-ad-token tenant-id="URL/tenant"><audiences><audience>a</audience></audiences></validate-azure-ad-token>`,
		"static":   validate(`@("URL/" + context.Api.Id)`),
		"dynamic":  validate(`@("URL/" + context.Request.Method)`),
		"broken":   validate("URL/broken"),
	}
	service := head + `
locations: [{name: West US 2, primary: true}]
profiles: [{name: contoso, trafficRoutingMethod: Performance, ttl: 1}]
fragments: [{name: f, file: f.xml}]
products: [{name: p, subscriptionRequired: false, apis: [product], policies: {file: p.xml}}]
apis:
  - {name: switch, path: /switch, policies: {file: plain.xml}, jwt: {issuer: idp, jwksUrl: "URL/switch", audience: a}}
  - {name: product, path: /product, policies: {file: plain.xml}}
`
	files := map[string]string{"f.xml": validate("URL/fragment"), "p.xml": validate("URL/product")}
	for name, text := range policies {
		files[name+".xml"] = "<policies><inbound><base />" + text + "<return-response /></inbound></policies>"
		service += fmt.Sprintf("  - {name: %s, path: /%[1]s, policies: {file: %[1]s.xml}}\n", name)
	}
	list := withGateways([]*member{{name: "us-1", location: "westus2", display: "West US 2"}, {name: "us-2", location: "westus2", display: "West US 2"}})
	for i, m := range list {
		m.edit = func(o *node.Options) {
			if o.Config.Gateway.AllowedBackends = nil; i == 0 {
				o.Config.Gateway.AllowedBackends = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
			}
			for name, text := range files {
				m.files.write(t, name, strings.ReplaceAll(text, "URL", provider.URL))
			}
		}
	}
	startRegions(t, strings.ReplaceAll(service, "URL", provider.URL), list)
	for path, want := range map[string]int{"switch": 200, "product": 200, "fragment": 200, "entra": 200, "static": 200, "dynamic": 503, "broken": 503} {
		r := must[*http.Request](t)(http.NewRequest(http.MethodGet, "http://"+list[1].Serve.Edge.GatewayAddrs()[0].String()+"/"+path, nil))
		r.Header.Set("Authorization", "Bearer "+token)
		wait(t, fmt.Sprintf("status %d from API %s", want, path), func() bool {
			resp := must[*http.Response](t)(provider.Client().Do(r))
			resp.Body.Close()
			return resp.StatusCode == want
		})
	}
}

// A provider that only one location uses, and that is down, does not withdraw that location.
func TestRegionalProviderDown(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	list, dead := withGateways(threeRegions()[:2]), porttest.Reserve(t, "127.0.0.1").String()
	list[0].edit = func(*node.Options) {
		list[0].files.write(t, "app.xml", `<policies><inbound><choose><when condition="@(context.Deployment.GatewayId == "westeurope")">
<validate-jwt header-name="Authorization"><openid-config url="http://`+dead+`/keys"/>
<audiences><audience>a</audience></audiences></validate-jwt>
</when></choose></inbound></policies>`)
	}
	c := startRegions(t, ownGateways+"apis: [{name: app, path: /app, policies: {file: app.xml}}]\n", list)
	c.awaitReachable(t)
	eu := c.list[1]
	c.down(t, eu)
	c.up(t, eu)
	wait(t, "a ready gateway that lacks the keys", func() bool {
		return len(eu.Serve.APIs.Missing(eu.State.Publisher.Load())) == 1 && len(eu.Observe.Readiness.State().NotReady()) == 0
	})
}
