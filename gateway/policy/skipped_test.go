package policy

import (
	"slices"
	"strings"
	"testing"
)

func TestSkippedChecks(t *testing.T) {
	const filter = `<ip-filter action="forbid"><address>192.0.2.1</address></ip-filter>`
	for _, c := range []struct{ product, api, want string }{
		{`<cache-lookup/>`, `<base/>` + filter, "<ip-filter> is skipped when <cache-lookup> at p.xml:1"},
		{`<cache-lookup/>`, filter + `<base/>`, ""},
		{`<cache-lookup/>`, filter, ""},
		{`<http-cache/>`, `<base/>` + filter, ""},
		{filter, `<cache-lookup/><base/>`, "<ip-filter> is skipped"},
		{filter, ``, "does not begin with <base />, so requests can skip <ip-filter> at p.xml:1"},
		{filter, `<choose><when condition="true"><base/></when></choose>`, "can skip <ip-filter>"},
		{``, `<choose><when condition="true"><cache-lookup/></when><otherwise>` + filter + `</otherwise></choose>`, ""},
	} {
		p := Link(read(t, ScopeAPI, "<inbound>"+c.api+"</inbound>")).WithProduct(read(t, ScopeProduct, "<inbound>"+c.product+"</inbound>"))
		if got := slices.Concat(p.SkippedChecks()); len(got) != min(1, len(c.want)) || c.want != "" && !strings.Contains(got[0].Message, c.want) {
			t.Errorf("%s, %s: got %v; want %q", c.product, c.api, got, c.want)
		}
	}
}
