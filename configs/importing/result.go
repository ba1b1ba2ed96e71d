package importing

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"meridian/internal/text/escape"
	"meridian/internal/text/shorten"
)

// Source is one input file.
type Source struct {
	Name string // file name, shown in notes
	Data []byte
}

// Check validates a service document, given as JSON, and its files.
type Check func(document []byte, files []File) []Problem

// File is a file that the service document refers to.
type File struct {
	Name string // relative, with slashes
	Data []byte
}

// Problem is a reason why a document cannot be used.
type Problem struct {
	File    string // name of an entry in Result.Files; empty for the service document itself
	Path    string // key path in the document, such as backends[3].url
	Message string // starts with the line and column if File is set
}

// Note is a message about one place in an input file.
type Note struct {
	File    string
	Path    string // "line 7", or a JSON path such as resources[0].properties.url; empty for the whole file
	Message string
}

// String returns the note on one line.
func (n Note) String() string {
	if n.Path == "" {
		return fmt.Sprintf("%s: %s", n.File, n.Message)
	}
	return fmt.Sprintf("%s: %s: %s", n.File, escape.Text(n.Path), n.Message)
}

// Result is the result of an import.
type Result struct {
	Document []byte // JSON that passed the Check; nil if nothing could be imported
	Files    []File // files that the document refers to, sorted by name
	Unused   []File // refused policy documents, for the user to fix by hand

	Changed, Ignored, Refused []Note
	Conflicts                 []Note // with the document to which the import is added

	// Warnings name the groups that would keep sending clients to a dead server, and include those of
	// meridian check. They do not make an import incomplete.
	Warnings []Note

	Input   *Zone   // the input of a DNS import; nil for other imports
	Groups  []Group // record groups of a DNS import, in input order
	Records int     // number of static records in the document

	Locations, Backends, APIs, Operations, Profiles, Autoscale int // counts of what the document contains
}

// Complete reports whether there is a document, and nothing was refused or is unsupported.
func (r *Result) Complete() bool {
	return r.Document != nil && len(r.Refused)+len(r.Conflicts) == 0 &&
		!slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Status == Unsupported })
}

// Status says how faithfully a record group was imported.
type Status string

// The statuses of a record group.
const (
	Exact        Status = "exact"
	Approximated Status = "approximated" // imported, but the answers can differ
	Unsupported  Status = "unsupported"  // not in the document
)

// Group is the report on all DNS records that have the same name and type.
type Group struct {
	Name    string   `json:"name"` // full name with a trailing dot
	Type    string   `json:"type"`
	Status  Status   `json:"status"`
	File    string   `json:"file"`
	Path    string   `json:"path"` // as in Note
	Reasons []string `json:"reasons,omitempty"`
}

// Approximate records a difference from the original. It has no effect on an unsupported group.
func (g *Group) Approximate(format string, args ...any) {
	if g.Status != Unsupported {
		g.Status = Approximated
		g.addReason(fmt.Sprintf(format, args...))
	}
}

// Refuse marks the group as unsupported.
func (g *Group) Refuse(format string, args ...any) {
	if g.Status != Unsupported {
		g.Status, g.Reasons = Unsupported, nil
	}
	g.addReason(fmt.Sprintf(format, args...))
}

func (g *Group) addReason(reason string) {
	if !slices.Contains(g.Reasons, reason) {
		g.Reasons = append(g.Reasons, reason)
	}
}

// Note returns the group and its reasons as a note.
func (g *Group) Note() Note {
	return Note{g.File, g.Path, g.Name + " " + g.Type + ": " + strings.Join(g.Reasons, "; ")}
}

// Printable returns text without control characters, truncated if it is long.
func Printable(text string) string {
	const most = 120
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '?'
		}
		return r
	}, text)
	return shorten.WithEllipsis(text, most)
}

// Locate returns the line of a syntax error at an offset of a JSON text, and an addition to its
// message that quotes the line as escape.Excerpt does.
func Locate(data []byte, offset int) (line int, excerpt string) {
	before := data[:min(max(offset, 0), len(data))]
	start := bytes.LastIndexByte(before, '\n') + 1
	text, _, _ := strings.Cut(string(data[start:]), "\n")
	text = strings.NewReplacer("\t", " ", "\r", "").Replace(text) // both are white space in JSON
	line = 1 + bytes.Count(before, []byte("\n"))
	return line, escape.Excerpt(text, line, 1+utf8.RuneCount(before[start:]))
}
