package azure

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"meridian/configs/importing"
)

// apiFields returns the conversions for the properties of an API.
func apiFields() []field {
	return append([]field{
		{name: "displayName", do: description},
		{name: "path", do: keepText},
		{name: "serviceUrl", do: serviceURL},
		{name: "protocols", do: each(oneOf(schemes()...))},
		{name: "apiRevision", key: "revision", do: keepText},
		{name: "apiVersion", key: "version", do: keepText},
		{name: "authenticationSettings", do: ignored("these settings only describe tokens in the developer portal and are not enforced")},
		{name: "subscriptionKeyParameterNames", do: keyParameterNames},
		{name: "apiType", do: apiType},
		{name: "type", do: apiType},
	}, dropped(`id name description isCurrent isOnline subscriptionRequired apiVersionSetId apiVersionSet
		format value contact license termsOfServiceUrl provisioningState sourceApiId apiVersionDescription
		apiRevisionDescription contentFormat contentValue wsdlSelector translateRequiredQueryParameters etag`)...)
}

// api imports an API.
func (im *importer) api(r *resource) {
	full, ok := im.resolvedName(r, "API")
	if !ok {
		return
	}
	name, current := im.revision(r, full)
	if !current {
		return
	}
	p := r.properties
	if strings.EqualFold(p.get("isOnline").text(), "false") {
		im.ignore(p.get("isOnline"), "API %q is offline (isOnline is false)", name)
		return
	}
	if !p.get("path").exists() {
		im.refuse(r.node, "API %q has no path; if this file is an exported API definition, import the API resource instead, with the definition as its value", importing.Printable(name))
		return
	}
	body := append(table{{"name", name}}, im.fields(p, apiFields())...)
	e := &element{at: r.node, name: name, body: body}
	if im.failed || !im.add(apis, e) {
		return
	}
	im.apis[strings.ToLower(name)] = e
	e.body.Set("subscriptionRequired", im.subscriptionRequired(p))
	im.noteTLSOnly(p.get("protocols"))
	im.definition(p, e)
}

// noteTLSOnly adds a note, once per import, if an API allows only TLS. In Meridian the
// listeners decide whether TLS is used.
func (im *importer) noteTLSOnly(protocols node) {
	plain := func(n node) bool { return strings.EqualFold(n.text(), "http") || strings.EqualFold(n.text(), "ws") }
	if len(protocols.items()) == 0 || im.tlsNoted || slices.ContainsFunc(protocols.items(), plain) {
		return
	}
	im.tlsNoted = true
	im.change(protocols, "Azure serves these APIs only over TLS, but Meridian serves them on every gateway.listen address; enable tls on each address")
}

// revision returns the name of an API without its revision, and whether it is
// the current one.
func (im *importer) revision(r *resource, full string) (name string, current bool) {
	name, _, _ = strings.Cut(full, ";rev=")
	if strings.EqualFold(r.properties.get("isCurrent").text(), "false") {
		im.ignore(r.node, "this is not the current revision of API %q", importing.Printable(name))
		return name, false
	}
	if name != full && im.apis[strings.ToLower(name)] != nil && !r.properties.get("isCurrent").isTrue() {
		im.ignore(r.node, "this is a revision of API %q, which is already imported without a revision suffix", importing.Printable(name))
		return name, false
	}
	return name, true
}

// serviceURL converts a backend URL. It replaces ws and wss with http and https,
// because a WebSocket starts as an HTTP request.
func serviceURL(im *importer, n node) any {
	if im.refuseUnresolved(n) || n.text() == "" {
		return nil
	}
	scheme, rest, found := strings.Cut(n.text(), "://")
	scheme = strings.ToLower(scheme)
	if to := map[string]string{"wss": "https", "ws": "http"}[scheme]; found && to != "" {
		im.change(n, "%s:// is changed to %s:// because a WebSocket starts as an HTTP request", scheme, to)
		return to + "://" + rest
	}
	return n.text()
}

// apiType adds a note about kinds of APIs that are served as plain HTTP.
func apiType(im *importer, n node) any {
	switch text := strings.ToLower(n.text()); {
	case text == "", text == "http", text == "websocket", text == "grpc", strings.Contains(text, "/"): // a value with a slash is the resource type, not the API type
	default:
		im.change(n, "API type %s gets no special handling; its requests are forwarded as plain HTTP", importing.Printable(text))
	}
	return nil
}

