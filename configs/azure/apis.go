package azure

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// apiFields are the fields of an API; the missing ones are for portals.
func apiFields() []field {
	return append([]field{
		{name: "displayName", do: note},
		{name: "path", do: keepText},
		{name: "serviceUrl", do: serviceURL},
		{name: "protocols", do: each(oneOf(schemes()...))},
		{name: "apiRevision", key: "revision", do: keepText},
		{name: "apiVersion", key: "version", do: keepText},
		{name: "authenticationSettings", do: ignored("what the developer portal says of tokens; nothing checks them here")},
		{name: "apiType", do: apiType},
		{name: "type", do: apiType},
	}, unread(`id name description isCurrent isOnline subscriptionRequired subscriptionKeyParameterNames apiVersionSetId apiVersionSet
		format value contact license termsOfServiceUrl provisioningState sourceApiId apiVersionDescription
		apiRevisionDescription contentFormat contentValue wsdlSelector translateRequiredQueryParameters etag`)...)
}

// api imports an API.
func (im *importer) api(r *resource) {
	full, ok := im.known(r, "API")
	if !ok {
		return
	}
	name, current := im.revision(r, full)
	if !current {
		return
	}
	p := r.properties
	if strings.EqualFold(p.get("isOnline").text(), "false") {
		im.ignore(p.get("isOnline"), "API %q is not online", name)
		return
	}
	if !p.get("path").there() {
		im.refuse(r.node, "API %q without a path, as in an export of its definition: want the API itself, with that definition as its value", printable(name))
		return
	}
	body := append(table{{"name", name}}, im.fields(p, apiFields())...)
	if im.failed {
		return
	}
	e := &element{at: r.node, name: name, body: body}
	if !im.add(apis, e) {
		return
	}
	im.apis[strings.ToLower(name)] = e
	if !strings.EqualFold(p.get("subscriptionRequired").text(), "false") {
		im.change(r.node, "subscription keys are not checked in this version: API %q is open to everybody who reaches the gateway", name)
	}
	im.encrypted(p.get("protocols"))
	im.definition(p, e)
}

// encrypted adds a note, once, that listeners decide whether TLS is used.
func (im *importer) encrypted(protocols node) {
	plain := func(n node) bool { return strings.EqualFold(n.text(), "http") || strings.EqualFold(n.text(), "ws") }
	if len(protocols.items()) == 0 || im.tlsNoted || slices.ContainsFunc(protocols.items(), plain) {
		return
	}
	im.tlsNoted = true
	im.change(protocols, "APIs that are served over TLS alone in Azure are served at every address of gateway.listen here: want tls at each")
}

// revision returns the name of an API without its revision, and whether it is
// the current one.
func (im *importer) revision(r *resource, full string) (name string, current bool) {
	name, _, _ = strings.Cut(full, ";rev=")
	if strings.EqualFold(r.properties.get("isCurrent").text(), "false") {
		im.ignore(r.node, "a revision that is not the current one of API %q", printable(name))
		return name, false
	}
	if name != full && im.apis[strings.ToLower(name)] != nil && !r.properties.get("isCurrent").yes() {
		im.ignore(r.node, "a revision of API %q, which is there without one", printable(name))
		return name, false
	}
	return name, true
}

// serviceURL converts the URL of a backend; WebSockets are HTTP until they are
// upgraded.
func serviceURL(im *importer, n node) any {
	if im.hole(n) || n.text() == "" {
		return nil
	}
	scheme, rest, found := strings.Cut(n.text(), "://")
	scheme = strings.ToLower(scheme)
	if to := map[string]string{"wss": "https", "ws": "http"}[scheme]; found && to != "" {
		im.change(n, "%s:// becomes %s://: a WebSocket begins as an HTTP request", scheme, to)
		return to + "://" + rest
	}
	return n.text()
}

// apiType adds a note about kinds of APIs that are served as plain HTTP.
func apiType(im *importer, n node) any {
	switch text := strings.ToLower(n.text()); {
	case text == "", text == "http", text == "websocket", strings.Contains(text, "/"): // the last is the resource's
	default:
		im.change(n, "%s: requests pass as plain HTTP", printable(text))
	}
	return nil
}

// versionSet reads where clients put the version of the APIs in the set.
func (im *importer) versionSet(r *resource) {
	if name, ok := im.known(r, "version set"); ok {
		im.versionSets[strings.ToLower(name)] = r.properties
	}
}

