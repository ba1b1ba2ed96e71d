package rtt

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"

	"meridian/routing"
)

// Limits of a Batch. A full batch takes about 15 MiB of memory, and at most 7 MiB
// when it is encoded.
const (
	maxRecords        = 1 << 17
	maxBatchLocations = 1024

	// Once a batch holds crowdedBatch records, each IPv6 /32 may add only blockQuota more. This
	// keeps the owner of one /32 from filling the batch.
	crowdedBatch = maxRecords / 4
	blockQuota   = 256
)

// MaxMs is the longest round-trip time that is accepted as a sample.
const MaxMs = 6000

// sampleValue is a round-trip time in tenths of a millisecond.
type sampleValue uint16

func toSample(ms float64) sampleValue { return sampleValue(min(max(math.Round(ms*10), 1), MaxMs*10)) }
func (v sampleValue) ms() float32     { return float32(v) / 10 }

// Batch collects samples until an Estimator takes them. Its size is limited. The
// zero Batch is empty and ready to use.
type Batch struct {
	locations nameList
	records   []sampleRecord
	// index maps each client and location to its position in records.
	index  map[recordKey]int32
	uses   []resolverUse
	useSet map[resolverUse]bool
	// perBlock counts the records that each IPv6 /32 has added since the batch reached crowdedBatch
	// records.
	perBlock map[prefixKey]int
}

// recordKey identifies the samples from one client to one location. The client is either a prefix
// or a geographic code.
type recordKey struct {
	prefix   prefixKey
	code     areaKey
	location locationID
}

// sampleRecord counts the samples of one client and location, and keeps an evenly
// distributed selection of them.
type sampleRecord struct {
	recordKey
	count  uint32
	values [windowSize]sampleValue
}

func (r *sampleRecord) kept() []sampleValue { return r.values[:min(r.count, windowSize)] }

// add counts a sample. It uses reservoir sampling to keep at most windowSize of the samples, with a
// hash in place of a random number.
func (r *sampleRecord) add(v sampleValue) {
	if r.count == math.MaxUint32 {
		return
	}
	slot := uint64(r.count)
	r.count++
	if slot >= windowSize {
		slot = routing.Mix(uint64(r.prefix)+routing.Mix(slot)) % uint64(r.count)
	}
	if slot < windowSize {
		r.values[slot] = v
	}
}

// resolverUse says that a client network uses a resolver.
type resolverUse struct{ client, resolver prefixKey }

// Add records a round-trip time from a client to a location. The client is either
// a network or a geographic code. Prefixes are shortened to /24 or /48, and invalid
// samples are ignored. Add reports false if the batch has no room for another
// client, which never happens to an empty batch.
func (b *Batch) Add(client Scope, location routing.LocationName, ms float64) bool {
	key := recordKey{prefix: packPrefix(client.Network)}
	if key.prefix == 0 {
		if !isGeoCode(client.Area.Code) {
			return true
		}
		key.code = packArea(Area{Code: client.Area.Code})
	}
	if !(ms > 0 && ms <= MaxMs) { // also rejects NaN
		return true
	}
	if len(b.locations.names) >= maxBatchLocations && b.locations.ids[location] == 0 {
		return false
	}
	if key.location = b.locations.id(location); key.location == 0 {
		return true
	}
	i, ok := b.index[key]
	if !ok {
		if !b.reserve(key.prefix) {
			return false
		}
		i = b.insert(sampleRecord{recordKey: key})
	}
	b.records[i].add(toSample(ms))
	return true
}

func isGeoCode(code routing.GeoCode) bool { return code == routing.World || code.Parent() != "" }

