package azure

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"meridian/configs/importing"
)

// PlaceholderZone is the default zone.
const PlaceholderZone = "gtm.example.com"

// maxRounds limits how often the document is validated. Each round removes the elements
// that were rejected.
const maxRounds = 100

// finish builds the service document and removes whatever Check rejects, until the
// remainder is valid.
func (im *importer) finish(o Options) *importing.Result {
	d := &draft{importer: im, options: o}
	d.name()
	for range maxRounds {
		d.cascade()
		document, files := d.document()
		problems := o.Check(document, files)
		if len(problems) == 0 {
			return d.result(document, files)
		}
		if !d.removeRejected(problems) {
			for _, p := range problems {
				im.refuse(node{file: "service document"}, "%s: %s", cmp.Or(p.File, p.Path), p.Message)
			}
			break
		}
	}
	return d.result(nil, nil)
}

// draft is a service document under construction.
type draft struct {
	*importer
	options Options
	live    map[section][]*element // the elements that have not been refused, in document order
	parts   map[*element][]*element
}

// name sets the name of the service.
func (d *draft) name() {
	name := cmp.Or(d.options.Name, d.service, "imported")
	name = strings.Trim(regexp.MustCompile(`[^a-z0-9-]+`).ReplaceAllString(strings.ToLower(name), "-"), "-")
	d.options.Name = cmp.Or(strings.Trim(name[:min(len(name), 63)], "-"), "imported")
	d.options.Zone = cmp.Or(d.options.Zone, PlaceholderZone)
}

// noteMissingBackends adds a note for each API that has no backend.
func (d *draft) noteMissingBackends() {
	chosen := func(list []*element) bool {
		return slices.ContainsFunc(list, func(e *element) bool {
			return e.file != nil && regexp.MustCompile(`<(set-backend-service|return-response|mock-response)\b`).Match(e.file.Data)
		})
	}
	if chosen(slices.Concat(d.live[policies], d.live[fragments])) {
		return
	}
	var byProduct []*element // APIs whose backend a product's policies choose
	for _, p := range d.live[products] {
		if chosen([]*element{p}) {
			byProduct = append(byProduct, d.apisOf(p)...)
		}
	}
	for _, e := range d.live[apis] {
		if e.body.Get("serviceUrl") == nil && !slices.Contains(byProduct, e) && !chosen(append([]*element{e}, d.parts[e]...)) {
			d.refuse(e.at, "API %q has no backend, so its requests will fail with status 500; add a serviceUrl, a set-backend-service policy, or gateway.backend in the node files", e.name)
		}
	}
}

// cascade refuses everything that depends on something refused.
func (d *draft) cascade() {
	if !d.options.WithoutPolicies {
		d.unguardedProducts()
		d.unguarded()
	}
	for _, e := range slices.Concat(d.elements[apis], d.elements[profiles]) {
		left := slices.ContainsFunc(e.parts, func(part *element) bool { return part.refusal == "" })
		if len(e.parts) > 0 && !left {
			d.drop(e, "all of its operations or endpoints were refused")
		}
	}
}

// unguarded refuses the APIs and operations whose policies are refused.
func (d *draft) unguarded() {
	global := slices.ContainsFunc(d.elements[policies], func(e *element) bool { return e.refusal != "" })
	for _, e := range d.elements[apis] {
		if global {
			d.drop(e, "the global policy was refused")
		}
		for _, one := range append([]*element{e}, e.parts...) {
			if one.policyRefused {
				d.drop(one, "its policy document was refused")
			}
			if one != e && one.refusal != "" && !one.isBlocked() && (one.policyRefused || one.file != nil) {
				d.drop(e, "the requests of its refused operation "+one.name+" could match another one, without their policies")
			}
		}
	}
}

// drop removes an element with a note.
func (d *draft) drop(e *element, why string) {
	if e.refusal != "" {
		return
	}
	e.refusal = why
	d.refuse(e.at, "%s: %s", cmp.Or(e.name, "it"), why)
}

// document returns the service document of what is left, as JSON, and its files.
func (d *draft) document() ([]byte, []importing.File) {
	d.live, d.parts = map[section][]*element{}, map[*element][]*element{}
	var files []importing.File
	doc := table{{"name", d.options.Name}, {"zone", d.options.Zone}, {"nameServers", []any{
		table{{"name", "ns1." + d.options.Zone}, {"addresses", []any{"192.0.2.1"}}},
		table{{"name", "ns2." + d.options.Zone}, {"addresses", []any{"198.51.100.1"}}},
	}}}
	for _, to := range []section{locations, clientCertificates, clientAuth, backends, namedValues, fragments, policies, apis, products, profiles, scaled} {
		var list []any
		for _, e := range d.elements[to] {
			if e.refusal == "" {
				d.live[to] = append(d.live[to], e)
				list = append(list, d.body(to, e, &files))
			}
		}
		switch {
		case (to == policies || to == clientAuth) && len(list) > 0:
			doc.Set(string(to), list[0])
		case len(list) > 0:
			doc.Set(string(to), list)
		}
	}
	if len(d.live[profiles]) > 0 && len(d.live[locations])+len(d.live[apis]) == 0 {
		doc.Set("generatedNames", "used") // locations that are added for name servers must not create a service
	}
	data, err := json.Marshal(doc)
	if err != nil {
		return nil, nil
	}
	slices.SortFunc(files, func(a, b importing.File) int { return cmp.Compare(a.Name, b.Name) })
	return data, files
}

