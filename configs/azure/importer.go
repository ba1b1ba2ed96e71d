package azure

import "strings"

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

// printable returns text without control characters, truncated if it is long.
func printable(text string) string {
	const most = 120
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '?'
		}
		return r
	}, text)
	if len(text) > most {
		return strings.ToValidUTF8(text[:most], "") + "…"
	}
	return text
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

// resource is one resource of a foreign document.
type resource struct {
	node                // the whole resource, with expressions evaluated
	kind       string   // as microsoft.apimanagement/service/backends, in lower case
	names      []string // one for each part of kind after the first; empty if unknown
	properties node
}

// name returns the last name.
func (r *resource) name() string {
	if len(r.names) == 0 {
		return ""
	}
	return r.names[len(r.names)-1]
}

// parent returns the name of the resource it belongs to; empty if unknown.
func (r *resource) parent() string {
	at := len(r.names) - 2
	if at < 0 || holed(r.names[at]) {
		return ""
	}
	return r.names[at]
}

// resourceOf returns the resource in an object. Children inherit kind and names
// of the resource around them.
func resourceOf(n node, above *resource) *resource {
	r := &resource{node: n, properties: propertiesOf(n)}
	kind, names := "", []string(nil)
	if n.get("id").text() != "" && above == nil {
		kind, names = identityOf(n.get("id").text())
	}
	if kind == "" {
		kind = strings.Trim(strings.ToLower(n.get("type").text()), "/")
		if at := strings.IndexByte(kind, '@'); at >= 0 {
			kind = kind[:at] // written by Bicep
		}
		names = strings.Split(n.get("name").text(), "/")
		if above != nil && kind != "" && !strings.HasPrefix(kind, above.kind+"/") && !strings.Contains(strings.SplitN(kind, "/", 2)[0], ".") {
			kind = above.kind + "/" + kind
		}
		names = inherit(names, kind, above)
	}
	r.kind, r.names = kind, names
	return r
}

// propertiesOf returns the properties of a resource; the az command shows them
// beside its name.
func propertiesOf(n node) node {
	if p := n.get("properties"); p.isObject() || isHole(p.v) {
		return p
	}
	return n
}

// inherit returns all names: one for each part of kind after the first, with
// the first ones from the resource around it, or unknown.
func inherit(names []string, kind string, above *resource) []string {
	want := strings.Count(kind, "/")
	if len(names) >= want {
		return names[len(names)-want:]
	}
	out := make([]string, want)
	if above != nil {
		copy(out, above.names)
	}
	copy(out[want-len(names):], names)
	return out
}

// identityOf splits a resource id into its parts; kind is empty if it is not
// valid.
func identityOf(id string) (kind string, names []string) {
	at := strings.LastIndex(strings.ToLower(id), "/providers/")
	if at < 0 {
		return "", nil
	}
	parts := strings.Split(strings.Trim(id[at+len("/providers/"):], "/"), "/")
	if len(parts) < 3 || len(parts)%2 == 0 {
		return "", nil
	}
	kind = strings.ToLower(parts[0])
	for i := 1; i < len(parts); i += 2 {
		kind += "/" + strings.ToLower(parts[i])
		names = append(names, unescaped(parts[i+1]))
	}
	return kind, names
}

// lastName returns the last name of a resource id, or the text itself.
func lastName(id string) string {
	return unescaped(id[strings.LastIndexByte(id, '/')+1:])
}

// regions imports the regions of an API Management service as locations. Their
// gateways are nodes here, which register themselves.
func (im *importer) regions(r *resource) {
	im.called(r.name())
	if location := r.get("location").text(); !holed(location) {
		im.primaries[strings.ToLower(r.name())] = location
	}
	im.region(r.node, r.get("location"), r.properties.get("disableGateway"), true)
	others := r.properties.get("additionalLocations")
	im.shaped(others, others.isList(), "a list of regions")
	for _, other := range others.items() {
		im.region(other, other.get("location"), other.get("disableGateway"), false)
	}
	for name, value := range map[string]string{"virtualNetworkType": "Internal", "publicNetworkAccess": "Disabled"} {
		if at := r.properties.get(name); strings.EqualFold(at.text(), value) {
			im.change(at, "%s: reached from inside a network alone in Azure; here by all who reach an address of gateway.listen", value)
		}
	}
	im.ignore(r.node, "the service itself but for its regions: host names, networks and certificates are set at each node here")
}

// region imports one region.
func (im *importer) region(n, name, disabled node, primary bool) {
	switch {
	case im.hole1(n) || im.hole(name) || im.hole(disabled):
		return
	case name.text() == "":
		im.ignore(name, "a region that is not known: want it under locations")
		return
	}
	body := table{{"name", name.text()}}
	if primary && len(im.elements[locations]) == 0 {
		body.set("primary", true)
	}
	if disabled.yes() {
		body.set("disableGateway", true)
	}
	im.size(n, &body)
	im.add(locations, &element{at: n, name: locationKey(name.text()), body: body})
}

// locationKey returns what two spellings of a location have in common.
func locationKey(name string) string { return strings.ToLower(strings.ReplaceAll(name, " ", "")) }

// size converts the number of nodes of a region and their zones.
func (im *importer) size(n node, body *table) {
	capacity, ok := wholeOf(n.get("sku").get("capacity").v)
	if why := holeIn(n.get("sku").v); why != "" {
		im.change(n.get("sku"), "the capacity is not known (%s): taken for 1", printable(why))
	}
	if !ok || capacity < 1 {
		capacity = 1
	}
	body.set("sku", table{{"capacity", capacity}})
	if zones := n.get("zones"); holeIn(zones.v) != "" {
		im.change(zones, "the zones are not known (%s): none are stated", printable(holeIn(zones.v)))
	} else if len(zones.items()) > 0 {
		body.set("zones", each(keepText)(im, zones))
	}
}
