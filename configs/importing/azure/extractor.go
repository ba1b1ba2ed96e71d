package azure

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"meridian/configs/importing"
)

// API Management extractors write one directory per object. It contains the object's
// properties in NAMEInformation.json, its policies in policy.xml, and its API
// definition in specification.json or specification.yaml.
//
//	policy.xml
//	apis/NAME/apiInformation.json, specification.yaml, policy.xml
//	apis/NAME/operations/NAME/policy.xml
//	policy fragments/NAME/policyFragmentInformation.json, policy.xml
//	products/NAME/productInformation.json, policy.xml, apis.json

// isCompanion reports whether a file is a policy or an API definition, which belongs to
// the object described by another file in the same directory.
func isCompanion(name string) bool {
	last := strings.ToLower(path.Base(filepath.ToSlash(name)))
	return strings.HasSuffix(last, ".xml") || strings.HasPrefix(last, "specification.")
}

// directories returns the directory of a file, its parent, and the parent's base name.
// For apis/stock/policy.xml they are apis/stock, apis and "apis".
func directories(file string) (dir, above, kind string) {
	dir = path.Dir(path.Clean(filepath.ToSlash(file)))
	above = path.Dir(dir)
	return dir, above, strings.ToLower(path.Base(above))
}

// kindOfFile returns the type of the object that a file of an extractor
// describes; empty if it describes none.
func kindOfFile(file string) string {
	last, found := strings.CutSuffix(strings.ToLower(path.Base(filepath.ToSlash(file))), "information.json")
	types := map[string]string{
		"api": "apis", "backend": "backends", "namedvalue": "namedValues", "policyfragment": "policyFragments", "product": "products",
		"versionset": "apiVersionSets", "logger": "loggers", "tag": "tags", "gateway": "gateways", "diagnostic": "diagnostics",
		"group": "groups", "subscription": "subscriptions",

		// These do not affect requests.
		"productgroup": "products/groups", "producttag": "products/tags", "apitag": "apis/tags", "apirelease": "apis/releases",
		"apidiagnostic": "apis/diagnostics", "tagapi": "tags/apiLinks", "tagproduct": "tags/productLinks", "gatewayapi": "gateways/apis",
	}
	if !found || types[last] == "" {
		return ""
	}
	return "Microsoft.ApiManagement/service/" + types[last]
}

// isIgnoredFile reports whether a file of an extractor describes an object that is not imported. Its
// content does not matter, and is often just {}.
func (im *importer) isIgnoredFile(file string) bool {
	kind := strings.ToLower(kindOfFile(file))
	return kind != "" && im.reader(kind) == nil
}

// companionLinks reads products/NAME/apis.json, which lists the APIs of a product, and
// skips the other link lists of an extractor. It reports whether n is such a list.
func (im *importer) companionLinks(n node) bool {
	dir, above, kind := directories(n.file)
	last := strings.ToLower(path.Base(filepath.ToSlash(n.file)))
	if last == "productapiinformation.json" && kind == "apis" { // newer extractors write products/NAME/apis/NAME/
		p := im.product(n, path.Base(path.Dir(above)))
		p.apis = append(p.apis, path.Base(dir))
		return true
	}
	if !n.isList() || n.path != "" || kind != "products" && kind != "apis" && kind != "gateways" {
		return false
	}
	switch last {
	case "apis.json":
		for _, item := range n.items() {
			if kind == "products" {
				p := im.product(n, path.Base(dir))
				p.apis = append(p.apis, item.get("name").text())
			}
		}
	case "groups.json", "tags.json":
	default:
		return false
	}
	return true
}

// apisIn lists the APIs that are defined by files in dir.
func (im *importer) apisIn(dir string) []*element {
	return slices.DeleteFunc(slices.Clone(im.elements[apis]), func(e *element) bool {
		in, _, _ := directories(e.at.file)
		return in != dir
	})
}

// companionDefinitions adds the operations from each API definition file to the API in
// the same directory.
func (im *importer) companionDefinitions() {
	for _, s := range im.companions {
		if strings.HasSuffix(strings.ToLower(s.Name), ".xml") {
			continue
		}
		at := node{file: s.Name}
		dir, _, _ := directories(s.Name)
		owners := im.apisIn(dir)
		if len(owners) != 1 {
			im.ignore(at, "this API definition does not belong to exactly one imported API")
			continue
		}
		if len(owners[0].parts) > 0 {
			continue
		}
		v, err := im.parse(s.Data, isYAML(s.Name))
		im.applyDefinition(node{v, s.Name, ""}, err, "", owners[0], true)
	}
}

// companionPolicies adds each policy file to the object in the same directory.
func (im *importer) companionPolicies() {
	for _, s := range im.companions {
		if strings.HasSuffix(strings.ToLower(s.Name), ".xml") {
			im.companionPolicy(node{file: s.Name}, policyDocument(string(s.Data)))
		}
	}
}

func (im *importer) companionPolicy(at node, text string) {
	dir, above, kind := directories(at.file)
	name := path.Base(dir)
	operation := ""
	switch kind {
	case "policy fragments", "policyfragments":
		im.addFragment(at, name, text)
		return
	case "products":
		im.setProductPolicy(at, name, text, true)
		return
	case "operations":
		dir, operation = path.Dir(above), name
	}
	owners := im.apisIn(dir)
	switch {
	case len(owners) == 1:
		im.attachPolicy(at, owners[0], operation, text, true)
	case kind != "operations" && kind != "apis" && im.isRoot(dir):
		im.add(policies, &element{at: at, name: "global", file: &importing.File{Name: "policies/global.xml", Data: []byte(text)}})
	default:
		im.refuse(at, "this policy file does not belong to any imported API")
		im.keepUnused("policies/"+fileName(name), text)
	}
}

// isRoot reports whether dir is the directory that contains apis/.
func (im *importer) isRoot(dir string) bool {
	return slices.ContainsFunc(im.elements[apis], func(e *element) bool {
		_, above, kind := directories(e.at.file)
		return kind == "apis" && path.Dir(above) == dir
	})
}
