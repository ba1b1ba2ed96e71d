package rtt

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
)

// After the header, an encoded table has the number of entries and then the
// entries in the order of their keys:
//
//	prefix, area, kind, waiting, MaxPreferred locations, location to explore,
//	traffic, number of resolvers, resolvers, number of times, times
//
// A time consists of its location, Ms, LowMs, Samples, Networks and Updated.
const tableMagic = "MRTT"

// Limits of an encoded table.
const (
	maxEntries = 1 << 19
	// maxCount is the largest value stored for Estimate.Samples and Estimate.Networks.
	maxCount = math.MaxInt32
	// maxFixed is the largest value that toFixed returns.
	maxFixed = 1 << 48
)

// toFixed converts v to a fixed-point number by multiplying it by 100 and rounding. The result is
// clamped to [0, maxFixed].
func toFixed(v float64) uint64 {
	if !(v > 0) { // true for NaN as well
		return 0
	}
	return uint64(min(math.Round(v*100), maxFixed))
}

func (d *decoder) fixed(field string) float64 { return float64(d.number(field, 0, maxFixed)) / 100 }

// appendEntry encodes an entry at the end of the table. Entries must be appended in key order.
// e.Scope and e.Kind are ignored in favour of key.
func (t *Table) appendEntry(key scopeKey, e *Entry) {
	r := tableRow{prefix: key.prefix, area: key.area, kind: key.kind, offset: uint32(len(t.body)), waiting: e.Waiting}
	for _, name := range e.Prefer {
		r.prefer = r.prefer.add(t.locations.id(name))
	}
	r.explore = t.locations.id(e.Explore)
	t.appendRow(r)

	waiting := 0
	if r.waiting {
		waiting = 1
	}
	data := appendNumber(appendPrefix(t.body, r.prefix), r.area)
	data = appendNumber(appendNumber(data, r.kind), waiting)
	for _, id := range r.prefer {
		data = appendNumber(data, id)
	}
	data = appendNumber(appendNumber(data, r.explore), toFixed(e.Traffic))
	data = appendNumber(data, len(e.Resolvers))
	for _, resolver := range e.Resolvers {
		data = appendPrefix(data, packPrefix(resolver))
	}
	data = appendNumber(data, len(e.Times))
	for _, m := range e.Times {
		data = appendNumber(data, t.locations.id(m.Location))
		data = appendNumber(appendNumber(data, toFixed(m.Ms)), toFixed(m.LowMs))
		data = appendNumber(data, min(max(m.Samples, 0), maxCount))
		data = appendNumber(data, min(max(m.Networks, 0), maxCount))
		data = binary.BigEndian.AppendUint32(data, uint32(toTimestamp(m.Updated)))
	}
	t.body = data
}

// tableRow decodes an entry's key and routing fields.
func (d *decoder) tableRow(locations *nameList) (r tableRow) {
	r.prefix, r.area = d.prefix(), d.area()
	r.kind = Kind(d.number("kind", 0, uint64(KindArea)))
	r.waiting = d.number("waiting", 0, 1) == 1
	for range MaxPreferred {
		r.prefer = r.prefer.add(d.location(locations, 0))
	}
	r.explore = d.location(locations, 0)
	return r
}

// measurements decodes an entry's traffic, resolvers and round-trip times. It reuses the slices of
// e.
func (d *decoder) measurements(locations *nameList, e *Entry) {
	e.Traffic = d.fixed("traffic")
	e.Resolvers = e.Resolvers[:0]
	for n := d.count("number of resolvers", maxResolvers); n > 0; n-- {
		e.Resolvers = append(e.Resolvers, d.network().unpack())
	}
	n := d.count("number of times", len(locations.names))
	e.Times = slices.Grow(e.Times[:0], n)
	for range n {
		e.Times = append(e.Times, Estimate{
			Location: locations.name(d.location(locations, 1)),
			Ms:       d.fixed("time"),
			LowMs:    d.fixed("time"),
			Samples:  int(d.number("number of samples", 0, maxCount)),
			Networks: int(d.number("number of networks", 0, maxCount)),
			Updated:  timestamp(binary.BigEndian.Uint32(d.bytes(4))).time(),
		})
	}
}

// entry decodes the full Entry that the index row r points to.
func (t *Table) entry(r *tableRow) Entry {
	e := Entry{Scope: r.key().unpack(), Kind: r.kind, Explore: t.locations.name(r.explore), Waiting: r.waiting}
	for _, id := range r.prefer {
		if id != 0 {
			e.Prefer = append(e.Prefer, t.locations.name(id))
		}
	}
	d := decoder{data: t.body[r.offset:]}
	d.tableRow(&t.locations)
	d.measurements(&t.locations, &e)
	return e
}

// header returns the part of the encoding that precedes the entries.
func (t *Table) header() []byte {
	return appendNumber(appendHeader(nil, tableMagic, &t.locations), len(t.rows))
}

// MarshalBinary encodes the table for the disk and for other nodes. A table from
// an Estimator takes at most 12 MiB.
func (t *Table) MarshalBinary() ([]byte, error) {
	if t == nil {
		t = &Table{}
	}
	return slices.Concat(t.header(), t.body), nil
}

// ParseTable decodes what MarshalBinary returned.
func ParseTable(data []byte) (*Table, error) {
	d := decoder{data: data}
	t := &Table{locations: d.header(tableMagic)}
	n := d.count("number of entries", maxEntries)
	t.body, t.rows = slices.Clone(d.data), make([]tableRow, 0, n)
	var scratch Entry
	for i := 0; i < n && d.err == nil; i++ {
		offset := len(t.body) - len(d.data)
		r := d.tableRow(&t.locations)
		r.offset = uint32(offset)
		d.measurements(&t.locations, &scratch)
		if i > 0 && t.rows[i-1].key().compare(r.key()) >= 0 {
			d.fail(errors.New("entries are out of order"))
		}
		t.appendRow(r)
	}
	if err := d.finish(); err != nil {
		return nil, fmt.Errorf("decoding the learned latency table: %w", err)
	}
	return t, nil
}
