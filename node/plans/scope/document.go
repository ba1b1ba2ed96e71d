package scope

import (
	"encoding/json"
	"regexp"
	"strings"

	"meridian/configs"
	"meridian/gateway/policy"
)

// documentReader finds references by their keys, wherever they are in the document. A new
// section therefore keeps its secrets and files without being listed here.
type documentReader struct {
	index      *Index
	namedValue *regexp.Regexp
}

// addDocument adds the objects of a bundle, and their references to secrets, named values,
// certificates and files.
func (x *Index) addDocument(b *configs.Bundle) error {
	for _, f := range b.Files {
		x.content[file.named(f.Name)] = string(f.Data)
	}
	var sections map[string]json.RawMessage
	if err := json.Unmarshal(b.Document, &sections); err != nil {
		return err
	}
	lists := map[string]kind{
		"profiles": profile, "apis": api, "backends": backend, "namedValues": namedValue,
		"fragments": fragment, "products": product, "clientCertificates": certificate,
	}
	r := documentReader{x, regexp.MustCompile(`\{\{([^{}]+)\}\}`)}
	for name, text := range sections {
		var err error
		if k, isList := lists[name]; isList {
			err = r.addList(k, text)
		} else {
			err = r.add(section.named(name), text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r documentReader) addList(k kind, text []byte) error {
	var items []json.RawMessage
	if err := json.Unmarshal(text, &items); err != nil {
		return err
	}
	for _, item := range items {
		var head struct{ Name string }
		if err := json.Unmarshal(item, &head); err != nil {
			return err
		}
		if k == profile {
			head.Name = ProfileName(r.index.service, head.Name)
		}
		if err := r.add(k.named(head.Name), item); err != nil {
			return err
		}
	}
	return nil
}

func (r documentReader) add(o object, text []byte) error {
	var value any
	err := json.Unmarshal(text, &value)
	r.index.content[o] += string(text) // names that fold to the same must not hide each other
	r.walk(o, "", value)
	return err
}

func (r documentReader) walk(from object, field string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for field, inner := range v {
			r.walk(from, field, inner)
		}
	case []any:
		for _, inner := range v {
			r.walk(from, field, inner)
		}
	case string:
		r.addReferences(from, field, v)
	}
}

func (r documentReader) addReferences(from object, field, text string) {
	x := r.index
	var values []string
	for _, match := range r.namedValue.FindAllStringSubmatch(text, -1) {
		values = append(values, strings.TrimSpace(match[1]))
	}
	switch field {
	case "secret", "passwordSecret":
		x.link(from, secret.named(text))
	case "clientCertificate", "certificateIds", "certificate":
		x.link(from, x.certificate(text))
	case "file", "caFile", "crlFile", "roots", "latency":
		values = append(values, policy.NamedValues([]byte(x.content[file.named(text)]))...)
		x.link(from, file.named(text))
	}
	for _, name := range values {
		x.link(from, namedValue.named(name))
		if field == "value" && (from.kind == profile || from.kind == backend) && isLiquidVariable(name) {
			x.link(from, computed.named(string(namedValue))) // a probe's header is not a Liquid template
		}
	}
}

// certificate resolves the name, ID or thumbprint of a client certificate.
func (x *Index) certificate(reference string) object {
	if c := x.service.MutualTLS.Find(reference); c != nil {
		return certificate.named(c.Name)
	}
	return computed.named(string(certificate)) // it may match once a secret is set
}
