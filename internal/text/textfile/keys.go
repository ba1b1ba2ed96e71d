package textfile

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// maxKeys is the most keys of a file.
const maxKeys = 8

// ReadKeys reads a file of secret keys, one a line; blank lines and those that
// begin with # are ignored. want describes the allowed lengths. Errors have the
// line number, never its content.
func ReadKeys(name, want string, lengths ...int) ([][]byte, error) {
	data, err := ReadPrivate(name)
	if err != nil {
		return nil, fmt.Errorf("reading key file: %w", err)
	}
	var out [][]byte
	n := 0
	for line := range strings.Lines(string(data)) {
		n++
		text := strings.TrimSpace(line)
		if text == "" || text[0] == '#' {
			continue
		}
		key := ParseKey(text, lengths...)
		switch {
		case key == nil:
			return nil, fmt.Errorf("reading key file %s: line %d is no key: want %s octets in base64 or hexadecimal digits", name, n, want)
		case slices.ContainsFunc(out, func(k []byte) bool { return bytes.Equal(k, key) }):
			return nil, fmt.Errorf("reading key file %s: line %d is a key that is there already: want each key once", name, n)
		}
		out = append(out, key)
	}
	if len(out) == 0 || len(out) > maxKeys {
		return nil, fmt.Errorf("reading key file %s: %d keys: want 1 .. %d, one a line", name, len(out), maxKeys)
	}
	return out, nil
}

// ParseKey parses a key of one of the lengths, in base64 or hexadecimal digits;
// nil if it is invalid. A text of hexadecimal digits only is parsed as
// hexadecimal first.
func ParseKey(text string, lengths ...int) []byte {
	if raw, err := hex.DecodeString(text); err == nil && slices.Contains(lengths, len(raw)) {
		return raw
	}
	trimmed := strings.TrimRight(strings.TrimPrefix(text, "whsec_"), "=") // so Standard Webhooks marks its keys
	for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
		if raw, err := encoding.DecodeString(trimmed); err == nil && slices.Contains(lengths, len(raw)) {
			return raw
		}
	}
	return nil
}