// AddResolver records which resolver a client network uses. It is meant for resolvers that send no
// client subnet. Both prefixes must be a /24 or a /48. It returns false if the batch is full.
func (b *Batch) AddResolver(client, resolver netip.Prefix) bool {
	use := resolverUse{packPrefix(client), packPrefix(resolver)}
	if !use.client.isNetwork() || !use.resolver.isNetwork() || b.useSet[use] {
		return true
	}
	// Once the batch has crowdedBatch records, accept only one resolver per client. To mark the
	// clients that already have one, insertUse adds a key with only the client field to useSet.
	marker := resolverUse{client: use.client}
	if b.useSet[marker] && b.Len() >= crowdedBatch || !b.reserve(use.client) {
		return false
	}
	b.insertUse(use)
	return true
}

// reserve reports whether the batch has room for another record from a client. If the quota per
// IPv6 /32 is in effect, it also counts the record against that quota.
func (b *Batch) reserve(client prefixKey) bool {
	switch {
	case b.Len() >= maxRecords:
		return false
	case b.Len() < crowdedBatch || client == 0 || client.is4():
		return true
	case b.perBlock[client.block()] >= blockQuota:
		return false
	case b.perBlock == nil:
		b.perBlock = map[prefixKey]int{}
	}
	b.perBlock[client.block()]++
	return true
}

func (b *Batch) insert(r sampleRecord) int32 {
	if b.index == nil {
		b.index = map[recordKey]int32{}
	}
	i := int32(len(b.records))
	b.index[r.recordKey], b.records = i, append(b.records, r)
	return i
}

func (b *Batch) insertUse(use resolverUse) {
	if b.useSet == nil {
		b.useSet = map[resolverUse]bool{}
	}
	b.useSet[use], b.useSet[resolverUse{client: use.client}] = true, true
	b.uses = append(b.uses, use)
}

// Len returns the number of records in the batch. All samples of one client and
// location share a record.
func (b *Batch) Len() int { return len(b.records) + len(b.uses) }

const batchMagic = "MRTB"

// MarshalBinary encodes the batch for another node.
func (b *Batch) MarshalBinary() ([]byte, error) {
	data := appendNumber(appendHeader(nil, batchMagic, &b.locations), len(b.records))
	for i := range b.records {
		r := &b.records[i]
		if data = appendPrefix(data, r.prefix); r.prefix == 0 {
			data = appendNumber(data, r.code)
		}
		data = appendNumber(appendNumber(data, r.location), r.count)
		for _, v := range r.kept() {
			data = binary.BigEndian.AppendUint16(data, uint16(v))
		}
	}
	data = appendNumber(data, len(b.uses))
	for _, use := range b.uses {
		data = appendPrefix(appendPrefix(data, use.client), use.resolver)
	}
	return data, nil
}

// UnmarshalBinary replaces the batch with an encoded one.
func (b *Batch) UnmarshalBinary(data []byte) error {
	d := decoder{data: data}
	out := Batch{locations: d.header(batchMagic)}
	for n := d.count("number of records", maxRecords); n > 0 && d.err == nil; n-- {
		out.insert(d.sampleRecord(&out.locations))
	}
	for n := d.count("number of resolvers", maxRecords-out.Len()); n > 0 && d.err == nil; n-- {
		out.insertUse(resolverUse{d.network(), d.network()})
	}
	if err := d.finish(); err != nil {
		return fmt.Errorf("decoding latency samples: %w", err)
	}
	*b = out
	return nil
}

func (d *decoder) sampleRecord(locations *nameList) (r sampleRecord) {
	if r.prefix = d.prefix(); r.prefix == 0 {
		if r.code = d.area().code(); !isGeoCode(r.code.unpack().Code) {
			d.fail(fmt.Errorf("unknown geographic code %q", r.code.unpack().Code))
		}
	}
	r.location = d.location(locations, 1)
	r.count = uint32(d.number("number of samples", 1, math.MaxUint32))
	for i := range r.kept() {
		r.values[i] = sampleValue(binary.BigEndian.Uint16(d.bytes(2)))
		if r.values[i] == 0 || r.values[i].ms() > MaxMs {
			d.fail(errors.New("round-trip time out of range"))
		}
	}
	return r
}
