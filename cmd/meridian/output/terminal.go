package output

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
	"golang.org/x/sys/unix"
)

// isTerminalControl reports whether a character can control a terminal, or reorder the text around it.
func isTerminalControl(r rune) bool {
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
}

// Sanitize replaces control characters with spaces, so that user-supplied text cannot
// send escape sequences to the terminal or break a table.
func Sanitize(text string) string {
	return strings.Map(func(r rune) rune {
		if isTerminalControl(r) {
			return ' '
		}
		return r
	}, text)
}

// escapeControls writes control characters as in a JSON string, except for tabs and line ends.
func escapeControls(text []byte) (out []byte) {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if layout := r == '\t' || r == '\n' || bytes.HasPrefix(text, []byte("\r\n")); isTerminalControl(r) && !layout {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	return out
}

// marshalYAML encodes a document so that escapeControls does not change its values.
func marshalYAML(plain any) ([]byte, error) {
	data, err := yaml.Marshal(plain)
	if err != nil || len(escapeControls(data)) == len(data) {
		return data, err
	}
	var root yaml.Node
	if err := yaml.Unmarshal(data, &root); err != nil {
		return nil, err
	}
	quoteControls(&root)
	return yaml.Marshal(&root)
}

// quoteControls gives strings with control characters the only style that has escapes.
func quoteControls(n *yaml.Node) {
	if strings.ContainsFunc(n.Value, isTerminalControl) {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteControls(child)
	}
}

// DefaultWidth is the number of columns to assume if the terminal does not report its
// size.
const DefaultWidth = 100

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, is := w.(*os.File)
	if !is {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// useColor reports whether output to w should be colored (see no-color.org).
func useColor(w io.Writer) bool {
	return os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && IsTerminal(w)
}

// TerminalWidth returns the number of columns of w. COLUMNS takes precedence over the
// size that the terminal reports. If w is not a terminal, the result is 0, which
// disables truncation and wrapping.
func TerminalWidth(w io.Writer) int {
	if !IsTerminal(w) {
		return 0
	}
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
		return n
	}
	if size, err := unix.IoctlGetWinsize(int(w.(*os.File).Fd()), unix.TIOCGWINSZ); err == nil && size.Col > 0 {
		return int(size.Col)
	}
	return DefaultWidth
}

// IsInteractive reports whether all streams are terminals. Unlike IsTerminal, it rejects other
// character devices, because scripts often redirect to /dev/null.
func IsInteractive(streams ...any) bool {
	return !slices.ContainsFunc(streams, func(stream any) bool {
		f, isFile := stream.(*os.File)
		if !isFile {
			return true
		}
		_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
		return err != nil
	})
}

// ShellWord formats text as one word of a shell command, with quotes only if it needs them.
func ShellWord(text string) string {
	if strings.Trim(strings.ToLower(text), "abcdefghijklmnopqrstuvwxyz0123456789/._-:") == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
