package azure

import (
	"path"
	"path/filepath"
	"strings"
)

// Extractors of API Management write a folder for each object: its description
// in NAMEInformation.json, its policies in policy.xml, its definition in
// specification.json or .yaml beside that.
//
//	policy.xml
//	apis/NAME/apiInformation.json, specification.yaml, policy.xml
//	apis/NAME/operations/NAME/policy.xml
//	policy fragments/NAME/policyFragmentInformation.json, policy.xml
//	products/NAME/productInformation.json, policy.xml, apis.json

// isBeside reports whether a file belongs to the object that another file
// describes.
func isBeside(name string) bool {
	last := strings.ToLower(path.Base(filepath.ToSlash(name)))
	return strings.HasSuffix(last, ".xml") || strings.HasPrefix(last, "specification.")
}

// folder returns the folder of a file, the folder around it, and the name of
// the latter: apis/stock/policy.xml gives apis/stock, apis and "apis".
func folder(file string) (dir, above, kind string) {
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
	}
	if !found || types[last] == "" {
		return ""
	}
	return "Microsoft.ApiManagement/service/" + types[last]
}

// linksBeside reads which APIs belong to a product, from
// products/NAME/apis.json; the lists of other objects there are not used.
func (im *importer) linksBeside(n node) bool {
	dir, _, kind := folder(n.file)
	last := strings.ToLower(path.Base(filepath.ToSlash(n.file)))
	if !n.isList() || n.path != "" || kind != "products" && kind != "apis" && kind != "gateways" {
		return false
	}
	switch last {
	case "apis.json":
		for _, item := range n.items() {
			if kind == "products" {
				p := im.product(path.Base(dir))
				p.apis = append(p.apis, item.get("name").text())
			}
		}
	case "groups.json", "tags.json":
	default:
		return false
	}
	return true
}

// apisIn lists the APIs that files of a folder describe.
func (im *importer) apisIn(dir string) []*element {
	var out []*element
	for _, e := range im.elements[apis] {
		if in, _, _ := folder(e.at.file); in == dir {
			out = append(out, e)
		}
	}
	return out
}

// definitionsBeside adds the operations of definitions to the APIs beside them.
func (im *importer) definitionsBeside() {
	for _, s := range im.beside {
		if strings.HasSuffix(strings.ToLower(s.Name), ".xml") {
			continue
		}
		at := node{file: s.Name}
		dir, _, _ := folder(s.Name)
		owners := im.apisIn(dir)
		if len(owners) != 1 {
			im.ignore(at, "a definition without the API that it is of")
			continue
		}
		if len(owners[0].parts) > 0 {
			continue
		}
		v, err := im.parse(s.Data, isYAML(s.Name))
		im.defines(node{v, s.Name, ""}, err, "", owners[0], true)
	}
}

// policiesBeside adds policy documents to the objects beside them.
func (im *importer) policiesBeside() {
	for _, s := range im.beside {
		if strings.HasSuffix(strings.ToLower(s.Name), ".xml") {
			im.policyBeside(node{file: s.Name}, policyDocument(string(s.Data)))
		}
	}
}

func (im *importer) policyBeside(at node, text string) {
	dir, above, kind := folder(at.file)
	name := path.Base(dir)
	operation := ""
	switch kind {
	case "policy fragments", "policyfragments":
		im.addFragment(at, name, text)
		return
	case "products":
		p := im.product(name)
		p.at, p.text = at, text
		return
	case "operations":
		dir, operation = path.Dir(above), name
	}
	owners := im.apisIn(dir)
	switch {
	case len(owners) == 1:
		im.guard(at, owners[0], operation, text, true)
	case kind != "operations" && kind != "apis" && im.isRoot(dir):
		im.add(policies, &element{at: at, name: "global", file: &File{"policies/global.xml", []byte(text)}})
	default:
		im.refuse(at, "policies without the API that they are of")
		im.keepUnused("policies/"+fileName(name), text)
	}
}

// isRoot reports whether a folder is the one that has the APIs' folders.
func (im *importer) isRoot(dir string) bool {
	for _, e := range im.elements[apis] {
		if _, above, kind := folder(e.at.file); kind == "apis" && path.Dir(above) == dir {
			return true
		}
	}
	return false
}
