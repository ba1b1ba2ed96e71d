package textfile

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxKeys is the maximum number of keys in a key file.
const maxKeys = 8

// ReadKeys reads a file with one secret key per line. It skips blank lines and lines
// that start with #. lengths are the allowed key sizes in bytes, and lengthsText
// describes them for error messages. An error includes the line number but never the
// content of the line.
func ReadKeys(name, lengthsText string, lengths ...int) ([][]byte, error) {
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
			return nil, fmt.Errorf("reading key file %s: line %d is not a valid key; a key must be %s bytes, encoded in base64 or hexadecimal", name, n, lengthsText)
		case slices.ContainsFunc(out, func(k []byte) bool { return bytes.Equal(k, key) }):
			return nil, fmt.Errorf("reading key file %s: line %d repeats an earlier key", name, n)
		}
		out = append(out, key)
	}
	if len(out) == 0 || len(out) > maxKeys {
		return nil, fmt.Errorf("reading key file %s: found %d keys; the file must contain between 1 and %d, one per line", name, len(out), maxKeys)
	}
	return out, nil
}

// ParseKey decodes a base64 or hexadecimal key. It returns nil unless the key has one
// of the given lengths in bytes. Hexadecimal is tried first.
func ParseKey(text string, lengths ...int) []byte {
	if raw, err := hex.DecodeString(text); err == nil && slices.Contains(lengths, len(raw)) {
		return raw
	}
	trimmed := strings.TrimRight(strings.TrimPrefix(text, "whsec_"), "=") // the key prefix of Standard Webhooks
	for _, encoding := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
		if raw, err := encoding.DecodeString(trimmed); err == nil && slices.Contains(lengths, len(raw)) {
			return raw
		}
	}
	return nil
}

// ParseSigningKeys parses the keys that sign webhook messages, which are separated by spaces.
func ParseSigningKeys(text string) ([][]byte, error) {
	var out [][]byte
	for word := range strings.FieldsSeq(text) {
		key := ParseKey(word, 24, 32, 48, 64)
		if key == nil {
			return nil, errors.New("the secret is not a valid signing key; it must be 24, 32, 48 or 64 bytes, " +
				"encoded as base64 or hexadecimal")
		}
		out = append(out, key)
	}
	return out, nil
}
