package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"unicode/utf16"
	"unicode/utf8"
)

// Decode returns the text of a file in UTF-8 without a byte-order mark. UTF-16,
// as PowerShell writes it, is recognized by its mark or by the zeros beside
// ASCII. Lines that end in CR alone end in LF afterwards. Text in a code page
// is returned unchanged: the code page cannot be detected, and the caller
// reports the place.
func Decode(data []byte) ([]byte, error) {
	if order := utf16Order(data); order != nil {
		if len(data)%2 != 0 {
			return nil, errors.New("text in UTF-16 with half a character at its end: want the whole file, or text in UTF-8")
		}
		units := make([]uint16, 0, len(data)/2)
		for ; len(data) > 0; data = data[2:] {
			units = append(units, order.Uint16(data))
		}
		data = []byte(string(utf16.Decode(units)))
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	if bytes.IndexByte(data, '\n') < 0 {
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	return parted(data), nil
}

// parted repairs a text of several files joined by cat: it removes the marks of
// the later ones, and starts a new line before a PEM block if the file before
// ended without one.
func parted(data []byte) []byte {
	for _, joint := range [][2]string{
		{"\n\ufeff", "\n"},
		{"-----\ufeff-----BEGIN ", "-----\n-----BEGIN "},
		{"----------BEGIN ", "-----\n-----BEGIN "},
	} {
		data = bytes.ReplaceAll(data, []byte(joint[0]), []byte(joint[1]))
	}
	return data
}

// utf16Order returns the order of octets of a text in UTF-16; nil where it is in
// another encoding.
func utf16Order(data []byte) binary.ByteOrder {
	switch {
	case len(data) < 2:
	case data[0] == 0xff && data[1] == 0xfe, data[0] != 0 && data[0] < utf8.RuneSelf && data[1] == 0:
		return binary.LittleEndian
	case data[0] == 0xfe && data[1] == 0xff, data[0] == 0 && data[1] != 0 && data[1] < utf8.RuneSelf:
		return binary.BigEndian
	}
	return nil
}
