package azure

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"meridian/configs/importing"
)

// product collects what the input says about a product. Its settings, its policies and
// its APIs are separate resources that can come in any order.
type product struct {
	element
	defined bool // the product's own resource is in the input
	apis    []string
}

func (im *importer) product(at node, name string) *product {
	key := strings.ToLower(name)
	if im.products[key] == nil {
		im.products[key] = &product{at: at, name: name, body: table{{"name", name}}}
	}
	return im.products[key]
}

// productPolicy imports the policies of a product.
func (im *importer) productPolicy(r *resource) {
	text, ok := im.policyText(r)
	im.setProductPolicy(r.node, r.parent(), text, ok)
}

func (im *importer) subscription(r *resource) {
	im.ignore(r.node, "subscriptions are not part of the service document; create this one with meridian subscription create")
}

// productSettings imports the properties of a product.
func (im *importer) productSettings(r *resource) {
	name, ok := im.resolvedName(r, "product")
	if !ok {
		return
	}
	p := im.product(r.node, name)
	if !im.reserveName(string(products), &element{at: r.node, name: name}) {
		return
	}
	p.at, p.defined = r.node, true
	p.body = append(p.body, im.fields(r.properties, slices.Concat(
		[]field{{name: "displayName", do: description}},
		members("approvalRequired subscriptionsLimit", ignored("this setting applies only to the developer portal")),
		dropped("id name type description terms state subscriptionRequired groups etag"),
	))...)
	p.body.Set("subscriptionRequired", im.subscriptionRequired(r.properties))
	if !strings.EqualFold(r.properties.get("state").text(), "published") { // Azure's default
		p.body.Set("state", "notPublished")
	}
}

// subscriptionRequired reads that property of an API or a product. Azure's default is true.
func (im *importer) subscriptionRequired(properties node) bool {
	n := properties.get("subscriptionRequired")
	if why := firstUnresolved(n.v); why != "" {
		im.change(n, "cannot evaluate the value (%s); assuming true", importing.Printable(why))
	}
	return !strings.EqualFold(n.text(), "false")
}

func requiresKey(e *element) bool { return e.body.Get("subscriptionRequired") == true }

// keyParameterNames converts the names of the header and the query parameter of a key.
func keyParameterNames(im *importer, n node) any {
	if im.refuseUnresolved(n) {
		return nil
	}
	return unlessEmpty(im.fields(n, members("header query", keepText)))
}

// setProductPolicy sets the policies of a product. ok is false if they could not be read.
func (im *importer) setProductPolicy(at node, name, text string, ok bool) {
	if p := im.product(at, name); !ok || !isEmptyPolicy(text) {
		im.setPolicy(at, &p.element, "policies/products/"+fileName(name), text, ok)
	}
}

// productAPI reads which API belongs to a product.
func (im *importer) productAPI(r *resource) {
	api := r.name()
	if id := r.properties.get("apiId").text(); id != "" {
		api = lastName(id)
	}
	if hasUnresolved(api) {
		im.refuse(r.node, "cannot determine which API belongs to product %q: %s", importing.Printable(r.parent()), importing.Printable(unresolvedReason(api)))
		return
	}
	p := im.product(r.node, r.parent())
	p.apis = append(p.apis, api)
}

// addProducts adds the products to the document, once all resources have been read.
func (im *importer) addProducts() {
	for _, key := range slices.Sorted(maps.Keys(im.products)) {
		p := im.products[key]
		switch {
		case p.name == "" || hasUnresolved(p.name):
			p.refusal = "cannot determine which product this resource belongs to"
			im.refuse(p.at, "%s", p.refusal)
		case !p.defined:
			im.change(p.at, "product %q is not defined in the input files; assuming that it requires a subscription", importing.Printable(p.name))
		}
		for _, name := range p.apis {
			if im.apiNamed(name) == nil {
				im.ignore(p.at, "API %q is left out of product %q, because it is not imported", importing.Printable(name), importing.Printable(p.name))
			}
		}
		im.elements[products] = append(im.elements[products], &p.element)
	}
}

// apiNamed returns the API with a name that may include a revision, or nil.
func (im *importer) apiNamed(name string) *element {
	name, _, _ = strings.Cut(name, ";rev=")
	return im.apis[strings.ToLower(name)]
}

// apisOf returns the APIs of a product that have not been refused.
func (d *draft) apisOf(product *element) (out []*element) {
	for _, name := range d.products[strings.ToLower(product.name)].apis {
		if api := d.apiNamed(name); api != nil && api.refusal == "" && !slices.Contains(out, api) {
			out = append(out, api)
		}
	}
	return out
}

// withAPIs returns the body of a product with the list of its APIs.
func (d *draft) withAPIs(product *element) table {
	var names []any
	for _, api := range d.apisOf(product) {
		names = append(names, api.name)
	}
	body := slices.Clip(product.body)
	body.Set("apis", unlessEmpty(names))
	return body
}

// unguardedProducts refuses the products whose policies were refused. It also refuses APIs
// that need no key if they might lose policies that Azure applies to their requests.
func (d *draft) unguardedProducts() {
	for _, e := range d.elements[products] {
		if e.policyRefused {
			d.drop(e, "its policy document was refused")
		}
		complete := e.refusal == "" && d.products[strings.ToLower(e.name)].defined
		if complete || e.file == nil && !e.policyRefused {
			continue
		}
		for _, api := range d.apisOf(e) {
			if !requiresKey(api) {
				d.drop(api, fmt.Sprintf("it needs no key, and would run without the policies of product %q, which is refused or not defined", importing.Printable(e.name)))
			}
		}
	}
}

// noteKeys explains how to keep existing keys, if any API requires one.
func (d *draft) noteKeys(at node) {
	if slices.ContainsFunc(d.live[apis], requiresKey) {
		d.change(at, "subscription keys are not copied; to keep them, run for each subscription: meridian subscription create NAME --scope SCOPE --key-file FILE")
	}
}

// isEmptyPolicy reports whether a policy document has only sections and <base />.
func isEmptyPolicy(text string) bool {
	text = regexp.MustCompile(`(?s)<!--.*?-->`).ReplaceAllString(text, "")
	text = regexp.MustCompile(`</?(policies|inbound|backend|outbound|on-error|base)\s*/?>`).ReplaceAllString(text, "")
	return strings.TrimSpace(text) == ""
}
