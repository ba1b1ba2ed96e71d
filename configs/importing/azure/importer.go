package azure

import (
	"strings"

	"meridian/configs/importing"
)

// Options configures the name of the service document and how it is checked.
type Options struct {
	Name string // service name; defaults to the name of the API Management service, or "imported"
	Zone string // DNS zone; a placeholder is used if empty

	// WithoutPolicies imports an API without its policies if the policies are refused. By
	// default the API is refused too, because its policies may be what protects it.
	WithoutPolicies bool

	// FromYAML converts a YAML document to JSON. If it is nil, only JSON input is accepted.
	FromYAML func(document []byte) ([]byte, error)

	// Check validates a service document, given as JSON, and its files.
	Check importing.Check
}

// importer converts resources to elements of a service document.
type importer struct {
	notes
	fromYAML   func([]byte) ([]byte, error)
	standalone bool // the input is an API definition without Azure resources

	given              map[string]any  // parameters of templates, by name in lower case
	givenAt            map[string]node // where their values are set
	declaredParameters map[string]bool // parameters that some template declares
	budget             budget
	nested             int
	count              int // number of resources read so far

	service    string            // name of the API Management service, if any is known
	primaries  map[string]string // primary locations of such services, by name in lower case
	elements   map[section][]*element
	apis       map[string]*element // by name in lower case
	profiles   map[string]*element // by resource name in lower case
	children   []*resource         // child resources, which are read after their parents
	companions []importing.Source  // API definitions and policy files of an extractor, which are also read last
	products   map[string]*product // by name in lower case

	versionSets map[string]node     // by name in lower case
	failed      bool                // the current resource cannot be imported
	tlsNoted    bool                // the note about TLS-only APIs has been added
	taken       map[string]*element // reserved element names and file names
	unused      []importing.File    // policies that were removed
}

// section is a top-level list in the service document.
type section string

// The sections, as keys of the service document.
const (
	backends    section = "backends"
	namedValues section = "namedValues"
	fragments   section = "fragments"
	locations   section = "locations"
	policies    section = "policies"
	apis        section = "apis"
	products    section = "products"
	profiles    section = "profiles"
	scaled      section = "autoscale"

	clientCertificates section = "clientCertificates"
	clientAuth         section = "clientAuth"
)

// element is an entry of a list of the service document.
type element struct {
	at      node
	name    string
	body    table
	parts   []*element      // operations of an API, endpoints of a profile
	file    *importing.File // the element's policy document, or the content of a fragment
	refusal string          // why the element was refused; empty if it is imported

	policyRefused bool // its policies were refused
	unmatchable   bool // see isBlocked

	nested []string // for a nested endpoint, the possible names of its profile; otherwise nil
}

func newImporter(o Options) *importer {
	return &importer{
		fromYAML: o.FromYAML,
		given:    map[string]any{}, givenAt: map[string]node{}, declaredParameters: map[string]bool{}, budget: budget{maxSteps, maxBytes},
		elements: map[section][]*element{}, apis: map[string]*element{}, profiles: map[string]*element{}, taken: map[string]*element{},
		products: map[string]*product{}, versionSets: map[string]node{}, primaries: map[string]string{},
	}
}

// Import converts Azure documents to a service document. The notes in the result list
// everything that could not be converted exactly. Result.Document is nil if nothing
// could be imported.
func Import(sources []importing.Source, o Options) *importing.Result {
	im := newImporter(o)
	var roots []node
	for _, s := range sources {
		if isCompanion(s.Name) {
			im.companions = append(im.companions, s)
			continue
		}
		v, err := im.parse(s.Data, isYAML(s.Name))
		n := node{v: v, file: s.Name}
		if err != nil {
			im.refuse(n, "%v; expected an Azure Resource Manager document (convert Bicep files with az bicep build)", err)
			continue
		}
		im.noteDuplicates(n, s.Data)
		if isParameters(n) {
			im.parametersOf(n)
		}
		roots = append(roots, n)
	}
	for _, root := range roots {
		im.document(root)
	}
	im.unusedParameters()
	im.readDependents()
	im.referencedCertificates()
	im.nestedProfiles()
	return im.finish(o)
}

