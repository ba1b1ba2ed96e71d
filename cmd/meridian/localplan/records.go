package localplan

import (
	"maps"
	"regexp"
	"strings"

	"meridian/configs"
	"meridian/internal/network/dnswire"
)

func recordLine(r *dnswire.Record) string { return string(r.AppendHeader(nil)) + r.Data() }

func recordLines(records []dnswire.Record) map[string]bool {
	out := make(map[string]bool, len(records))
	for i := range records {
		out[recordLine(&records[i])] = true
	}
	return out
}

// rewriteRecords returns the records of want, with as much as possible of the text and comments of have.
func rewriteRecords(have, want *configs.Bundle) string {
	text, wanted := have.Decoded().Records, want.Records().Records
	zones := append(want.Zones(), have.Zones()...)
	for range 3 { // a record can inherit its TTL from a line that the previous pass has changed
		old := dnswire.ParseZoneFile(text, zones, configs.RecordTTL, nil).Records
		if maps.Equal(recordLines(old), recordLines(wanted)) {
			return text
		}
		text = replaceRecords(text, old, wanted)
	}
	return want.Decoded().Records
}

// replaceRecords replaces each unwanted record with a missing one of its set, or else deletes it.
// It appends the other missing records.
func replaceRecords(text string, old, wanted []dnswire.Record) string {
	set := func(r *dnswire.Record) string { return string(r.Name) + " " + dnswire.TypeName(r.Type) }
	present, keep, missing := recordLines(old), recordLines(wanted), map[string][]*dnswire.Record{}
	for i := range wanted {
		if r := &wanted[i]; !present[recordLine(r)] {
			missing[set(r)] = append(missing[set(r)], r)
		}
	}
	lines, entries := strings.SplitAfter(strings.TrimSuffix(text, "\n")+"\n", "\n"), map[int]dnswire.Entry{}
	for e := range dnswire.Entries(text) {
		entries[e.Line] = e
	}
	var lastOwner dnswire.Name
	for i := range old {
		r, e := &old[i], entries[old[i].Line]
		if !keep[recordLine(r)] {
			clear(lines[e.Line-1 : e.Line+strings.Count(strings.TrimSuffix(e.Text, "\n"), "\n")])
			if len(missing[set(r)]) == 0 {
				continue
			}
			next := missing[set(r)][0]
			lines[e.Line-1], missing[set(r)], present[recordLine(next)] = replacement(e, r, next), missing[set(r)][1:], true
		}
		if line := &lines[e.Line-1]; r.Name != lastOwner && strings.ContainsAny((*line)[:1], " \t") {
			*line = string(r.Name) + *line // it had inherited the name from a deleted line
		}
		lastOwner = r.Name
	}
	for i := range wanted {
		if line := recordLine(&wanted[i]); !present[line] {
			lines = append(lines, line+"\n")
		}
	}
	return strings.TrimLeft(strings.Join(lines, ""), "\n")
}

// replacement returns the line of a changed record with its comment. If the TTL is the same, only the data changes.
func replacement(e dnswire.Entry, old, next *dnswire.Record) string {
	line := recordLine(next)
	head := regexp.MustCompile(`(?i)^\S*[ \t]+(\w+[ \t]+){0,2}?` + dnswire.TypeName(old.Type) + `[ \t]+`).FindString(e.Text)
	if head != "" && old.TTL == next.TTL {
		line = head + next.Data()
	}
	return strings.TrimSuffix(line+" "+e.Comment, " ") + "\n"
}
