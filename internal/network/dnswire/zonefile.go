package dnswire

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// ZoneFile is a parsed zone file. It is immutable.
type ZoneFile struct {
	Records []Record      // in file order
	Errors  []RecordError // those of single entries; see Check

	text       string
	zones      []Name
	defaultTTL uint32
	sources    []recordSource // parallel to Records
	complete   bool           // the parser has reached the end
}

// recordSource is the text of a record's entry, with the origin of its relative names.
type recordSource struct {
	text   string
	origin Name
}

// ParseZoneFile parses the entries of a zone file as ParseRecords does. It takes the records that have not
// changed from prev, which may be nil. zones begins with the initial origin.
func ParseZoneFile(text string, zones []Name, defaultTTL uint32, prev *ZoneFile) *ZoneFile {
	if prev != nil && prev.text == text && prev.defaultTTL == defaultTTL && slices.Equal(prev.zones, zones) {
		return prev
	}
	f := &ZoneFile{text: text, zones: zones, defaultTTL: defaultTTL}
	if len(text) > MaxTextOctets {
		problem := fmt.Sprintf("text is %d bytes long; the limit is %d", len(text), MaxTextOctets)
		f.Errors = []RecordError{{Line: 1, Problem: problem}}
		return f
	}
	z := &zoneParser{zones: zones, origin: zones[0], ttl: defaultTTL, buf: make([]byte, 66<<10), earlier: recordFinder{in: prev}}
	lines := min(strings.Count(text, "\n"), MaxRecords)
	z.records, z.sources = slices.Grow(z.records, lines), slices.Grow(z.sources, lines)
	f.complete = z.read(text)
	f.Records, f.Errors, f.sources = z.records, z.errs, z.sources
	return f
}

// Check returns Errors and the conflicts between records, in file order. existing lists the names that exist
// outside the zone file, such as those with dynamic answers. Wildcards do not match these names.
func (f *ZoneFile) Check(existing []Name) []RecordError {
	errs := slices.Clone(f.Errors)
	if f.complete {
		errs = append(errs, checkZones(f.zones, f.Records, existing)...)
	}
	return sortErrors(errs)
}

// AppendHeader appends the name, TTL, class and type of a record in zone file syntax, each followed by a space.
func (r *Record) AppendHeader(out []byte) []byte {
	out = strconv.AppendUint(append(append(out, r.Name...), ' '), uint64(r.TTL), 10)
	return append(append(append(out, " IN "...), TypeName(r.Type)...), ' ')
}

// recordFinder finds the records of a ZoneFile, which may be nil, by their source.
type recordFinder struct {
	in     *ZoneFile
	next   int // most records follow the same record as before
	misses int
	index  map[recordSource]int
}

func (f *recordFinder) find(s recordSource) *Record {
	if f.in == nil {
		return nil
	}
	at := f.next
	if at >= len(f.in.sources) || f.in.sources[at] != s {
		at = f.search(s)
	}
	if at < 0 {
		return nil
	}
	f.next = at + 1
	return &f.in.Records[at]
}

func (f *recordFinder) search(s recordSource) int {
	const maxScans = 16 // they cost about as much as building the index
	if f.misses++; f.misses <= maxScans {
		return slices.Index(f.in.sources, s)
	}
	if f.index == nil {
		f.index = make(map[recordSource]int, len(f.in.sources))
		for i, known := range f.in.sources {
			f.index[known] = i
		}
	}
	if at, found := f.index[s]; found {
		return at
	}
	return -1
}
