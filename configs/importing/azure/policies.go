package azure

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"meridian/configs/importing"
)

// globalPolicy imports the policy document that applies to all APIs.
func (im *importer) globalPolicy(r *resource) {
	if text, ok := im.policyText(r); ok && text != "" {
		im.add(policies, &element{at: r.node, name: "global", file: &importing.File{Name: "policies/global.xml", Data: []byte(text)}})
	} else if !ok {
		im.add(policies, &element{at: r.node, name: "global", refusal: "refused"})
	}
}

// policyOf imports the policies of an API or of an operation.
func (im *importer) policyOf(r *resource) {
	e := im.owner(r, "policy")
	if e == nil {
		return
	}
	text, ok := im.policyText(r)
	operation := ""
	if strings.HasSuffix(r.kind, "/operations/policies") {
		operation = r.parent()
	}
	im.attachPolicy(r.node, e, operation, text, ok)
}

// attachPolicy attaches a policy document to an API or to one of its operations. If ok
// is false, the operation does not exist or it already has a different policy, the
// element is marked so that it will be refused, because the policy may be what protects
// it.
func (im *importer) attachPolicy(at node, api *element, operation, text string, ok bool) {
	e, file := api, "policies/"+fileName(api.name)
	if operation != "" {
		file += "." + fileName(operation)
		if e = api.find(operation); e == nil {
			im.refuse(at, "this policy belongs to operation %q of API %q, which is not in the input files", importing.Printable(operation), api.name)
			api.policyRefused = true
			im.keepUnused(file, text)
			return
		}
	}
	im.setPolicy(at, e, file, text, ok)
}

// setPolicy gives an element its policy document, or marks its policies as refused.
func (im *importer) setPolicy(at node, e *element, file, text string, ok bool) {
	switch {
	case !ok:
		e.policyRefused = true
	case text != "" && e.file != nil && string(e.file.Data) != text:
		im.refuse(at, "%q already has a different policy document", e.name)
		e.policyRefused = true
		im.keepUnused(file, text)
	case text != "" && e.file == nil:
		e.file = &importing.File{Name: im.freeName(file), Data: []byte(text)}
	}
}

// keepUnused saves a refused policy document so that the user can fix it by hand.
func (im *importer) keepUnused(file, text string) {
	if text != "" {
		im.unused = append(im.unused, importing.File{Name: im.freeName(file), Data: []byte(text)})
	}
}

// find returns a part by its name: in its own spelling, or in the form to which
// API Management normalizes the ids of operations.
func (e *element) find(name string) *element {
	var found []*element
	for _, part := range e.parts {
		if strings.EqualFold(part.name, name) {
			return part
		}
		if normalized(part.name) == normalized(name) {
			found = append(found, part)
		}
	}
	if len(found) != 1 {
		return nil
	}
	return found[0]
}

// normalized returns the id that API Management makes of an operationId: lower
// case, a dash for everything that is no letter or digit, 76 characters.
func normalized(name string) string {
	name = strings.Trim(regexp.MustCompile(`[^a-z0-9]+`).ReplaceAllString(strings.ToLower(name), "-"), "-")
	return name[:min(len(name), 76)]
}

// policyText returns a policy document; ok is false if it is refused.
func (im *importer) policyText(r *resource) (text string, ok bool) {
	p := r.properties
	value, format := p.get("value"), strings.ToLower(p.get("format").text())
	if !value.exists() {
		value, format = p.get("policyContent"), strings.ToLower(p.get("contentFormat").text())
	}
	text = value.text()
	switch trimmed := strings.TrimSpace(text); {
	case im.refuseUnresolved(value):
		return "", false
	case strings.HasSuffix(format, "link") || strings.HasPrefix(trimmed, "http://") || strings.HasPrefix(trimmed, "https://"):
		im.refuse(value, "links to policy documents are not supported; include the document itself")
		return "", false
	case trimmed == "":
		return "", true
	}
	return policyDocument(text), true
}

// policyDocument returns the text of a policy document for its file.
func policyDocument(text string) string {
	return strings.TrimRight(strings.TrimPrefix(text, "\ufeff"), " \t\r\n") + "\n"
}

// fragment imports a policy fragment.
func (im *importer) fragment(r *resource) {
	name, ok := im.resolvedName(r, "fragment")
	if !ok {
		return
	}
	if text, ok := im.policyText(r); ok && text != "" {
		im.addFragment(r.node, name, text)
	}
}

// addFragment adds a policy fragment and its file.
func (im *importer) addFragment(at node, name, text string) {
	file := &importing.File{Name: im.freeName("policies/fragments/" + fileName(name)), Data: []byte(text)}
	im.add(fragments, &element{at: at, name: name, body: table{{"name", name}, {"file", file.Name}}, file: file})
}

// fileName returns a name in a form that is valid as part of a file name.
func fileName(name string) string {
	const most = 100
	out := strings.Trim(regexp.MustCompile(`[^a-zA-Z0-9_-]+`).ReplaceAllString(name, "-"), "-")
	return strings.ToLower(out[:min(len(out), most)])
}

// freeName returns an unused name for a policy file.
func (im *importer) freeName(name string) string { return im.freeFileName(name, ".xml") }

// freeFileName returns the name of a file that no other has.
func (im *importer) freeFileName(name, extension string) string {
	out := name + extension
	for i := 2; im.taken["file/"+out] != nil; i++ {
		out = fmt.Sprintf("%s-%d%s", name, i, extension)
	}
	im.taken["file/"+out] = &element{}
	return out
}

// namedValue imports a named value. Policies refer to it by its display name. Secret
// values are not copied.
func (im *importer) namedValue(r *resource) {
	p := r.properties
	name, ok := im.nameOr(p.get("displayName").text(), r, "named value")
	if !ok {
		return
	}
	body := table{{"name", name}}
	value := p.get("value")
	switch why := firstUnresolved(value.v); {
	case p.get("secret").isTrue() || p.get("keyVault").isObject():
		im.change(r.node, "secret values are not copied; store this one with: meridian secret set %s", secretName(name))
		body.Set("secret", secretName(name))
	case why != "":
		im.change(value, "cannot evaluate the value (%s), so it is imported as a secret; store it with: meridian secret set %s", importing.Printable(why), secretName(name))
		body.Set("secret", secretName(name))
	default:
		body.Set("value", value.text())
	}
	im.add(namedValues, &element{at: r.node, name: name, body: body})
}

// secretName returns the name of a secret for a named value.
func secretName(name string) string {
	const most = 64
	out := strings.Trim(regexp.MustCompile(`[^a-zA-Z0-9._-]+`).ReplaceAllString(name, "-"), "._-")
	return cmp.Or(out[:min(len(out), most)], "value")
}