// resource imports one resource.
func (im *importer) resource(r *resource) {
	if im.count++; im.count > maxResources {
		if im.count == maxResources+1 {
			im.refuse(r.node, "the input files contain more than %d resources; import fewer at a time", maxResources)
		}
		return
	}
	if hasUnresolved(r.kind) || r.kind == "" {
		im.refuse(r.get("type"), "cannot determine the resource type: %s", unresolvedReason(r.kind))
		return
	}
	if strings.HasPrefix(r.kind, "microsoft.apimanagement/service/") && len(r.names) > 0 {
		im.setServiceName(r.names[0])
	}
	switch read := im.reader(r.kind); {
	case read == nil && strings.HasPrefix(r.kind, "microsoft.apimanagement/service/workspaces/"):
		im.refuse(r.node, "%s: workspaces are not supported", r.kind)
	case read == nil:
		im.ignore(r.node, "resources of type %s are not imported", importing.Printable(r.kind))
	case !im.refuseFullyUnresolved(r.get("properties")):
		im.failed = false
		read(r)
	}
}

// fail refuses the current resource because of the value at n.
func (im *importer) fail(n node, format string, args ...any) {
	im.refuse(n, format, args...)
	im.failed = true
}

// setServiceName records the name of the first API Management service found.
func (im *importer) setServiceName(name string) {
	if im.service == "" && !hasUnresolved(name) {
		im.service = name
	}
}

// reader returns the function that imports resources of a type; nil if there is
// none.
func (im *importer) reader(kind string) func(*resource) {
	const service, profile = "microsoft.apimanagement/service", "microsoft.network/trafficmanagerprofiles"
	later := func(r *resource) { im.children = append(im.children, r) }
	return map[string]func(*resource){
		service:                               im.regions,
		service + "/backends":                 im.backend,
		service + "/namedvalues":              im.namedValue,
		service + "/properties":               im.namedValue,
		service + "/certificates":             im.certificate,
		service + "/policyfragments":          im.fragment,
		service + "/policies":                 im.globalPolicy,
		service + "/apis":                     im.api,
		service + "/apis/policies":            later,
		service + "/apis/operations":          later,
		service + "/apis/operations/policies": later,
		service + "/apiversionsets":           im.versionSet,
		service + "/api-version-sets":         im.versionSet,
		service + "/products":                 im.productSettings,
		service + "/products/policies":        im.productPolicy,
		service + "/products/apis":            im.productAPI,
		service + "/products/apilinks":        im.productAPI,
		service + "/subscriptions":            im.subscription,
		profile:                               im.profile,
		profile + "/azureendpoints":           later,
		profile + "/externalendpoints":        later,
		profile + "/nestedendpoints":          later,
		autoscaleSettings:                     later,
	}[kind]
}

// readDependents reads the resources that belong to other resources. Operations are
// read before policies, because a policy may belong to an operation.
func (im *importer) readDependents() {
	for _, e := range im.elements[apis] {
		if e.body.Text("version") != "" {
			im.version(e)
		}
	}
	im.companionDefinitions()
	for _, e := range im.elements[apis] {
		if e.body.Get("protocols") == nil {
			e.body.Set("protocols", []any{"https"}) // Azure's default
		}
	}
	for _, policies := range []bool{false, true} {
		for _, r := range im.children {
			im.failed = false
			switch isPolicy := strings.HasSuffix(r.kind, "/policies"); {
			case isPolicy != policies:
			case isPolicy:
				im.policyOf(r)
			case strings.HasSuffix(r.kind, "/operations"):
				im.operation(r)
			case r.kind == autoscaleSettings:
				im.scaling(r)
			default:
				im.endpointOf(r)
			}
		}
	}
	im.companionPolicies()
	im.addProducts()
}

// add puts an element into its list, unless another one has its name.
func (im *importer) add(to section, e *element) bool {
	if !im.reserveName(string(to), e) {
		return false
	}
	im.elements[to] = append(im.elements[to], e)
	return true
}

// reserveName reserves the name of an element in a list. It refuses the element and
// returns false if the name is already taken.
func (im *importer) reserveName(list string, e *element) bool {
	key := list + "/" + strings.ToLower(e.name)
	if other := im.taken[key]; other != nil {
		im.refuse(e.at, "%q is already defined in %s: %s", importing.Printable(e.name), other.at.file, other.at.path)
		return false
	}
	im.taken[key] = e
	return true
}

// resolvedName returns the name of a resource. It refuses the resource and returns
// false if the name is missing or unresolved.
func (im *importer) resolvedName(r *resource, what string) (string, bool) {
	name := r.name()
	switch {
	case hasUnresolved(name):
		im.refuse(r.get("name"), "cannot evaluate the name of the %s: %s", what, unresolvedReason(name))
	case name == "":
		im.refuse(r.node, "the %s has no name", what)
	default:
		return name, true
	}
	return "", false
}

// nameOr returns the given name, or else the result of resolvedName if it is empty or unresolved.
func (im *importer) nameOr(given string, r *resource, what string) (string, bool) {
	if given == "" || hasUnresolved(given) {
		return im.resolvedName(r, what)
	}
	return given, true
}
