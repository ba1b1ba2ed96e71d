package azure

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"meridian/configs/importing"
	"meridian/internal/text/textfile"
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
	if err := textfile.CheckUTF8(data); err != nil {
		return nil, err
	}
	plain, depth := plainJSON(data)
	if depth > maxDepth {
		return nil, fmt.Errorf("values are nested %d levels deep; the limit is %d", depth, maxDepth)
	}
	decoder := json.NewDecoder(bytes.NewReader(plain))
	decoder.UseNumber()
	var out any
	if err := decoder.Decode(&out); err != nil {
		return nil, notJSON(plain, err)
	}
	if rest := bytes.TrimLeft(plain[decoder.InputOffset():], " \t\r\n"); len(rest) > 0 {
		_, near := importing.Locate(plain, len(plain)-len(rest))
		return nil, fmt.Errorf("invalid JSON: unexpected data after the top-level value%s", near)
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
	line, near := importing.Locate(data, int(syntax.Offset)-1)
	return fmt.Errorf("invalid JSON on line %d: %w%s", line, err, near)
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
