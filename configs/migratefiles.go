package configs

import (
	"bytes"
	"regexp"
	"strings"
	"unicode"

	"meridian/routing/geo"
)

// migrateFiles converts the files of a stored plan that this release would refuse. Encodings need no
// migration, because releases that accepted UTF-16 stored it as UTF-8.
func (b *Bundle) migrateFiles() {
	f := b.File(b.doc.Geo.Latency)
	if f == nil {
		return
	}
	if table := migrateLatencyFile(f.Data); !bytes.Equal(table, f.Data) {
		f.Data = table
		b.Hash = hashOf(b.Document, b.Files)
	}
}

// migrateLatencyFile returns the latency table of a stored plan as standard CSV. Releases up to 0.6.0
// also accepted typographic quotes and dashes, stray quotes, invisible characters and full-width
// separators. A table that is valid as it is, or cannot be converted, is returned unchanged.
func migrateLatencyFile(data []byte) []byte {
	isValid := func(table []byte) bool {
		_, err := geo.ParseLatency("", table, nil)
		return err == nil
	}
	isUnusual := func(r rune) bool { return r == '"' || r == '\r' || r > unicode.MaxASCII }
	if !bytes.ContainsFunc(data, isUnusual) || isValid(data) {
		return data
	}
	text := string(data)
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	text = strings.Map(plainCharacter, text)
	for _, separator := range [][2]string{{",", ","}, {";", ";"}, {"\t", "\t"}, {"，", ","}, {"；", ";"}} {
		if table := requoteCells(text, separator[0], separator[1]); isValid(table) {
			return table
		}
	}
	return data
}

// plainCharacter is a mapping for strings.Map that replaces typography in codes and numbers.
func plainCharacter(r rune) rune {
	switch {
	case r == '\r' || unicode.Is(unicode.Cf, r):
		return -1
	case strings.ContainsRune("\u2010\u2011\u2012\u2013\u2014\u2015\u2212•◦▪\uf0b7", r):
		return '-'
	case strings.ContainsRune("‘‚‛′", r):
		return '\''
	}
	return r
}

// requoteCells rewrites a table with standard quoting, and replaces the separator from with to.
func requoteCells(text, from, to string) []byte {
	blanks := `[\pZ` + strings.Trim("\t", from) + `]*`
	content := `(?:"((?:[^"]|"")*)"|"(.*?)"|[“”„]([^“”\n]*)[“”]|([^#\n` + from + `]*))`
	cell := regexp.MustCompile(blanks + content + blanks + `((?:#N/A)?` + from + `|(?:#.*)?(?:\n|$))`)
	commentCell := regexp.MustCompile(blanks + content + blanks + `(` + from + `|# ?|\n|$)`)
	var out bytes.Buffer
	var rewrite func(text string, pattern *regexp.Regexp)
	rewrite = func(text string, pattern *regexp.Regexp) {
		for _, m := range pattern.FindAllStringSubmatch(text, -1) {
			value := strings.ReplaceAll(m[1]+m[2]+m[3], `""`, `"`) + m[4]
			if strings.ContainsAny(value, "\"#\n"+to) {
				value = `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
			}
			if out.WriteString(value); pattern == cell && strings.HasPrefix(m[5], "#") {
				rewrite(m[5], commentCell) // the header may be commented out
			} else {
				out.WriteString(strings.ReplaceAll(m[5], from, to))
			}
		}
	}
	rewrite(text, cell)
	return out.Bytes()
}
