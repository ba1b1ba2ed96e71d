package textfile

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode converts data that starts with a byte-order mark to UTF-8 without the mark. All other
// data is returned unchanged, so binary formats such as DER stay intact. Parsers of text must
// therefore refuse invalid UTF-8, for example with CheckUTF8.
func Decode(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, err
	}
	// The decoder replaces invalid UTF-16 with U+FFFD instead of returning an error.
	if before, _, found := bytes.Cut(text, []byte("\ufffd")); found && !bytes.HasSuffix(data, text) {
		line := 1 + bytes.Count(before, []byte("\n"))
		return nil, fmt.Errorf("line %d is not valid UTF-16; check that the file is complete, or save it as UTF-8", line)
	}
	return text, nil
}

// CheckUTF8 returns an error that names the first line with invalid UTF-8, if there is one.
func CheckUTF8(text []byte) error {
	number := 0
	for line := range bytes.Lines(text) {
		if number++; !utf8.Valid(line) {
			return fmt.Errorf("line %d is not valid UTF-8; save the file as UTF-8, "+
				"not in a code page such as Windows-1252", number)
		}
	}
	return nil
}