// versionSet records a version set, which defines how clients select an API version.
func (im *importer) versionSet(r *resource) {
	if name, ok := im.resolvedName(r, "version set"); ok {
		im.versionSets[strings.ToLower(name)] = r.properties
	}
}

// version converts the version of an API according to its version set. Azure reads the
// version from the path, a header or the query string; only the path is supported.
func (im *importer) version(e *element) {
	p := propertiesOf(e.at)
	version, set, from := importing.Printable(e.body.Text("version")), p.get("apiVersionSet"), p.get("apiVersionSetId")
	if !from.exists() {
		from = set.get("id")
	}
	if !set.get("versioningScheme").exists() {
		set = im.versionSets[strings.ToLower(lastName(from.text()))]
	}
	scheme := set.get("versioningScheme")
	switch way := strings.ToLower(scheme.text()); {
	case hasUnresolved(way):
		im.change(scheme, "cannot evaluate the versioning scheme (%s); assuming Segment", importing.Printable(unresolvedReason(way)))
	case way == "header" || way == "query":
		im.change(p.get("apiVersion"), "Azure selects version %q by the %s parameter %q, which is not supported; API %q receives the requests for all versions, so give the other versions different paths",
			version, way, importing.Printable(set.get("version"+way+"Name").text()), e.name)
		return
	case way == "" && from.exists():
		im.change(from, "version set %q is not in the input files; assuming the Segment versioning scheme", importing.Printable(lastName(from.text())))
	}
	im.change(p.get("apiVersion"), "version %q is appended to the path, as in the Segment versioning scheme", version)
	path := strings.Trim(e.body.Text("path"), "/") + "/" + e.body.Text("version")
	e.body = e.body.Without("path")
	e.body.Set("path", strings.TrimPrefix(path, "/"))
}

// operation imports an operation into its API.
func (im *importer) operation(r *resource) {
	api := im.owner(r, "operation")
	name, ok := im.resolvedName(r, "operation")
	if api == nil || !ok {
		return
	}
	fields := append([]field{{name: "displayName", do: description}, {name: "method", do: keepText}, {name: "urlTemplate", do: keepText}},
		dropped("id name description templateParameters request responses policies etag provisioningState")...)
	body := append(table{{"name", name}}, im.fields(r.properties, fields)...)
	if text := r.properties.get("policies"); text.text() != "" {
		im.fail(text, "policies embedded in an operation are not supported; define them as a separate policy resource")
	}
	im.addPart(api, &element{at: r.node, name: name, body: body})
}

// addPart adds an operation to its API, or an endpoint to its profile. The part is
// marked as refused if its conversion failed.
func (im *importer) addPart(api *element, part *element) {
	if !im.reserveName(partsOf(api), part) {
		return
	}
	if im.failed {
		part.refusal = "a value cannot be evaluated"
	}
	api.parts = append(api.parts, part)
}

// partsOf returns the key under which the names of an element's operations or endpoints
// are reserved.
func partsOf(e *element) string { return "parts of " + e.at.file + e.at.path + "/" + e.name }

// owner returns the API that an operation or a policy belongs to. It adds a note and
// returns nil if that API is not imported.
func (im *importer) owner(r *resource, what string) *element {
	name := ""
	if len(r.names) > 1 {
		name = r.names[1]
	}
	short, _, isRevision := strings.Cut(name, ";rev=")
	api := im.apis[strings.ToLower(short)]
	switch {
	case name == "" || hasUnresolved(name):
		im.refuse(r.node, "cannot determine which API this %s belongs to; give it an id, or put the API's name before its name", what)
		return nil
	case api == nil:
		im.refuse(r.node, "this %s belongs to API %q, which is not imported", what, importing.Printable(name))
		return nil
	case isRevision && !strings.HasSuffix(api.at.get("name").text(), name) && api.body.Text("revision") != name[len(short)+len(";rev="):]:
		im.ignore(r.node, "this %s belongs to a revision that is not the current one", what)
		return nil
	}
	return api
}

// maxReferences is the longest chain of $ref.
const maxReferences = 8

// definition imports the operations from the OpenAPI or Swagger definition (JSON or
// YAML) embedded in an API. Other formats are skipped, and the API then accepts every
// method and path.
func (im *importer) definition(p node, e *element) {
	format, value := strings.ToLower(p.get("format").text()), p.get("value")
	if format == "" {
		format, value = strings.ToLower(p.get("contentFormat").text()), p.get("contentValue")
	}
	if !value.exists() {
		return
	}
	root := value
	var err error
	if text := value.text(); text != "" && !hasUnresolved(text) && !strings.Contains(format, "link") && !strings.HasPrefix(format, "w") { // WADL, WSDL
		root.v, err = im.parse([]byte(text), true)
	}
	im.applyDefinition(root, err, format, e, !strings.EqualFold(p.get("translateRequiredQueryParameters").text(), "query"))
}