// version converts the version of an API according to its version set: Azure
// has it in the path, in a header or in the query.
func (im *importer) version(e *element) {
	p := propertiesOf(e.at)
	version, set, from := printable(e.body.text("version")), p.get("apiVersionSet"), p.get("apiVersionSetId")
	if !from.there() {
		from = set.get("id")
	}
	if !set.get("versioningScheme").there() {
		set = im.versionSets[strings.ToLower(lastName(from.text()))]
	}
	scheme := set.get("versioningScheme")
	switch way := strings.ToLower(scheme.text()); {
	case holed(way):
		im.change(scheme, "how clients say the version is not known (%s): taken for Segment", printable(whyHole(way)))
	case way == "header" || way == "query":
		im.change(p.get("apiVersion"), "version %q is selected by the %s %q in Azure: API %q takes requests of every version here, and others need a path of their own",
			version, way, printable(set.get("version"+way+"Name").text()), e.name)
		return
	case way == "" && from.there():
		im.change(from, "none of the files has the version set %q: taken for one with the scheme Segment", printable(lastName(from.text())))
	}
	im.change(p.get("apiVersion"), "version %q becomes the last part of the path, as with the scheme Segment", version)
	path := strings.Trim(e.body.text("path"), "/") + "/" + e.body.text("version")
	e.body = e.body.without("path")
	e.body.set("path", strings.TrimPrefix(path, "/"))
}

// operation imports an operation into its API.
func (im *importer) operation(r *resource) {
	api := im.owner(r, "operation")
	name, ok := im.known(r, "operation")
	if api == nil || !ok {
		return
	}
	fields := append([]field{{name: "displayName", do: note}, {name: "method", do: keepText}, {name: "urlTemplate", do: keepText}},
		unread("id name description templateParameters request responses policies etag provisioningState")...)
	body := append(table{{"name", name}}, im.fields(r.properties, fields)...)
	if text := r.properties.get("policies"); text.text() != "" {
		im.refuse(text, "policies inside an operation: want a resource of their own")
		im.failed = true
	}
	im.part(api, &element{at: r.node, name: name, body: body})
}

// part adds an operation to its API. If it is refused, so is the API if it
// would be unprotected otherwise.
func (im *importer) part(api *element, part *element) {
	if !im.free(partsOf(api), part) {
		return
	}
	if im.failed {
		part.why = "a value that is not known"
	}
	api.parts = append(api.parts, part)
}

// partsOf names the list of the operations of an API, or of the endpoints of a
// profile.
func partsOf(e *element) string { return "parts of " + e.at.file + e.at.path + "/" + e.name }

// owner returns the API that an operation or a policy belongs to; nil if there
// is none.
func (im *importer) owner(r *resource, what string) *element {
	name := ""
	if len(r.names) > 1 {
		name = r.names[1]
	}
	short, _, isRevision := strings.Cut(name, ";rev=")
	api := im.apis[strings.ToLower(short)]
	switch {
	case name == "" || holed(name):
		im.refuse(r.node, "whose %s it is cannot be determined: want its id, or the API's name before its own", what)
		return nil
	case api == nil:
		im.refuse(r.node, "%s of API %q, which is not imported", what, printable(name))
		return nil
	case isRevision && !strings.HasSuffix(api.at.get("name").text(), name) && api.body.text("revision") != name[len(short)+len(";rev="):]:
		im.ignore(r.node, "%s of a revision that is not the current one", what)
		return nil
	}
	return api
}

// maxReferences is the longest chain of $ref.
const maxReferences = 8

// definition adds the operations of an API that come from a definition (OpenAPI
// or Swagger, in JSON or YAML). Other definitions are not read: the API takes
// every method and path then.
func (im *importer) definition(p node, e *element) {
	format, value := strings.ToLower(p.get("format").text()), p.get("value")
	if format == "" {
		format, value = strings.ToLower(p.get("contentFormat").text()), p.get("contentValue")
	}
	if !value.there() {
		return
	}
	root := value
	var err error
	if text := value.text(); text != "" && !holed(text) && !strings.Contains(format, "link") && !strings.HasPrefix(format, "w") { // WADL, WSDL
		root.v, err = im.parse([]byte(text), true)
	}
	im.defines(root, err, format, e, !strings.EqualFold(p.get("translateRequiredQueryParameters").text(), "query"))
}

// defines adds the operations and the backend of a definition, or adds a note
// why it is not read. Required query parameters become part of the templates of
// operations if inTemplate is set.
func (im *importer) defines(root node, err error, format string, e *element, inTemplate bool) {
	switch {
	case err != nil:
		im.refuse(root, "the definition is not read: %v", err)
		return
	case !root.get("paths").isObject():
		im.change(root, "the definition (%s) is not read: want OpenAPI or Swagger with paths", printable(cmp.Or(format, "a file")))
		return
	}
	for _, list := range []string{"paths", "x-ms-paths"} {
		for _, path := range root.get(list).keys() {
			if strings.HasPrefix(path, "/") { // else an extension
				im.path(root, root.get(list).get(path), path, e, inTemplate)
			}
		}
	}
	servers := serversOf(root)
	if e.body.get("serviceUrl") == nil {
		im.server(servers, e)
	}
	if e.body.get("protocols") == nil {
		e.body.set("protocols", schemesOf(servers))
	}
}

