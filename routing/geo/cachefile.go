package geo

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"meridian/internal/binread"
	"meridian/routing"
)

// cacheVersion must be incremented when the cache format or the decoding of databases changes.
// TestCacheVersion checks for such changes.
const cacheVersion = 1

// cacheKey returns the header that a valid cache file must have for the database with the given
// SHA-256 digest. The header also covers the decoder's version and the list of known countries and
// states, so that a change to either invalidates the file.
func cacheKey(digest string) []byte {
	names := sha256.Sum256([]byte(countryPoints + statePoints))
	return fmt.Appendf(nil, "meridian geo cache %d %x %s\n", cacheVersion, names[:8], digest)
}

// encodeLayer writes the decoded database l as a cache file. The file contains the header from
// cacheKey, the database's metadata, the geolocation records, the IPv4 and IPv6 address ranges, and
// a CRC-32 checksum.
func encodeLayer(to io.Writer, digest string, l *layer, info databaseInfo) error {
	sum := crc32.NewIEEE()
	w := cacheWriter{bufio.NewWriterSize(io.MultiWriter(to, sum), 1<<16)}
	w.bytes(cacheKey(digest))
	w.bytes([]byte(info.kind))
	w.numbers(uint64(info.layout), uint64(info.built.Unix()), uint64(info.networks), uint64(len(l.facts)-1))
	for _, f := range l.facts[1:] {
		w.bytes([]byte(f.geo))
		var at uint64
		if f.located {
			at = 1<<32 | uint64(uint16(f.at.lat))<<16 | uint64(uint16(f.at.lon))
		}
		w.numbers(at)
	}
	for _, family := range []steps{l.ipv4, l.ipv6} {
		w.numbers(uint64(len(family.chunks)))
		for _, c := range family.chunks {
			w.numbers(c.first.hi, c.first.lo, uint64(c.count))
			w.bytes([]byte{c.hi.shift, c.hi.bytes, c.lo.shift, c.lo.bytes, c.value.shift, c.value.bytes})
			w.bytes(c.data)
		}
	}
	if err := w.out.Flush(); err != nil {
		return err
	}
	_, err := to.Write(sum.Sum(nil))
	return err
}

// cacheWriter writes the fields of a cache file. Errors are reported by Flush.
type cacheWriter struct{ out *bufio.Writer }

func (w cacheWriter) numbers(numbers ...uint64) {
	for _, n := range numbers {
		_, _ = w.out.Write(binary.AppendUvarint(w.out.AvailableBuffer(), n))
	}
}

func (w cacheWriter) bytes(b []byte) {
	w.numbers(uint64(len(b)))
	_, _ = w.out.Write(b)
}

var errCacheDamaged = errors.New("the file is damaged")

// decodeLayer parses a cache file and returns the database stored in it. The result shares memory
// with file. The contents are fully validated, because "meridian check" may read a file that
// another user wrote.
func decodeLayer(file []byte, digest string, from source) (*layer, databaseInfo, error) {
	end := len(file) - crc32.Size
	if end < 0 || crc32.ChecksumIEEE(file[:end]) != binary.BigEndian.Uint32(file[end:]) {
		return nil, databaseInfo{}, errCacheDamaged
	}
	r := cacheReader{binread.Reader{Rest: file[:end]}}
	if !bytes.Equal(r.bytes(), cacheKey(digest)) {
		return nil, databaseInfo{}, errors.New("the file was written by another release or for another database")
	}
	info := databaseInfo{kind: string(r.bytes())}
	info.layout = layout(r.AtMost(uint64(layoutIPinfo)))
	info.built = time.Unix(int64(r.Uvarint()), 0).UTC()
	info.networks = int(r.Uvarint())
	l := &layer{facts: r.facts(from)}
	l.ipv4 = r.steps()
	l.ipv6 = r.steps()
	if r.Failed || len(r.Rest) > 0 || !validSteps(l.ipv4, 32, len(l.facts)) || !validSteps(l.ipv6, 128, len(l.facts)) {
		return nil, databaseInfo{}, errCacheDamaged
	}
	return l, info, nil
}

// cacheReader reads the fields of a cache file. After an error, all reads return zero.
type cacheReader struct{ binread.Reader }

// count reads the length of a list whose items take at least size bytes each.
func (r *cacheReader) count(size int) int {
	n := r.Uvarint()
	if n > uint64(len(r.Rest)/size) {
		r.Fail()
		return 0
	}
	return int(n)
}

func (r *cacheReader) bytes() []byte { return r.Bytes(r.count(1)) }

func (r *cacheReader) facts(from source) []fact {
	facts := make([]fact, 1+r.count(2))
	codes := map[string]routing.GeoCode{"": ""}
	for i := 1; i < len(facts) && !r.Failed; i++ {
		name, at := r.bytes(), r.Uvarint()
		code, known := codes[string(name)]
		if !known {
			var err error
			if code, err = routing.ParseGeoCode(string(name)); err != nil {
				r.Fail()
			}
			codes[string(code)] = code
		}
		facts[i] = fact{geo: code, at: point{int16(at >> 16), int16(at)}, located: at != 0, geoFrom: from, atFrom: from}
		if facts[i].at.coordinates().Validate() != nil {
			r.Fail()
		}
	}
	return facts
}

func (r *cacheReader) steps() steps {
	chunks := make([]chunk, r.count(16))
	for i := range chunks {
		c := chunk{first: key{r.Uvarint(), r.Uvarint()}, count: uint16(r.AtMost(chunkSteps))}
		columns := r.bytes()
		if len(columns) != 6 {
			r.Fail()
			break
		}
		c.hi, c.lo, c.value = column{columns[0], columns[1]}, column{columns[2], columns[3]}, column{columns[4], columns[5]}
		c.data = r.bytes()
		if _, _, size := c.offsets(); c.count == 0 || len(c.data) != int(c.count)*size+8 {
			r.Fail()
		}
		chunks[i] = c
	}
	return steps{chunks}
}

// validSteps reports whether the address ranges read from a cache file are valid. Their start
// addresses must be ascending and fit in width bits. Each range's value must be below limit and
// differ from the previous range's value.
func validSteps(s steps, width, limit int) bool {
	host := hostBits(128 - width)
	var buffer [chunkSteps]step
	var before step
	for i := range s.chunks {
		batch := s.chunks[i].unpack(&buffer)
		if batch[0].start != s.chunks[i].first {
			return false
		}
		for _, now := range batch {
			inOrder := before == step{} || before.start.less(now.start)
			if !inOrder || now.value == before.value || uint64(now.value) >= uint64(limit) || now.start.hi&host.hi|now.start.lo&host.lo != 0 {
				return false
			}
			before = now
		}
	}
	return true
}