// applyDefinition adds the operations and the backend of a parsed definition to an API,
// or adds a note if the definition is unusable. If inTemplate is set, required query
// parameters become part of the URL templates.
func (im *importer) applyDefinition(root node, err error, format string, e *element, inTemplate bool) {
	switch {
	case err != nil:
		im.refuse(root, "cannot read the API definition: %v", err)
		return
	case !root.get("paths").isObject():
		im.change(root, "the API definition (%s) is skipped; only OpenAPI and Swagger definitions with a paths object are supported", importing.Printable(cmp.Or(format, "a file")))
		return
	}
	im.addPaths(root, e, inTemplate)
	servers := serversOf(root)
	if e.body.Get("serviceUrl") == nil {
		im.server(servers, e)
	}
	if e.body.Get("protocols") == nil {
		e.body.Set("protocols", schemesOf(servers))
	}
}

// addPaths adds the operations of all paths of a definition.
func (im *importer) addPaths(root node, e *element, inTemplate bool) {
	for _, list := range []string{"paths", "x-ms-paths"} {
		for _, path := range root.get(list).keys() {
			if strings.HasPrefix(path, "/") {
				im.path(root, root.get(list).get(path), path, e, inTemplate)
			} else if im.standalone && !strings.HasPrefix(path, "x-") {
				im.refuse(root.get(list).get(path), "a path must start with a slash")
			}
		}
	}
}

// path adds the operations of a path.
func (im *importer) path(root, at node, path string, e *element, inTemplate bool) {
	item, why := resolveRef(root, at)
	if why != "" {
		im.refuse(at, "%s; the operations of this path are not imported", why)
		return
	}
	im.notePathServers(root, item)
	for _, key := range item.keys() {
		operation := item.get(key)
		if !slices.Contains([]string{"get", "put", "post", "delete", "options", "head", "patch", "trace"}, strings.ToLower(key)) {
			if operation.get("responses").exists() || im.standalone && slices.Contains([]string{"x-amazon-apigateway-any-method", "query", "additionalOperations"}, key) {
				im.refuse(operation, "unknown HTTP method %s", importing.Printable(key))
			}
			continue
		}
		im.notePathServers(root, operation)
		template := path
		if inTemplate {
			template += im.requiredQuery(root, path, item.get("parameters"), operation.get("parameters"))
		}
		im.addDefinedOperation(operation, path, template, strings.ToUpper(key), e)
	}
}

// notePathServers adds a note if a path or an operation has its own servers, which
// Azure ignores too, unless they include the one that the whole API uses.
func (im *importer) notePathServers(root, n node) {
	servers := n.get("servers")
	if len(servers.items()) == 0 {
		return
	}
	shared := serversOf(root)
	preferred := max(0, slices.IndexFunc(shared, func(s node) bool { return strings.HasPrefix(s.text(), "https://") }))
	isPreferred := func(s node) bool {
		return strings.TrimRight(s.text(), "/") == strings.TrimRight(shared[preferred].text(), "/")
	}
	if len(shared) == 0 || !slices.ContainsFunc(serversOf(n), isPreferred) {
		im.ignore(servers, "servers of a single path or operation are not used%s; use a set-backend-service policy instead", im.forAzure(", as in Azure"))
	}
}

// schemes are the protocols that an API may use.
func schemes() []string { return []string{"http", "https", "ws", "wss"} }

// schemesOf returns the protocols of servers; nil where there are none.
func schemesOf(servers []node) any {
	var out []any
	for _, scheme := range schemes() {
		if slices.ContainsFunc(servers, func(n node) bool { return strings.HasPrefix(strings.ToLower(n.text()), scheme+"://") }) {
			out = append(out, scheme)
		}
	}
	return unlessEmpty(out)
}

