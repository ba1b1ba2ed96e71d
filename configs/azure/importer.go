package azure

import "strings"

// Source is one foreign document.
type Source struct {
	Name string // for the notes
	Data []byte
}

// Options configures the name of the service document and how it is checked.
type Options struct {
	Name string // of the service; empty: the API Management service's, else "imported"
	Zone string // empty: a placeholder

	// WithoutPolicies imports APIs whose policies are refused without these
	// policies. Otherwise the APIs are refused too, because the policies may
	// protect them.
	WithoutPolicies bool

	// FromYAML returns a document in YAML as JSON; without it JSON alone is read.
	FromYAML func(document []byte) ([]byte, error)

	// Check returns the problems that keep a service document and its files from
	// being used. The document is JSON.
	Check func(document []byte, files []File) []Problem
}

// importer makes elements of a service document from resources.
type importer struct {
	notes
	fromYAML func([]byte) ([]byte, error)

	given   map[string]any  // parameters of templates, by name in lower case
	givenAt map[string]node // where their values are set
	asked   map[string]bool // those that a template declares
	budget  budget
	nested  int
	count   int // resources

	service   string            // name of the API Management service, if any is known
	primaries map[string]string // primary locations of such services, by name in lower case
	elements  map[section][]*element
	apis      map[string]*element // by name in lower case
	profiles  map[string]*element // by resource name in lower case
	late      []*resource         // resources that belong to others: read after those
	beside    []Source            // definitions and policy documents of an extractor, also read later
	products  map[string]*product // by name in lower case

	versionSets map[string]node     // by name in lower case
	failed      bool                // the present resource cannot be imported
	tlsNoted    bool                // there is a note that listeners decide whether TLS is used
	taken       map[string]*element // names in their lists, and files
	unused      []File              // policies that were removed
}

// section is a list of the service document.
type section string

// The sections, as keys of the service document.
const (
	backends    section = "backends"
	namedValues section = "namedValues"
	fragments   section = "fragments"
	locations   section = "locations"
	policies    section = "policies"
	apis        section = "apis"
	profiles    section = "profiles"
	scaled      section = "autoscale"
)

// element is an entry of a list of the service document.
type element struct {
	at    node
	name  string
	body  table
	parts []*element // operations of an API, endpoints of a profile
	file  *File      // its policies, or the fragment
	why   string     // reason if it is refused; empty: it is in the document

	unguarded bool // its policies are refused

	nested []string // of an endpoint: possible names of its profile; nil: it is not nested
}

