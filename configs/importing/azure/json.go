package azure

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"meridian/configs/importing"
)

// Limits for an input file.
const (
	maxSource = 16 << 20 // bytes
	maxDepth  = 100      // levels of nesting
)

// isYAML reports whether a file is in YAML by its name.
func isYAML(name string) bool {
	name = strings.ToLower(name)
	return strings.HasSuffix(name, ".yaml") || strings.HasSuffix(name, ".yml")
}

// parse reads a document: JSON, or YAML if that is allowed.
func (im *importer) parse(data []byte, mayBeYAML bool) (any, error) {
	if mayBeYAML && im.fromYAML != nil {
		converted, err := im.fromYAML(data)
		if err == nil {
			data = converted
		} else if !bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
			return nil, err
		}
	}
	return parse(data)
}

// parse parses JSON as leniently as Resource Manager does. It accepts comments, line
// breaks inside strings, and trailing commas.
func parse(data []byte) (any, error) {
	if len(data) > maxSource {
		return nil, fmt.Errorf("the document has %d bytes; the limit is %d", len(data), maxSource)
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff")) // of a definition inside
	number := 0
	for line := range bytes.Lines(data) {
		if number++; !utf8.Valid(line) {
			return nil, fmt.Errorf("line %d is not valid UTF-8; save the file as UTF-8, not in a code page such as Windows-1252", number)
		}
	}
	plain, depth := plainJSON(data)
	if depth > maxDepth {
		return nil, fmt.Errorf("values are nested %d levels deep; the limit is %d", depth, maxDepth)
	}
	decoder := json.NewDecoder(bytes.NewReader(plain))
	decoder.UseNumber()
	var out any
	if err := decoder.Decode(&out); err != nil {
		return nil, cmp.Or(pastedCause(data, plain, err), notJSON(plain, err))
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, cmp.Or(pastedCause(data, plain, err), errors.New("invalid JSON: unexpected data after the top-level value"))
	}
	return out, nil
}

// notJSON adds the place to an error of the JSON parser.
func notJSON(data []byte, err error) error {
	var syntax *json.SyntaxError
	switch {
	case len(bytes.TrimSpace(data)) == 0:
		return errors.New("invalid JSON: the document is empty")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("invalid JSON: the document ends in the middle of a value")
	case !errors.As(err, &syntax):
		return fmt.Errorf("invalid JSON: %w", err)
	}
	before := data[:min(int(syntax.Offset), len(data))]
	line := bytes.Count(before, []byte("\n")) + 1
	return fmt.Errorf("invalid JSON on line %d: %w", line, err)
}

// plainJSON replaces comments by blanks and escapes line ends and tabs inside
// strings; depth is the nesting of brackets.
func plainJSON(data []byte) (out []byte, depth int) {
	escapes := strings.NewReplacer("\n", `\n`, "\r", `\r`, "\t", `\t`)
	out = make([]byte, 0, len(data))
	level := 0
	for i := 0; i < len(data); {
		c := data[i]
		switch c {
		case '"':
			end := stringEnd(data, i)
			out = append(out, escapes.Replace(string(data[i:end]))...)
			i = end
			continue
		case '/':
			if end := commentEnd(data, i); end > i {
				out = append(out, bytes.Repeat([]byte("\n"), bytes.Count(data[i:end], []byte("\n")))...)
				out = append(out, ' ')
				i = end
				continue
			}
		case '{', '[':
			level++
			depth = max(depth, level)
		case '}', ']':
			level--
			dropComma(out)
		}
		out = append(out, c)
		i++
	}
	return out, depth
}

// dropComma replaces a comma after the last entry by a blank: Resource Manager
// accepts it.
func dropComma(out []byte) {
	before, found := bytes.CutSuffix(bytes.TrimRight(out, " \t\r\n"), []byte(","))
	value := bytes.TrimRight(before, " \t\r\n")
	if found && len(value) > 0 && !bytes.ContainsAny(value[len(value)-1:], "[{,:") {
		out[len(before)] = ' '
	}
}

// stringEnd returns the offset after the string that begins at start.
func stringEnd(data []byte, start int) int {
	for i := start + 1; i < len(data); i++ {
		switch data[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(data)
}

// commentEnd returns the offset after a comment; start if there is none.
func commentEnd(data []byte, start int) int {
	rest, length := data[start:], 0
	switch {
	case bytes.HasPrefix(rest, []byte("//")):
		length = bytes.IndexByte(rest, '\n')
	case bytes.HasPrefix(rest, []byte("/*")):
		if length = bytes.Index(rest, []byte("*/")); length >= 0 {
			length += 2
		}
	}
	if length < 0 {
		return len(data)
	}
	return start + length
}

// Short names for the types that the service document is built from.
type (
	table  = importing.Table
	member = importing.Member
)
