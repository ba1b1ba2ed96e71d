package scope

import (
	"encoding/json"
	"regexp"
	"strings"

	"meridian/configs"
	"meridian/configs/yamldoc"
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
func (x *Index) addDocument(b *configs.Bundle) {
	for _, f := range b.Files {
		x.content[file.named(f.Name)] = string(f.Data)
	}
	lists := map[string]kind{
		"profiles": profile, "apis": api, "backends": backend, "namedValues": namedValue,
		"fragments": fragment, "products": product, "clientCertificates": certificate,
	}
	r := documentReader{x, regexp.MustCompile(`\{\{([^{}]+)\}\}`)}
	for _, s := range b.Sections() {
		k, isList := lists[s.Key]
		if !isList {
			r.add(section.named(s.Key), s.JSON)
			continue
		}
		for _, entry := range s.Entries {
			name := yamldoc.EntryName(entry)
			if k == profile {
				name = ProfileName(x.service, name)
			}
			r.add(k.named(name), entry)
		}
	}
}

func (r documentReader) add(o object, text string) {
	r.index.content[o] += text // names that fold to the same must not hide each other
	if mayHaveReferences(text) {
		var value any
		_ = json.Unmarshal([]byte(text), &value) // the bundle has encoded it
		r.walk(o, "", value)
	}
}

// mayHaveReferences saves decoding most entries of a canonical document.
func mayHaveReferences(text string) bool {
	for end := 1; end < len(text); end++ {
		if text[end] != ':' || text[end-1] != '"' {
			continue
		}
		if key := text[strings.LastIndexByte(text[:end-1], '"')+1 : end-1]; referencedBy(key) != "" {
			return true
		}
	}
	return strings.Contains(text, "{{")
}

// referencedBy returns the kind of object that a key names, or "".
func referencedBy(field string) kind {
	switch field {
	case "secret", "passwordSecret":
		return secret
	case "clientCertificate", "certificateIds", "certificate":
		return certificate
	case "file", "caFile", "crlFile", "roots", "latency":
		return file
	}
	return ""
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
	switch referencedBy(field) {
	case secret:
		x.link(from, secret.named(text))
	case certificate:
		x.link(from, x.certificate(text))
	case file:
		values = append(values, policy.NamedValues([]byte(x.content[file.named(text)]))...)
		x.link(from, file.named(text))
	default:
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
