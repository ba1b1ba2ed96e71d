package azure

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// product is an API Management product. Meridian has no products, but a product's
// policies may protect its APIs, so those APIs must not be imported without them.
type product struct {
	at   node   // where the product's policy document is defined
	text string // the policy document; empty if there is none
	ok   bool   // false if the policy document could not be read
	apis []string
}

func (im *importer) product(name string) *product {
	key := strings.ToLower(name)
	if im.products[key] == nil {
		im.products[key] = &product{ok: true}
	}
	return im.products[key]
}

// productPolicy reads the policies of a product.
func (im *importer) productPolicy(r *resource) {
	p := im.product(r.parent())
	p.at = r.node
	p.text, p.ok = im.policyText(r)
}

// productAPI reads which API belongs to a product.
func (im *importer) productAPI(r *resource) {
	api := r.name()
	if id := r.properties.get("apiId").text(); id != "" {
		api = lastName(id)
	}
	if hasUnresolved(api) {
		im.refuse(r.node, "cannot determine which API belongs to product %q: %s", printable(r.parent()), printable(unresolvedReason(api)))
		return
	}
	p := im.product(r.parent())
	p.apis = append(p.apis, api)
}

// productPolicies refuses the APIs of products with policies that have an
// effect.
func (im *importer) productPolicies() {
	for _, name := range slices.Sorted(maps.Keys(im.products)) {
		p := im.products[name]
		if p.ok && isEmptyPolicy(p.text) {
			continue
		}
		im.refuse(p.at, "product %q has policies, but products are not supported in this version; its APIs are not imported, because they would run without those policies", printable(name))
		im.keepUnused("policies/products/"+fileName(name), p.text)
		for _, api := range p.apis {
			short, _, _ := strings.Cut(api, ";rev=")
			if e := im.apis[strings.ToLower(short)]; e != nil {
				e.policyRefused = true
			}
		}
	}
}

// isEmptyPolicy reports whether a policy document has only sections and <base />.
func isEmptyPolicy(text string) bool {
	text = regexp.MustCompile(`(?s)<!--.*?-->`).ReplaceAllString(text, "")
	text = regexp.MustCompile(`</?(policies|inbound|backend|outbound|on-error|base)\s*/?>`).ReplaceAllString(text, "")
	return strings.TrimSpace(text) == ""
}
