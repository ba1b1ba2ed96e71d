package edge

import (
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/node/nodetest"
)

func TestTraceNamesKeysAndRedirects(t *testing.T) {
	_, _, inspector := serve(t, twoLocations+`
apiDefaults: {deny: [198.51.100.1]}
apis:
  - {name: old, path: /old, redirect: {to: "https://www.example.com/new", status: 301}}
  - {name: shop, path: /shop, serviceUrl: "http://127.0.0.1:9", allow: [10.0.0.0/8], deny: [10.9.0.0/16], maxBodySize: 1KiB}
  - {name: token, path: /token, serviceUrl: "http://127.0.0.1:9", jwt: {issuer: "https://127.0.0.1:9", audience: a}}
`, nil)
	for _, tt := range []struct{ path, client, body, want string }{
		{"/old/a?b=c", "10.0.0.1", "", "redirected to https://www.example.com/new/a?b=c with status 301"},
		{"/old?subscription-key=secret", "10.0.0.1", "", "/new?subscription-key=*** with"},
		{"/old", "198.51.100.1", "", "the key apiDefaults.deny responds with 403"},
		{"/shop", "192.0.2.1", "", "the key allow responds with 403: "},
		{"/shop", "10.9.0.1", "", "the key deny responds with 403: "},
		{"/shop", "10.0.0.1", strings.Repeat("a", 1025), "413 (body_too_large): The body is larger than maxBodySize"},
		{"/token", "10.0.0.1", "", "the key jwt responds with 401: "},
	} {
		got, err := inspector.Request(t.Context(), api.RequestQuery{
			Location: string(nodetest.Location), URL: "http://a.test" + tt.path, Client: tt.client, Body: tt.body,
		})
		t.Log(got.Text)
		if err != nil || !strings.Contains(got.Text, tt.want) {
			t.Errorf("%s from %s: got %q and %v, want %q", tt.path, tt.client, got.Text, err, tt.want)
		}
	}
}
