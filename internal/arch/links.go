package arch

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// checkLinks checks the links of all pages to files and headings, and the pages
// that code, messages and scripts refer to.
func checkLinks(t *Tree) []Finding {
	named := regexp.MustCompile(`\b((?:docs/[a-zA-Z/-]+|README|ARCHITECTURE|CONTRIBUTING|SECURITY)\.md)(#[\w-]+)?`)
	quoted := regexp.MustCompile("`([a-z0-9_/]+/[a-z0-9_-]+\\.(?:go|md))(#[\\w-]+)?`")
	linked := regexp.MustCompile(`\]\(([^)\s:#]*)(#[^)\s]+)?\)`)
	var out []Finding
	follow := func(from string, data []byte, re *regexp.Regexp, base string) {
		for i, line := range bytes.Split(data, []byte("\n")) {
			for _, m := range re.FindAllSubmatch(line, -1) {
				target := path.Join(base, string(m[1]))
				if len(m[1]) == 0 {
					target = from
				}
				if problem := t.missing(target, strings.TrimPrefix(string(m[2]), "#")); problem != "" {
					out = append(out, Finding{Path: from, Line: i + 1, What: problem})
				}
			}
		}
	}
	for _, f := range t.Files {
		follow(f.Path, f.src, named, "")
	}
	for _, text := range t.Texts {
		if path.Ext(text.Path) == ".md" {
			follow(text.Path, text.Data, linked, path.Dir(text.Path))
			follow(text.Path, text.Data, quoted, "")
		} else {
			follow(text.Path, text.Data, named, "")
		}
	}
	return out
}

// missing returns what is wrong with a link to a file and, unless that is "",
// to a heading in it. It returns "" for a valid link.
func (t *Tree) missing(file, heading string) string {
	if _, err := fs.Stat(t.root, file); err != nil {
		return "links to " + file + ", which does not exist"
	}
	if heading == "" {
		return ""
	}
	data, err := fs.ReadFile(t.root, file)
	if err != nil || !slices.Contains(anchors(string(data)), heading) {
		return "links to #" + heading + ", which is no heading of " + file
	}
	return ""
}

// anchors returns the names under which GitHub shows the headings of a page.
func anchors(page string) []string {
	var out []string
	code := false
	for line := range strings.Lines(page) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			code = !code
		}
		text := strings.TrimLeft(line, "#")
		if code || text == line || !strings.HasPrefix(text, " ") {
			continue
		}
		name := strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, strings.TrimSpace(text))
		unique := name
		for n := 1; slices.Contains(out, unique); n++ {
			unique = fmt.Sprintf("%s-%d", name, n)
		}
		out = append(out, unique)
	}
	return out
}
