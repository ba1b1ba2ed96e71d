package configs

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/pipeline"
	"meridian/gateway/policy"
)

// maxProductAPIs limits the entries under apis in all products together.
const maxProductAPIs = 10_000

// checksKeys reports whether any request can have a subscription or a product.
func (c *compiler) checksKeys() bool {
	return len(c.doc.Products) > 0 || slices.ContainsFunc(c.doc.APIs, func(d APIDocument) bool {
		return d.SubscriptionRequired != nil && *d.SubscriptionRequired
	})
}

// products converts the products, and records the products of each API.
func (t *apiTable) products() {
	t.productsOf = map[string][]*pipeline.Product{}
	for i := range t.doc.APIs {
		t.productsOf[lower(t.doc.APIs[i].Name)] = nil
	}
	names, total := map[string]int{}, 0
	for i := range t.doc.Products {
		d, p := &t.doc.Products[i], top("products").item(i)
		if total += len(d.APIs); total > maxProductAPIs {
			t.r.fail(p.key("apis"), "the products list more than %d APIs in total", maxProductAPIs)
			return
		}
		t.r.unique(names, lower(d.Name), i, p.key("name"), "%s is already the name of products[%d]; names must be unique", quote(d.Name))
		out := &pipeline.Product{Policies: t.tree(d.Policies, policy.ScopeProduct)}
		out.ID, out.Name, out.State = d.Name, cmp.Or(d.DisplayName, d.Name), "Published"
		out.SubscriptionRequired = d.SubscriptionRequired == nil || *d.SubscriptionRequired
		if d.State == "notPublished" {
			out.State = "NotPublished"
		}
		for k, name := range d.APIs {
			t.addToProduct(out, name, p.key("apis").item(k))
		}
		t.out.Products = append(t.out.Products, out)
	}
}

func (t *apiTable) addToProduct(product *pipeline.Product, api string, p *path) {
	others, known := t.productsOf[lower(api)]
	switch open := slices.IndexFunc(others, isOpenProduct); {
	case !known:
		t.r.fail(p, "%s is not the name of an API in this document", quote(api))
	case slices.Contains(others, product):
		t.r.fail(p, "%s is listed twice", quote(api))
	case open >= 0 && isOpenProduct(product):
		t.r.fail(p, "%s is already in the open product %s; an API can be in only one product with subscriptionRequired: false", quote(api), quote(others[open].ID))
	default:
		t.productsOf[lower(api)] = append(others, product)
	}
}

func isOpenProduct(p *pipeline.Product) bool { return !p.SubscriptionRequired }

// access converts the settings that determine who may call an API.
//
// Membership in a product does not imply subscriptionRequired, because removing an API
// from its last product would then open it to everyone.
func (t *apiTable) access(d *APIDocument, p *path) pipeline.Access {
	names, at := d.SubscriptionKeyParameterNames, p.key("subscriptionKeyParameterNames")
	out := pipeline.Access{
		SubscriptionRequired: d.SubscriptionRequired != nil && *d.SubscriptionRequired,
		KeyHeader:            names.Header, KeyQuery: names.Query, Products: t.productsOf[lower(d.Name)],
	}
	switch open := slices.IndexFunc(out.Products, isOpenProduct); {
	case open >= 0 && out.SubscriptionRequired:
		t.r.warn(p.key("subscriptionRequired"), "the API accepts requests without a key, because it is in the open product %s", quote(out.Products[open].ID))
	case open < 0 && len(out.Products) > 0 && d.SubscriptionRequired == nil:
		t.r.fail(p, "the API is in product %s, so it must set subscriptionRequired: true, or false to also accept requests without a key", quote(out.Products[0].ID))
	case d.SubscriptionRequired == nil && !out.ChecksKeys() && names != KeyParameterNamesDocument{}:
		t.r.warn(at, "the API does not check keys; set subscriptionRequired: true")
	}
	t.checkKeyNames(names, at)
	return out
}

func (t *apiTable) checkKeyNames(d KeyParameterNamesDocument, p *path) {
	reserved := []string{"host", "connection", "content-length", "transfer-encoding", "upgrade", "te", "x-request-id", "traceparent"}
	switch name := lower(d.Header); {
	case name != "" && !httpguts.ValidHeaderFieldName(name):
		t.r.fail(p.key("header"), "%s must be a header name, such as api-key", quote(d.Header))
	case slices.Contains(reserved, name) || strings.HasPrefix(name, "meridian-"):
		t.r.fail(p.key("header"), "%s cannot carry a key, because the gateway removes or logs this header; use a name such as api-key", quote(d.Header))
	}
	if strings.ContainsAny(d.Query, "&=#?%+ ") {
		t.r.fail(p.key("query"), "%s must be a parameter name without spaces or any of & = # ? %% +", quote(d.Query))
	}
}
