package configs_test

import (
	"fmt"
	"strings"
	"testing"

	"meridian/configs"
)

func TestHiddenAPIs(t *testing.T) {
	const (
		site, key = "hosts: [www.shop.de]", "path: /admin, subscriptionRequired: true"
		jwt       = `jwt: {issuer: "https://login.shop.de", audience: a}`
		filter    = `<policies><inbound><base /><ip-filter action="allow"><address>192.0.2.1</address></ip-filter></inbound></policies>`
	)
	for _, c := range []struct {
		site, admin, rest string
		hidden            bool
	}{
		{site, key, "", true},
		{site, "path: /a/b, " + jwt, "", true},
		{site, "path: /admin, operations: [{name: o, method: GET, urlTemplate: /, policies: {file: filter.xml}}]", "", true},
		{site, key, "policies: {file: filter.xml}", true},
		{site + ", path: /ADMIN", key, "", true},
		{"hosts: ['*.eu.shop.de']", key + ", hosts: ['*.shop.de']", "", true},
		{site + ", subscriptionRequired: true", key, "products: [{name: free, subscriptionRequired: false, apis: [site]}]", true},
		{site, "path: /admin", "policies: {file: filter.xml}", false},
		{site + ", " + jwt, key, "", true},
		{site + ", " + jwt, "path: /admin, " + jwt, "", false},
		{site + ", path: /adm", key, "", false},
		{site + ", path: /admin/public", key, "", false},
		{site, key + ", hosts: ['*.shop.de', www.shop.de]", "", false},
		{site, key + ", hosts: [admin.shop.de]", "", false},
		{site, key, "  - {name: copy, " + site + ", " + key + "}", false},
		{"path: /", key, "", false},
	} {
		text := fmt.Sprintf("%sapis:\n  - {name: site, %s}\n  - {name: admin, %s}\n%s\n", head, c.site, c.admin, c.rest)
		b, err := configs.NewBundle("service.yaml", []byte(text), func(string) ([]byte, error) { return []byte(filter), nil })
		if err != nil {
			t.Fatal(err)
		}
		_, err = b.Compile(configs.Options{})
		got := fmt.Sprint(err)
		if hidden := strings.Contains(got, `API "admin" is protected`) && strings.Contains(got, `"site" on `); hidden != c.hidden || !hidden && err != nil {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
