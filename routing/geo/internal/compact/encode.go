package compact

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
)

// Encode returns the contents of a file with the given areas and address ranges. It sets the
// header's IPv4 and IPv6 fields to the numbers of ranges.
func Encode(h Header, areas []Area, ipv4, ipv6 []Range) ([]byte, error) {
	h.IPv4, h.IPv6 = len(ipv4), len(ipv6)
	text := bytes.NewBufferString(magic)
	lines := json.NewEncoder(text)
	if err := errors.Join(lines.Encode(h), lines.Encode(areas)); err != nil {
		return nil, fmt.Errorf("writing a location table: %w", err)
	}
	first := encodeRanges(ipv4, unitsIPv4())
	file := slices.Concat(binary.AppendUvarint(text.Bytes(), uint64(len(first))), first, encodeRanges(ipv6, unitsIPv6()))
	return binary.BigEndian.AppendUint32(file, crc32.ChecksumIEEE(file)), nil
}

// encodeRanges writes each range as varints: the difference from the previous start address, then
// the area. A difference of n<<u.coarse is written as 2n. Any other difference d is written as the
// marker 1, followed by d>>u.fine.
func encodeRanges(ranges []Range, u units) []byte {
	var b []byte
	var previous uint64
	for _, r := range ranges {
		d := r.Start - previous
		previous = r.Start
		if d&(1<<u.coarse-1) == 0 {
			b = binary.AppendUvarint(b, d>>u.coarse<<1)
		} else {
			b = binary.AppendUvarint(b, 1)
			b = binary.AppendUvarint(b, d>>u.fine)
		}
		b = binary.AppendUvarint(b, uint64(r.Area))
	}
	return b
}
