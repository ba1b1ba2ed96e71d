package rtt

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"meridian/routing"
)

// The encodings of a batch and of a table begin with four bytes that identify
// the format, a version byte and the names of the locations. Most numbers are
// unsigned varints.
const formatVersion = 1

// maxEncodedSize limits an encoded batch or table.
const maxEncodedSize = 12 << 20

func appendNumber[T ~int | ~uint8 | ~uint16 | ~uint32 | ~uint64](data []byte, n T) []byte {
	return binary.AppendUvarint(data, uint64(n))
}

func appendHeader(data []byte, magic string, locations *nameList) []byte {
	data = append(append(data, magic...), formatVersion)
	data = appendNumber(data, len(locations.names))
	for _, name := range locations.names {
		data = append(appendNumber(data, len(name)), name...)
	}
	return data
}

// appendPrefix writes one byte for the family and the length, and then the
// significant bytes of the address.
func appendPrefix(data []byte, k prefixKey) []byte {
	data = append(data, byte(k>>56)<<6|byte(k.bits()))
	for i := range (k.bits() + 7) / 8 {
		data = append(data, byte(k>>(48-8*i)))
	}
	return data
}

// decoder reads encoded values. After the first error it returns zeros.
type decoder struct {
	data []byte
	err  error
}

var errTruncated = errors.New("unexpected end of data")

func (d *decoder) fail(err error) {
	d.err = cmp.Or(d.err, err)
	d.data = nil
}

// finish returns the first error, or an error if there is unread data.
func (d *decoder) finish() error {
	if len(d.data) > 0 {
		d.fail(fmt.Errorf("%d unexpected bytes at the end", len(d.data)))
	}
	return d.err
}

func (d *decoder) bytes(n int) []byte {
	if n > len(d.data) {
		d.fail(errTruncated)
		return make([]byte, n)
	}
	out := d.data[:n]
	d.data = d.data[n:]
	return out
}

func (d *decoder) number(field string, low, high uint64) uint64 {
	n, size := binary.Uvarint(d.data)
	switch {
	case size <= 0:
		d.fail(errTruncated)
	case n < low || n > high:
		d.fail(fmt.Errorf("%s is %d: must be between %d and %d", field, n, low, high))
	default:
		d.data = d.data[size:]
		return n
	}
	return 0
}

// count reads the length of a list whose elements take at least one byte each.
func (d *decoder) count(field string, limit int) int {
	return int(d.number(field, 0, uint64(min(limit, len(d.data)))))
}

func (d *decoder) header(magic string) (locations nameList) {
	if len(d.data) > maxEncodedSize {
		d.fail(fmt.Errorf("size is %d bytes: must be at most %d", len(d.data), maxEncodedSize))
	}
	if string(d.bytes(len(magic))) != magic {
		d.fail(errors.New("unknown format"))
	}
	if version := d.bytes(1)[0]; version != formatVersion {
		d.fail(fmt.Errorf("format version is %d: must be %d", version, formatVersion))
	}
	for i := range d.count("number of locations", maxNames) {
		name := routing.LocationName(d.bytes(d.count("length of a name", maxNameLength)))
		if int(locations.id(name)) != i+1 {
			d.fail(fmt.Errorf("location %q is empty or listed twice", name))
			break
		}
	}
	return locations
}

// location decodes a location ID and checks its range. Pass lowest = 0 if the location is optional,
// and 1 if it is required.
func (d *decoder) location(locations *nameList, lowest uint64) locationID {
	return locationID(d.number("location", lowest, uint64(len(locations.names))))
}

func (d *decoder) prefix() prefixKey {
	first := d.bytes(1)[0]
	family, bits := prefixKey(first>>6)<<56, int(first&63)
	if first != 0 && !(family == familyIPv4 && bits <= NetworkBitsIPv4) && !(family == familyIPv6 && bits <= NetworkBitsIPv6) {
		d.fail(fmt.Errorf("invalid address family or prefix length %#x", first))
		return 0
	}
	k := family
	for i, b := range d.bytes((bits + 7) / 8) {
		k |= prefixKey(b) << (48 - 8*i)
	}
	return k.truncate(bits)
}

// network reads a prefix that must be a /24 or a /48.
func (d *decoder) network() prefixKey {
	k := d.prefix()
	if !k.isNetwork() {
		d.fail(fmt.Errorf("network %s must be a /24 or a /48", k.unpack()))
	}
	return k
}

func (d *decoder) area() areaKey {
	k := areaKey(d.number("area", 0, math.MaxUint64))
	for shift := 16; shift < 64; shift += 8 {
		if c := byte(k >> shift); c != 0 && (c < '-' || c > 'z') {
			d.fail(fmt.Errorf("invalid geographic code %q", k.unpack().Code))
		}
	}
	return k
}