// Import makes a service document of foreign documents. Notes in the result
// list everything that it cannot contain; it is empty if nothing is left.
func Import(sources []Source, o Options) *Result {
	im := &importer{
		fromYAML: o.FromYAML,
		given:    map[string]any{}, givenAt: map[string]node{}, asked: map[string]bool{}, budget: budget{maxSteps, maxOctets},
		elements: map[section][]*element{}, apis: map[string]*element{}, profiles: map[string]*element{}, taken: map[string]*element{},
		products: map[string]*product{}, versionSets: map[string]node{}, primaries: map[string]string{},
	}
	var roots []node
	for _, s := range sources {
		if isBeside(s.Name) {
			im.beside = append(im.beside, s)
			continue
		}
		v, err := im.parse(s.Data, isYAML(s.Name))
		n := node{v: v, file: s.Name}
		if err != nil {
			im.refuse(n, "%v; want a document of Resource Manager (for Bicep: az bicep build)", err)
			continue
		}
		im.checkText(n, s.Data)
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
	im.nestedProfiles()
	return im.settle(o)
}

// resource imports one resource.
func (im *importer) resource(r *resource) {
	if im.count++; im.count > maxResources {
		if im.count == maxResources+1 {
			im.refuse(r.node, "more than %d resources: want at most that in all files together", maxResources)
		}
		return
	}
	if holed(r.kind) || r.kind == "" {
		im.refuse(r.get("type"), "the type is not known: %s", whyHole(r.kind))
		return
	}
	if strings.HasPrefix(r.kind, "microsoft.apimanagement/service/") && len(r.names) > 0 {
		im.called(r.names[0])
	}
	switch read := im.reader(r.kind); {
	case read == nil && strings.HasPrefix(r.kind, "microsoft.apimanagement/service/workspaces/"):
		im.refuse(r.node, "%s: workspaces are not supported", r.kind)
	case read == nil:
		im.ignore(r.node, "%s is not imported", printable(r.kind))
	case !im.hole1(r.get("properties")):
		im.failed = false
		read(r)
	}
}

// called sets the name of the API Management service, if it is the first.
func (im *importer) called(name string) {
	if im.service == "" && !holed(name) {
		im.service = name
	}
}

// reader returns the function that imports resources of a type; nil if there is
// none.
func (im *importer) reader(kind string) func(*resource) {
	switch kind {
	case "microsoft.apimanagement/service":
		return im.regions
	case "microsoft.apimanagement/service/backends":
		return im.backend
	case "microsoft.apimanagement/service/namedvalues", "microsoft.apimanagement/service/properties":
		return im.namedValue
	case "microsoft.apimanagement/service/policyfragments":
		return im.fragment
	case "microsoft.apimanagement/service/policies":
		return im.globalPolicy
	case "microsoft.apimanagement/service/products/policies":
		return im.productPolicy
	case "microsoft.apimanagement/service/products/apis", "microsoft.apimanagement/service/products/apilinks":
		return im.productAPI
	case "microsoft.apimanagement/service/apis":
		return im.api
	case "microsoft.apimanagement/service/apiversionsets", "microsoft.apimanagement/service/api-version-sets":
		return im.versionSet
	case "microsoft.network/trafficmanagerprofiles":
		return im.profile
	case "microsoft.apimanagement/service/apis/policies", "microsoft.apimanagement/service/apis/operations",
		"microsoft.apimanagement/service/apis/operations/policies",
		"microsoft.network/trafficmanagerprofiles/azureendpoints", "microsoft.network/trafficmanagerprofiles/externalendpoints",
		"microsoft.network/trafficmanagerprofiles/nestedendpoints",
		autoscaleSettings:
		return func(r *resource) { im.late = append(im.late, r) }
	}
	return nil
}

// readDependents reads what belongs to other resources: operations before their
// policies.
func (im *importer) readDependents() {
	for _, e := range im.elements[apis] {
		if e.body.text("version") != "" {
			im.version(e)
		}
	}
	im.definitionsBeside()
	for _, e := range im.elements[apis] {
		if e.body.get("protocols") == nil {
			e.body.set("protocols", []any{"https"}) // Azure's default
		}
	}
	for _, policies := range []bool{false, true} {
		for _, r := range im.late {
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
	im.policiesBeside()
	im.productPolicies()
}

// add puts an element into its list, unless another one has its name.
func (im *importer) add(to section, e *element) bool {
	if !im.free(string(to), e) {
		return false
	}
	im.elements[to] = append(im.elements[to], e)
	return true
}

// free reserves the name of an element in a list; the element is refused if
// another one has it.
func (im *importer) free(list string, e *element) bool {
	key := list + "/" + strings.ToLower(e.name)
	if other := im.taken[key]; other != nil {
		im.refuse(e.at, "%q is there already, from %s: %s", printable(e.name), other.at.file, other.at.path)
		return false
	}
	im.taken[key] = e
	return true
}

// known returns a name that has no holes; otherwise the element is refused with
// a note.
func (im *importer) known(r *resource, what string) (string, bool) {
	name := r.name()
	switch {
	case holed(name):
		im.refuse(r.get("name"), "the name of the %s is not known: %s", what, whyHole(name))
	case name == "":
		im.refuse(r.node, "a %s without a name", what)
	default:
		return name, true
	}
	return "", false
}
