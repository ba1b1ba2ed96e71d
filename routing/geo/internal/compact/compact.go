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
	// Source is the name of the original data set, such as "DB-IP City Lite".
	Source string `json:"source"`
	// Package is the npm package that supplied the data.
	Package string `json:"package"`
	// Version is the version of the npm package.
	Version string `json:"version"`
	Licence string `json:"licence"`
	// Note describes how the table differs from the original data.
	Note string `json:"note"`
	// Built is when the original database was built.
	Built time.Time `json:"built"`
	// IPv4 and IPv6 are the numbers of address ranges, including those whose location is unknown.
	IPv4 int `json:"ipv4"`
	IPv6 int `json:"ipv6"`
}

// Area is a country, a state, or a part of one.
type Area struct {
	Code string `json:"code"` // such as "DE" or "US-WA"
	// Point is the mean position of the area's networks. It is zero if the area is a whole country.
	Point Point `json:"point,omitzero"`
}

// Point is a latitude and a longitude in hundredths of a degree.
type Point [2]int16

// Range assigns a geographic area to the addresses from Start until the next range begins.
// Addresses before the first range have no area.
type Range struct {
	// Start holds the upper 64 bits of the first address. An IPv4 address occupies the upper 32
	// bits.
	Start uint64
	// Area is an index into Table.Areas plus 1, or 0 if the location is unknown.
	Area uint16
}

// units defines how the difference between the start addresses of consecutive ranges is encoded.
// Most differences are stored as a multiple of 1<<coarse, which takes fewer bytes. The rest are
// stored as a multiple of 1<<fine.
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

// Decode parses the output of Encode. The result shares memory with file, which must not change.
// Only the checksum is verified, because the file is embedded in the program and so is trusted.
func Decode(file []byte) (*Table, error) {
	end := len(file) - crc32.Size
	if end < len(magic) || crc32.ChecksumIEEE(file[:end]) != binary.BigEndian.Uint32(file[end:]) {
		return nil, errors.New("reading the built-in location table: wrong checksum")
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
		return nil, fmt.Errorf("reading the built-in location table: %w", err)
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
