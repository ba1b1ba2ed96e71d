package merge

import (
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/network/dnswire"
)

// mergeRecords keeps the text of a side if that has the right record sets.
func (r *Result) mergeRecords() string {
	if len(r.in.Document.Records().Errors) > 0 { // so that the compiler reports them
		r.Changes = append(r.Changes, api.ObjectDiff{Object: recordsKey, Action: "changed"})
		return r.document.text(recordsKey)
	}
	differs := differingNames(r.in.Document.Records().Records, r.in.Active.Records().Records)
	parsed := map[string][]object{} // many sides have the same records
	for _, s := range []*side{r.document, r.active} {
		parsed[s.zone+s.text(recordsKey)] = s.recordSets(differs, true)
	}
	lists := collect(r, func(_ int, s *side) []object {
		key := s.zone + s.text(recordsKey)
		if _, done := parsed[key]; !done {
			parsed[key] = s.recordSets(differs, true)
		}
		return parsed[key]
	})
	changes, differences := len(r.Changes), len(r.Drift)+len(r.foreign)
	merged := r.mergeList(lists, "", r.mergeCovered)
	switch {
	case len(r.Drift)+len(r.foreign) == differences:
		return r.document.text(recordsKey)
	case len(r.Changes) == changes:
		return r.active.text(recordsKey)
	}
	var lines strings.Builder
	for _, o := range append(r.active.recordSets(differs, false), merged...) {
		lines.WriteString(o.text)
	}
	return encode(lines.String())
}

// differingNames returns the names whose records differ between two lists. A zone can have 100,000, of which
// a change touches few.
func differingNames(a, b []dnswire.Record) map[dnswire.Name]bool {
	content := func(r dnswire.Record) dnswire.Record {
		return dnswire.Record{Name: r.Name, Type: r.Type, TTL: r.TTL, Wire: r.Wire}
	}
	a, b = trimCommon(a, b, func(x, y dnswire.Record) bool { return content(x) == content(y) })
	balance, names := map[dnswire.Record]int{}, map[dnswire.Name]bool{}
	for _, r := range a {
		balance[content(r)]++
	}
	for _, r := range b {
		balance[content(r)]--
	}
	for r, n := range balance {
		if n != 0 {
			names[r.Name] = true
		}
	}
	return names
}

// recordSets returns the sets whose names are listed, or else the others. Each line has its full name and TTL.
func (s *side) recordSets(names map[dnswire.Name]bool, listed bool) (out []object) {
	var file *dnswire.ZoneFile
	if s.bundle != nil {
		file = s.bundle.Records()
	} else if text := s.text(recordsKey); text != "" && len(names) > 0 {
		file = dnswire.ParseZoneFile(decode[string](text), s.Zones, configs.RecordTTL, nil)
	} else {
		return nil
	}
	lines := map[string][]byte{}
	for i := range file.Records {
		r := &file.Records[i]
		if names[r.Name] != listed {
			continue
		}
		name := "recordSet/" + string(configs.CanonicalProfileName(s.zone, string(r.Name))) + ":" + dnswire.TypeName(r.Type)
		if lines[name] == nil {
			out = append(out, object{name: name})
		}
		lines[name] = append(r.AppendHeader(lines[name]), r.Data()+"\n"...)
	}
	for i := range out {
		out[i].text = string(lines[out[i].name])
	}
	return out
}
