package azure

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"meridian/configs/importing"
)

// OpenAPIOptions configures the import of an API definition that is not part of an Azure resource.
type OpenAPIOptions struct {
	Options
	Path    string // base path of the API; defaults to that of the definition's server
	Backend string // URL of the backend; defaults to the definition's server
}

// ImportOpenAPI converts an OpenAPI 2 or 3 definition, in JSON or YAML, to a service document with
// one API. Its security requirements are listed as refused, because a definition does not have the
// keys, issuers and audiences that the gateway would need to enforce them.
// By default the API gets the path of the definition's server, so that clients keep their paths.
func ImportOpenAPI(s importing.Source, o OpenAPIOptions) *importing.Result {
	im := newImporter(o.Options)
	im.standalone = true
	v, err := im.parse(s.Data, isYAML(s.Name) || !bytes.HasPrefix(bytes.TrimSpace(s.Data), []byte("{")))
	root := node{v: v, file: s.Name}
	major, _, _ := strings.Cut(cmp.Or(root.get("openapi").text(), root.get("swagger").text()), ".")
	switch {
	case err != nil:
		im.refuse(root, "%v", err)
	case major != "2" && major != "3":
		im.refuse(root, "expected an API definition with the key openapi: 3.x or swagger: 2.0")
	default:
		im.standaloneAPI(root, o)
	}
	return im.finish(o.Options)
}

func (im *importer) standaloneAPI(root node, o OpenAPIOptions) {
	name := nameOfTitle(root.get("info").get("title").text())
	e := &element{at: root, name: name}
	servers := serversOf(root)
	if o.Backend == "" {
		im.server(servers, e)
	}
	backend := e.body.Text("serviceUrl")
	base := cmp.Or(urlPath(backend), urlPath(root.get("basePath").text()))
	if backend == "" && len(servers) > 0 {
		base = cmp.Or(base, urlPath(servers[0].text()))
	}
	if o.Backend != "" {
		if backend = o.Backend; urlPath(backend) == "" && !strings.HasSuffix(backend, "/") {
			backend += base
		}
	}
	e.body = table{{"name", name}, {"path", cmp.Or(o.Path, base, "/")}}
	if backend != "" {
		e.body.Set("serviceUrl", backend)
	}
	e.body.Set("forwardPreflights", true) // definitions rarely list OPTIONS, even if their servers handle CORS
	if im.addPaths(root, e, false); len(e.parts) == 0 {
		im.refuse(root.get("paths"), "the definition has no operations that can be imported")
		return
	}
	im.service = name
	im.add(apis, e)
	im.refuseSecurity(root, e)
	if hooks := root.get("webhooks"); hooks.exists() {
		im.ignore(hooks, "webhooks are requests that the API sends, so they do not pass through the gateway")
	}
}

// nameOfTitle derives the name of an API from its title. Letters lose their accents.
func nameOfTitle(title string) string {
	unaccented := strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFD.String(title))
	// Unicode does not decompose these letters.
	latin := strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "đ", "d", "ð", "d", "þ", "th", "ı", "i")
	return cmp.Or(operationName(latin.Replace(unaccented)), "api")
}

// urlPath returns the path of an absolute or relative URL, without a trailing slash.
func urlPath(text string) string {
	u, err := url.Parse(text)
	if err != nil || !strings.HasPrefix(u.Path, "/") {
		return ""
	}
	return strings.TrimRight(u.EscapedPath(), "/")
}

// refuseSecurity adds a note for each distinct security requirement, with its operations.
func (im *importer) refuseSecurity(root node, api *element) {
	var order []string
	first, operations := map[string]node{}, map[string][]string{}
	for _, operation := range api.parts {
		security := operation.at.get("security")
		if !security.exists() {
			security = root.get("security")
		}
		text := describeSecurity(root, security)
		if ref := operation.at.get("$ref"); ref.exists() {
			im.refuse(ref, "the reference is not followed, so the security requirements of %s are unknown; bundle the definition into one file", operation.name)
		}
		if text != "" && operations[text] == nil {
			order, first[text] = append(order, text), security
		}
		operations[text] = append(operations[text], operation.name)
	}
	for _, text := range order {
		names := strings.Join(operations[text], ", ")
		if len(operations[text]) == len(api.parts) {
			names = "all operations"
		}
		im.refuse(first[text], "the gateway does not enforce the security requirement %s of %s; unless the backend checks it, add jwt, subscriptionRequired, clientAuth or a policy", text, names)
	}
	if schemes := securitySchemes(root); len(order) == 0 && len(schemes.keys()) > 0 {
		im.ignore(schemes, "no operation requires these security schemes")
	}
}

func securitySchemes(root node) node {
	if schemes := root.get("securityDefinitions"); schemes.exists() {
		return schemes
	}
	return root.get("components").get("securitySchemes")
}

// describeSecurity describes a list of alternative requirements. It returns "" if there are none.
func describeSecurity(root, security node) string {
	if security.exists() && !security.isList() {
		return "(not a valid list)"
	}
	var alternatives []string
	for _, requirement := range security.items() {
		var all []string
		for _, name := range requirement.keys() {
			scheme, _ := resolveRef(root, securitySchemes(root).get(name)) // an unresolved scheme is shown as undefined
			details := []string{cmp.Or(scheme.get("type").text(), "undefined"), scheme.get("scheme").text(), scheme.get("in").text(), scheme.get("name").text()}
			for _, scope := range requirement.get(name).items() {
				details = append(details, scope.text())
			}
			details = slices.DeleteFunc(details, func(text string) bool { return text == "" })
			all = append(all, fmt.Sprintf("%q (%s)", name, importing.Printable(strings.Join(details, " "))))
		}
		alternatives = append(alternatives, cmp.Or(strings.Join(all, " and "), importing.Printable(requirement.text()), "none"))
	}
	if slices.Equal(alternatives, []string{"none"}) {
		return ""
	}
	return strings.Join(alternatives, " or ")
}

// forAzure returns text unless the input has nothing to do with Azure.
func (im *importer) forAzure(text string) string {
	if im.standalone {
		return ""
	}
	return text
}