// path adds the operations of a path.
func (im *importer) path(root, at node, path string, e *element, inTemplate bool) {
	item, why := referred(root, at)
	if why != "" {
		im.refuse(at, "%s: the operations of this path are not imported", why)
		return
	}
	im.servedElsewhere(item)
	for _, key := range item.keys() {
		operation := item.get(key)
		if !slices.Contains([]string{"get", "put", "post", "delete", "options", "head", "patch", "trace"}, strings.ToLower(key)) {
			if operation.get("responses").there() {
				im.refuse(operation, "the method %s is not known", printable(key))
			}
			continue
		}
		im.servedElsewhere(operation)
		template := path
		if inTemplate {
			template += im.requiredQuery(root, path, item.get("parameters"), operation.get("parameters"))
		}
		im.defined(operation, path, template, strings.ToUpper(key), e)
	}
}

// servedElsewhere adds a note about servers for a part of an API: Azure ignores
// them.
func (im *importer) servedElsewhere(n node) {
	if servers := n.get("servers"); len(servers.items()) > 0 {
		im.ignore(servers, "the servers of a part of an API are not asked, as in Azure: want a set-backend-service policy")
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
	if out == nil {
		return nil
	}
	return out
}

// serversOf returns the URLs of the servers of a definition, with the default
// values of their variables.
func serversOf(root node) []node {
	list := root.get("servers")
	if !list.there() {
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
			im.change(server, "%q is no backend of API %q: want an absolute URL of http or https", printable(server.text()), e.name)
		case strings.HasSuffix(strings.ToLower(at.Hostname()), ".azure-api.net"):
			im.change(server, "%s is the gateway in Azure, which exports name: it is no backend of API %q", printable(server.text()), e.name)
		default:
			usable[at.Scheme] = append(usable[at.Scheme], server)
		}
	}
	all := slices.Concat(usable["https"], usable["http"])
	if len(all) == 0 {
		return
	}
	chosen := all[0].text()
	e.body.set("serviceUrl", chosen)
	_, place, _ := strings.Cut(chosen, "://")
	if slices.ContainsFunc(all, func(n node) bool { return !strings.HasSuffix(n.text(), "://"+place) }) {
		im.change(all[0], "%s is the backend of API %q, as in Azure: the other servers of the definition are not asked", printable(chosen), e.name)
	}
}

// requiredQuery returns the required query parameters of an operation in the
// form of its template.
func (im *importer) requiredQuery(root node, path string, lists ...node) string {
	out, taken := "", map[string]bool{}
	for _, list := range lists {
		for _, at := range list.items() {
			p, why := referred(root, at)
			if why != "" {
				im.change(at, "%s: the parameter is taken for an optional one", why)
			}
			name := p.get("name").text()
			if p.get("in").text() != "query" || !p.get("required").yes() || taken[name] || strings.ContainsAny(name, "{}*") || strings.Contains(path, "{"+name+"}") {
				continue
			}
			taken[name] = true
			out += map[bool]string{true: "?", false: "&"}[!strings.Contains(path+out, "?")] + url.QueryEscape(name) + "={" + name + "}"
		}
	}
	return out
}

// referred returns the value that a $ref of a definition points to, or the
// value itself; why is the error of an invalid $ref.
func referred(root, n node) (out node, why string) {
	for range maxReferences {
		ref := n.get("$ref")
		if ref.text() == "" {
			return n, ""
		}
		way, local := strings.CutPrefix(unescaped(ref.text()), "#/")
		if !local {
			return n, printable(ref.text()) + " is in another file, want one definition with all"
		}
		n = root
		for name := range strings.SplitSeq(way, "/") {
			n = n.get(strings.NewReplacer("~1", "/", "~0", "~").Replace(name))
		}
		if !n.there() {
			return n, printable(ref.text()) + " is not in the definition"
		}
	}
	return n, fmt.Sprintf("more than %d references behind each other", maxReferences)
}

// defined adds one operation of a definition.
func (im *importer) defined(n node, path, template, method string, e *element) {
	name := operationName(n.get("operationId").text())
	if name == "" {
		own := operationName(method + path)
		name = own
		for i := 2; im.taken[partsOf(e)+"/"+strings.ToLower(name)] != nil; i++ {
			name = fmt.Sprintf("%s-%d", own, i)
		}
	}
	im.failed = false
	im.part(e, &element{at: n, name: name, body: table{{"name", name}, {"method", method}, {"urlTemplate", template}}})
}

// operationName converts a text to the name of an operation; empty if no valid
// character is left.
func operationName(text string) string {
	const most = 80
	name := regexp.MustCompile(`[^a-zA-Z0-9_.-]+`).ReplaceAllString(text, "-")
	return strings.Trim(name[:min(len(name), most)], "-")
}
