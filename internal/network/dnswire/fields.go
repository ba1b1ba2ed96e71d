package dnswire

import (
	"fmt"
	"iter"
	"strings"

	"meridian/internal/text/escape"
)

// Entry is a record or directive of a zone file, split into fields but not interpreted. It lets an
// importer read the extensions of other products.
type Entry struct {
	Line     int      // 1-based line on which the entry starts
	Indented bool     // the entry starts with white space, so it has no owner field
	Text     string   // the entry as written
	Fields   []string // with their quotes and escapes, but without parentheses
	Comment  string   // the entry's comments, each with its semicolon
	Problem  string   // set if quotes or parentheses are unbalanced
}

// Entries yields the entries of a zone file. Each has at least one field, or a problem.
func Entries(text string) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for rest, line := text, 1; rest != ""; {
			var e entry
			out := Entry{Line: line, Indented: rest[0] == ' ' || rest[0] == '\t'}
			e, rest, line, out.Problem = nextEntry(rest, line)
			out.Text = e.text
			out.Fields, out.Comment = e.fields()
			if (len(out.Fields) > 0 || out.Problem != "") && !yield(out) {
				return
			}
		}
	}
}

// CheckCharacters returns an error if the entry has anything but ASCII and letters outside its
// quotes and comments. A no-break space or a typographic quote would silently become part of a
// name or of the data.
func (e Entry) CheckCharacters() error {
	for _, field := range e.Fields {
		before, rest, _ := strings.Cut(field, `"`)
		if after := rest[strings.LastIndexByte(rest, '"')+1:]; escape.Needed(before + after) {
			const advice = `retype it, put the text in plain quotes, or write its bytes as \DDD`
			return fmt.Errorf("%.200s has a special character; %s", escape.Quote(field), advice)
		}
	}
	return nil
}

// fields splits the entry into its fields and its comments.
func (e entry) fields() (fields []string, comment string) {
	var s entryScanner
	var comments strings.Builder
	start := 0
	for i := 0; i < len(e.text); i++ {
		from, separator := i, !s.quoted && strings.IndexByte(" \t\r\n();", e.text[i]) >= 0
		if i = s.step(e.text, i); !separator {
			continue
		}
		if from > start {
			fields = append(fields, e.text[start:from])
		}
		if start = i + 1; e.text[from] == ';' {
			comments.WriteString(strings.TrimSpace(e.text[from:start]))
		}
	}
	if start < len(e.text) {
		fields = append(fields, e.text[start:])
	}
	return fields, comments.String()
}

// Resolve parses a name of a zone file. Relative names and @ are resolved against n.
func (n Name) Resolve(text string) (Name, error) {
	if absoluteText(text) {
		return ParseName(text)
	}
	return n.Child(text)
}