// body returns an element in the form of the document.
func (d *draft) body(to section, e *element, files *[]importing.File) table {
	out := e.body
	if to == products {
		out = d.withAPIs(e)
	}
	if e.file != nil {
		*files = append(*files, *e.file)
		switch to {
		case policies:
			out = table{{"file", e.file.Name}}
		case apis, products, profiles:
			out = append(slices.Clip(out), member{"policies", table{{"file", e.file.Name}}})
		}
	}
	var list []any
	for _, part := range e.parts {
		if part.refusal == "" {
			d.parts[e] = append(d.parts[e], part)
			list = append(list, d.body(apis, part, files))
		} else if to == apis && part.isBlocked() {
			d.parts[e] = append(d.parts[e], part)
			list = append(list, blockedOperation(part, files))
		}
	}
	if len(list) > 0 {
		key := map[section]string{apis: "operations", profiles: "endpoints"}[to]
		out = append(slices.Clip(out), member{key, list})
	}
	return out
}

// isBlocked reports whether a refused operation stays in the document, so that its requests get an error
// instead of matching another operation.
func (e *element) isBlocked() bool {
	return !e.unmatchable && e.body.Text("method") != "" && e.body.Text("urlTemplate") != ""
}

func blockedOperation(e *element, files *[]importing.File) table {
	const name = "policies/not-imported.xml"
	const text = `<inbound>
  <base />
  <return-response>
    <set-status code="403" reason="Forbidden" />
    <set-body>This operation is not available.</set-body>
  </return-response>
</inbound>
`
	if !slices.ContainsFunc(*files, func(f importing.File) bool { return f.Name == name }) {
		*files = append(*files, importing.File{Name: name, Data: []byte(text)})
	}
	return table{
		{"name", e.name},
		{"method", e.body.Text("method")},
		{"urlTemplate", e.body.Text("urlTemplate")},
		{"policies", table{{"file", name}}},
	}
}

// removeRejected refuses the elements that the problems refer to, and reports whether
// there were any.
func (d *draft) removeRejected(problems []importing.Problem) bool {
	progress := false
	for _, p := range problems {
		for _, e := range d.about(p) {
			if p.File == "" && e.isBlocked() { // its name, method or template is invalid
				e.unmatchable, progress = true, true
			}
			if e.refusal != "" {
				continue
			}
			progress = true
			whole := e.body.Get("file") == nil && len(e.body) > 0 // it has other content besides its policies
			if d.options.WithoutPolicies && p.File != "" && e.file != nil && whole {
				d.refuse(e.at, "%s is imported without its policies because of an error in %s: %s", e.name, p.File, p.Message)
				d.unused = append(d.unused, *e.file)
				e.file = nil
				continue
			}
			d.drop(e, cmp.Or(p.File, p.Path)+": "+p.Message)
		}
	}
	return progress
}

// about returns the elements that a problem refers to.
func (d *draft) about(p importing.Problem) []*element {
	if p.File != "" {
		return d.withFile(p.File)
	}
	match := regexp.MustCompile(`^(\w+)(?:\[(\d+)\])?(?:\.(?:operations|endpoints)\[(\d+)\])?`).FindStringSubmatch(p.Path)
	if match == nil {
		return nil
	}
	e := entry(d.live[section(match[1])], cmp.Or(match[2], "0"))
	if e == nil {
		return nil
	}
	if part := entry(d.parts[e], match[3]); part != nil {
		return []*element{part}
	}
	return []*element{e}
}

// withFile returns the elements whose file it is.
func (d *draft) withFile(name string) []*element {
	var out []*element
	for _, list := range d.live {
		for _, e := range list {
			for _, one := range append([]*element{e}, d.parts[e]...) {
				if one.file != nil && one.file.Name == name {
					out = append(out, one)
				}
			}
		}
	}
	return out
}

// entry returns the element at an index that a path has.
func entry(list []*element, index string) *element {
	i, err := strconv.Atoi(index)
	if err != nil || i >= len(list) {
		return nil
	}
	return list[i]
}

// result returns the result of the import.
func (d *draft) result(document []byte, files []importing.File) *importing.Result {
	if len(d.live[locations])+len(d.live[backends])+len(d.live[apis])+len(d.live[profiles]) == 0 {
		document, files = nil, nil
	} else if document != nil {
		d.addFinalNotes()
	}
	out := &importing.Result{
		Document: document, Files: files, Changed: byFile(d.changed), Ignored: byFile(d.ignored), Refused: byFile(d.refused), Unused: d.unused,
		Locations: len(d.live[locations]), Backends: len(d.live[backends]), APIs: len(d.live[apis]), Profiles: len(d.live[profiles]),
		Autoscale: len(d.live[scaled]),
	}
	for _, e := range d.live[apis] {
		out.Operations += len(slices.DeleteFunc(slices.Clone(d.parts[e]), func(part *element) bool { return part.refusal != "" }))
	}
	for _, list := range d.elements {
		for _, e := range list {
			for _, one := range append([]*element{e}, e.parts...) {
				if one.file != nil && (one.refusal != "" || e.refusal != "") {
					out.Unused = append(out.Unused, *one.file)
				}
			}
		}
	}
	slices.SortFunc(out.Unused, func(a, b importing.File) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// addFinalNotes adds notes about placeholders in the document, and about APIs that
// match different requests than they do in Azure.
func (d *draft) addFinalNotes() {
	at := node{file: "service.yaml"}
	if d.options.Zone == PlaceholderZone {
		d.change(at, "zone %s is a placeholder; replace it with the zone that you delegate to the service", PlaceholderZone)
	}
	d.change(at, "nameServers contains placeholders; meridian init --from replaces them")
	d.noteMissingBackends()
	d.noteKeys(at)
	for _, e := range d.live[apis] {
		if len(e.parts) == 0 {
			d.change(e.at, "the input files define no operations for API %q, so it accepts every method and every path under its base path", e.name)
		}
	}
}
