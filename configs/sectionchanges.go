package configs

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// section is a top-level key of the document, with the noun for one of its entries.
type section struct{ key, word string }

// GatewayChanges lists the differences in gateway configuration between b and next.
// Each line starts with "-" (removed), "+" (added) or "~" (changed, followed by the
// changed keys). Values are omitted because they may be confidential.
func (b *Bundle) GatewayChanges(next *Bundle) []string {
	out := b.changesOf(next, []section{
		{"apis", "API"},
		{"products", "product"},
		{"listeners", "listener"},
		{"backends", "backend"},
		{"policies", "policies"},
		{"fragments", "fragment"},
		{"namedValues", "named value"},
		{"certificates", "certificates"},
		{"clientCertificates", "client certificate"},
		{"clientAuth", "clientAuth"},
	})
	for _, f := range next.Files {
		if was := b.file(f.Name); was != nil && f.Name != next.doc.Geo.Latency && !bytes.Equal(was.Data, f.Data) {
			out = append(out, "~ policy file "+f.Name)
		}
	}
	return out
}

// OtherChanges is like GatewayChanges for the remaining settings, whose effect a
// comparison of DNS answers may not show.
func (b *Bundle) OtherChanges(next *Bundle) []string {
	out := b.changesOf(next, []section{
		{"hostnames", "hostname"},
		{"dnssec", "dnssec"},
		{"updates", "update key"},
		{"primaryNode", "primaryNode"},
		{"nodeKeys", "node key"},
		{"safety", "safety"},
		{"drills", "drill"},
		{"autoscale", "autoscale setting"},
		{"notifications", "notification"},
	})
	// A missing geo section counts as an empty one, so that the keys are always named.
	if keys := differing(fieldsOf(b.sections()["geo"]), fieldsOf(next.sections()["geo"])); len(keys) > 0 {
		out = append(out, "~ geo: "+strings.Join(keys, ", "))
	}
	return append(out, b.AccessChanges(next)...)
}

// AccessChanges is like GatewayChanges for the access section.
func (b *Bundle) AccessChanges(next *Bundle) (out []string) {
	before, after := fieldsOf(b.sections()["access"]), fieldsOf(next.sections()["access"])
	for _, s := range []section{{"signIn", "access.signIn"}, {"workloads", "workload"}} {
		out = append(out, entryChanges(entriesOf(before[s.key], s.word), entriesOf(after[s.key], s.word))...)
	}
	next.doc.Access.eachCAFile(func(name string, p *path) {
		if was, is := b.file(name), next.file(name); was != nil && is != nil && !bytes.Equal(was.Data, is.Data) {
			out = append(out, "~ "+p.String())
		}
	})
	return out
}

func (b *Bundle) changesOf(next *Bundle, sections []section) (out []string) {
	if b.Hash == next.Hash {
		return nil
	}
	before, after := b.sections(), next.sections()
	for _, s := range sections {
		if !bytes.Equal(before[s.key], after[s.key]) {
			out = append(out, entryChanges(entriesOf(before[s.key], s.word), entriesOf(after[s.key], s.word))...)
		}
	}
	return out
}

// sections returns the top-level values of the document. The result must not be changed.
func (b *Bundle) sections() jsonFields {
	if b.fields.Load() == nil {
		b.fields.Store(new(fieldsOf(b.Document)))
	}
	return *b.fields.Load()
}

// jsonFields are JSON values by name.
type jsonFields map[string]json.RawMessage

// fieldsOf returns the fields of a JSON object; nil for any other value.
func fieldsOf(value json.RawMessage) (fields jsonFields) {
	if json.Unmarshal(value, &fields) != nil {
		return nil
	}
	return fields
}

// entriesOf returns the entries of a list, keyed by word and the entry's name. Any
// other value is returned as a single entry.
func entriesOf(value json.RawMessage, word string) jsonFields {
	if value == nil {
		return nil
	}
	var list []json.RawMessage
	if json.Unmarshal(value, &list) != nil {
		return jsonFields{word: value}
	}
	out := jsonFields{}
	for _, entry := range list {
		var name string
		_ = json.Unmarshal(fieldsOf(entry)["name"], &name) // every entry of a valid document has one
		out[word+" "+name] = entry
	}
	return out
}

// differing lists the names whose values differ, sorted.
func differing(before, after jsonFields) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return bytes.Equal(before[name], after[name]) })
}

func entryChanges(before, after jsonFields) (out []string) {
	for _, name := range differing(before, after) {
		was, is := fieldsOf(before[name]), fieldsOf(after[name])
		switch {
		case after[name] == nil:
			out = append(out, "- "+name)
		case before[name] == nil:
			out = append(out, "+ "+name)
		case is == nil:
			out = append(out, "~ "+name)
		default:
			keys := differing(was, is)
			if at := slices.Index(keys, "operations"); at >= 0 {
				if ops := entryChanges(entriesOf(was["operations"], "operation"), entriesOf(is["operations"], "operation")); len(ops) > 0 {
					keys = slices.Replace(keys, at, at+1, ops...)
				}
			}
			out = append(out, "~ "+name+": "+strings.Join(keys, ", "))
		}
	}
	return out
}
