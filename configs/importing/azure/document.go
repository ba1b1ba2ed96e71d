package azure

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// maxResources is the maximum number of resources in all input files together.
const maxResources = 20_000

// document looks for resources in a file.
func (im *importer) document(n node) {
	switch {
	case im.companionLinks(n):
	case n.isList():
		for _, item := range n.items() {
			im.document(item)
		}
	case !n.isObject():
		im.refuse(n, "expected a resource, a list of resources or a deployment template, but the value is not an object")
	case isParameters(n): // read already
	case isTemplate(n):
		im.parameterized(n)
	case isTemplate(n.get("template")):
		im.parameterized(n.get("template"))
	default:
		im.object(n)
	}
}

// object looks for resources in an object that is not a template.
func (im *importer) object(n node) {
	switch {
	case n.get("responses").isObject() && n.get("parameters").isObject():
		im.example(n)
	case n.get("type").text() != "" || n.get("id").text() != "":
		im.resource(resourceOf(n, nil))
	case n.get("value").isList(): // a list response from Azure
		if n.get("nextLink").text() != "" {
			im.ignore(n.get("nextLink"), "this is one page of a longer list; the following pages are not in this file")
		}
		im.document(n.get("value"))
	case n.get("error").isObject():
		im.refuse(n.get("error"), "the file contains an error response from Azure: %.200s", n.get("error").get("message").text())
	case n.get("properties").isObject(), im.isIgnoredFile(n.file):
		im.bare(n)
	case n.get("openapi").text()+n.get("swagger").text() != "":
		im.refuse(n, "this API definition does not belong to any API; save it as specification.yaml or specification.json next to the API's apiInformation.json, or set it as the value of the API resource")
	default:
		im.refuse(n, "expected a resource (with type, id or properties), a list (with value) or a deployment template (with resources)")
	}
}

// isTemplate reports whether an object is a deployment template.
func isTemplate(n node) bool {
	schema := strings.ToLower(n.get("$schema").text())
	return n.isObject() && strings.Contains(schema, "deploymenttemplate") ||
		n.get("type").v == nil && n.get("id").v == nil && (n.get("resources").isList() || n.get("resources").isObject())
}

// isParameters reports whether an object is a file of parameters.
func isParameters(n node) bool {
	return strings.Contains(strings.ToLower(n.get("$schema").text()), "deploymentparameters")
}

// example reads an example from the Azure REST API specification, which consists of a
// request and its responses.
func (im *importer) example(n node) {
	answers := n.get("responses")
	for _, body := range []node{answers.get("200").get("body"), answers.get("201").get("body"), n.get("parameters").get("parameters")} {
		if body.isObject() {
			im.document(body)
			return
		}
	}
	im.ignore(n, "this REST API example contains no resource")
}

// bare reads a request body that has no type or id. The type and name are derived from
// the properties and the file name.
func (im *importer) bare(n node) {
	name := cmp.Or(n.get("name").text(), nameOfFile(n.file))
	kind := kindOfFile(n.file)
	if kind == "" {
		if kind = kindOf(n.get("properties")); kind == "" {
			im.refuse(n, "cannot determine the resource type; add a type or an id")
			return
		}
		im.change(n, "the resource has no type; assuming %s %q", kind, name)
	}
	r := resourceOf(n, nil)
	r.kind = strings.ToLower(kind)
	r.names = inherit([]string{name}, r.kind, nil)
	im.resource(r)
}

// kindOf derives a resource's type from its properties; empty if they are
// ambiguous.
func kindOf(p node) string {
	for _, guess := range []struct {
		all, any string
		kind     string
	}{
		{"trafficRoutingMethod", "", "Microsoft.Network/trafficManagerProfiles"},
		{"dnsConfig", "", "Microsoft.Network/trafficManagerProfiles"},
		{"pool", "", "Microsoft.ApiManagement/service/backends"},
		{"circuitBreaker", "", "Microsoft.ApiManagement/service/backends"},
		{"url protocol", "", "Microsoft.ApiManagement/service/backends"},
		{"path", "displayName serviceUrl protocols", "Microsoft.ApiManagement/service/apis"},
		{"displayName", "value secret keyVault", "Microsoft.ApiManagement/service/namedValues"},
		{"targetResourceUri profiles", "", "Microsoft.Insights/autoscaleSettings"},
	} {
		missing := func(key string) bool { return !p.get(key).exists() }
		some := strings.Fields(guess.any)
		if !slices.ContainsFunc(strings.Fields(guess.all), missing) && (len(some) == 0 || slices.ContainsFunc(some, func(key string) bool { return !missing(key) })) {
			return guess.kind
		}
	}
	if strings.Contains(p.get("value").text(), "<fragment") {
		return "Microsoft.ApiManagement/service/policyFragments"
	}
	return ""
}

// nameOfFile returns the name of a resource from that of its file:
// backends/NAME.json or backends/NAME/backendInformation.json.
func nameOfFile(file string) string {
	file = strings.ReplaceAll(file, "\\", "/")
	name := strings.TrimSuffix(path.Base(file), path.Ext(file))
	if dir := path.Base(path.Dir(file)); strings.HasSuffix(strings.ToLower(name), "information") && dir != "." && dir != "/" {
		return dir
	}
	return name
}
