package compact

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"time"
)

// magic is the first line of a file.
const magic = "meridian location table 2\n"

// Header describes the content of a file and its source.
type Header struct {
	Source  string    `json:"source"`  // the data set
	Package string    `json:"package"` // the package it was taken from
	Version string    `json:"version"` // the package's version
	Licence string    `json:"licence"`
	Note    string    `json:"note"`  // how the data was changed
	Built   time.Time `json:"built"` // when the source was built
	IPv4    int       `json:"ipv4"`  // number of ranges, including those without an area
	IPv6    int       `json:"ipv6"`  // number of ranges, including those without an area
}

// Area is a country, a state, or a part of one.
type Area struct {
	Code  string `json:"code"`           // such as "DE" or "US-WA"
	Point Point  `json:"point,omitzero"` // zero if the area is a whole country
}

// Point is a latitude and a longitude in hundredths of a degree.
type Point [2]int16

// Range begins at Start and ends before the next range of its family. Addresses
// before the first range have no area.
type Range struct {
	Start uint64 // the first 64 bits of the address; IPv4 uses the upper 32
	Area  uint16 // 0 for no area, otherwise the position in the list of areas plus 1
}

// units holds the two units in which the distance between the starts of consecutive ranges is
// stored. Each is given as an exponent of two. Most distances are a multiple of the coarse unit,
// which gives a shorter encoding. All are a multiple of the fine unit.
type units struct{ coarse, fine uint }

func unitsIPv4() units { return units{coarse: 64 - 24, fine: 64 - 32} }
func unitsIPv6() units { return units{coarse: 64 - 48, fine: 0} }

// Table is an opened file. Its ranges are sorted, and neighbours have different
// areas.
type Table struct {
	Areas      []Area
	IPv4, IPv6 iter.Seq[Range]
}

// ParseHeader reads the header of a file.
func ParseHeader(file []byte) (h Header, err error) {
	_, err = readLine(bytes.TrimPrefix(file, []byte(magic)), &h)
	return h, err
}

// Decode opens a file that Encode wrote. The table refers to file, which must
// not change. Files are part of the program, so only the checksum is verified.
func Decode(file []byte) (*Table, error) {
	end := len(file) - crc32.Size
	if end < len(magic) || crc32.ChecksumIEEE(file[:end]) != binary.BigEndian.Uint32(file[end:]) {
		return nil, errors.New("reading a built-in location table: wrong checksum")
	}
	_, rest, _ := bytes.Cut(file[len(magic):end], []byte("\n")) // skips the header
	t := &Table{}
	rest, err := readLine(rest, &t.Areas)
	if err != nil {
		return nil, err
	}
	size, n := binary.Uvarint(rest)
	rest = rest[n:]
	t.IPv4, t.IPv6 = readRanges(rest[:size], unitsIPv4()), readRanges(rest[size:], unitsIPv6())
	return t, nil
}

// readLine decodes a line of JSON into v and returns what follows the line.
func readLine(b []byte, v any) ([]byte, error) {
	line, rest, _ := bytes.Cut(b, []byte("\n"))
	if err := json.Unmarshal(line, v); err != nil {
		return nil, fmt.Errorf("reading a built-in location table: %w", err)
	}
	return rest, nil
}

// readRanges yields the ranges that encodeRanges wrote.
func readRanges(section []byte, u units) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		b := section
		next := func() uint64 {
			v, n := binary.Uvarint(b)
			b = b[n:]
			return v
		}
		var start uint64
		for len(b) > 0 {
			if d := next(); d&1 == 0 {
				start += d >> 1 << u.coarse
			} else {
				start += next() << u.fine
			}
			if !yield(Range{start, uint16(next())}) {
				return
			}
		}
	}
}