// serversOf returns the URLs of the servers of a definition, with the default
// values of their variables.
func serversOf(root node) []node {
	list := root.get("servers")
	if !list.exists() {
		list = root.get("x-servers")
	}
	var out []node
	for _, server := range list.items() {
		url, variables := server.get("url"), server.get("variables")
		text := url.text()
		for _, name := range variables.keys() {
			text = strings.ReplaceAll(text, "{"+name+"}", variables.get(name).get("default").text())
		}
		out = append(out, node{text, url.file, url.path})
	}
	if host := root.get("host"); out == nil { // Swagger 2.0
		schemes := root.get("schemes").items()
		if len(schemes) == 0 && host.text() != "" {
			schemes = []node{{v: "https"}}
		}
		for _, scheme := range schemes {
			out = append(out, node{scheme.text() + "://" + host.text() + root.get("basePath").text(), host.file, host.path})
		}
	}
	return out
}

// server gives an API the backend of its definition: the first HTTPS server,
// else the first HTTP one, as in Azure.
func (im *importer) server(servers []node, e *element) {
	usable := map[string][]node{}
	for _, server := range servers {
		at, err := url.Parse(server.text())
		switch {
		case err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" || strings.Contains(at.Path, "{"):
			im.change(server, "%q is not used as the backend of API %q because it is not an absolute http or https URL", importing.Printable(server.text()), e.name)
		case strings.HasSuffix(strings.ToLower(at.Hostname()), ".azure-api.net"):
			im.change(server, "%s is the address of the Azure gateway itself, so it is not used as the backend of API %q", importing.Printable(server.text()), e.name)
		default:
			usable[at.Scheme] = append(usable[at.Scheme], server)
		}
	}
	all := slices.Concat(usable["https"], usable["http"])
	if len(all) == 0 {
		return
	}
	chosen := all[0].text()
	e.body.Set("serviceUrl", chosen)
	_, place, _ := strings.Cut(chosen, "://")
	if slices.ContainsFunc(all, func(n node) bool { return !strings.HasSuffix(n.text(), "://"+place) }) {
		im.change(all[0], "using %s as the backend of API %q%s; the other servers in the definition are not used", importing.Printable(chosen), e.name, im.forAzure(", as Azure does"))
	}
}

// requiredQuery returns the required query parameters of an operation in the
// form of its template.
func (im *importer) requiredQuery(root node, path string, lists ...node) string {
	out, taken := "", map[string]bool{}
	for _, list := range lists {
		for _, at := range list.items() {
			p, why := resolveRef(root, at)
			if why != "" {
				im.change(at, "%s; assuming that the parameter is optional", why)
			}
			name := p.get("name").text()
			if p.get("in").text() != "query" || !p.get("required").isTrue() || taken[name] || strings.ContainsAny(name, "{}*") || strings.Contains(path, "{"+name+"}") {
				continue
			}
			taken[name] = true
			out += map[bool]string{true: "?", false: "&"}[!strings.Contains(path+out, "?")] + url.QueryEscape(name) + "={" + name + "}"
		}
	}
	return out
}

// resolveRef follows the $ref of n, if it has one, within the definition root. If the
// reference is invalid, why describes the problem.
func resolveRef(root, n node) (out node, why string) {
	for range maxReferences {
		ref := n.get("$ref")
		if ref.text() == "" {
			return n, ""
		}
		way, local := strings.CutPrefix(unescaped(ref.text()), "#/")
		if !local {
			return n, importing.Printable(ref.text()) + " refers to another file (only single-file definitions are supported)"
		}
		n = root
		for name := range strings.SplitSeq(way, "/") {
			n = n.get(strings.NewReplacer("~1", "/", "~0", "~").Replace(name))
		}
		if !n.exists() {
			return n, importing.Printable(ref.text()) + " is not found in the definition"
		}
	}
	return n, fmt.Sprintf("the $ref chain is longer than %d references", maxReferences)
}

// addDefinedOperation adds one operation from an API definition.
func (im *importer) addDefinedOperation(n node, path, template, method string, e *element) {
	name := operationName(n.get("operationId").text())
	if name == "" {
		own := operationName(method + path)
		name = own
		for i := 2; im.taken[partsOf(e)+"/"+strings.ToLower(name)] != nil; i++ {
			name = fmt.Sprintf("%s-%d", own, i)
		}
	}
	im.failed = false
	im.addPart(e, &element{at: n, name: name, body: table{{"name", name}, {"method", method}, {"urlTemplate", template}}})
}

// operationName converts a text to the name of an operation; empty if no valid
// character is left.
func operationName(text string) string {
	const most = 80
	name := regexp.MustCompile(`[^a-zA-Z0-9_.-]+`).ReplaceAllString(text, "-")
	return strings.Trim(name[:min(len(name), most)], "-")
}
