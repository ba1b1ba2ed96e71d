package rtt

import (
	"iter"
	"math/bits"
	"net/netip"
	"slices"
	"time"

	"meridian/routing"
)

// MaxPreferred is the maximum length of Entry.Prefer.
const MaxPreferred = 3

// Kind says how the round-trip times of an Entry were obtained.
type Kind uint8

const (
	// KindNetwork marks times that were measured directly for a network or a geographic code.
	KindNetwork Kind = iota
	// KindResolver marks times aggregated from the client networks that use one DNS resolver.
	KindResolver
	// KindBlock marks times aggregated from the networks that share an address block (an IPv4 /16
	// or IPv6 /32) and a geographic area.
	KindBlock
	// KindArea marks times aggregated from the networks in a geographic area.
	KindArea
)

// Estimate is the measured round-trip time to a location.
type Estimate struct {
	Location routing.LocationName
	// Ms is the median round-trip time in milliseconds.
	Ms float64
	// LowMs is a low estimate of the round-trip time, such as the lower quartile. Clients leave
	// this location only for one that is significantly faster than LowMs. If it is 0, Ms is used
	// instead.
	LowMs float64
	// Samples is the number of samples taken. Older samples count for less.
	Samples  int
	Networks int       // number of networks that contributed samples
	Updated  time.Time // time of the newest sample
}

// Entry holds the measured round-trip times and preferred locations of a group of clients.
type Entry struct {
	Scope Scope
	Kind  Kind

	// Prefer lists the locations that rank first for these clients, the fastest first. They are
	// followed by the preferences of broader entries, such as the clients' address block, and then
	// by the remaining locations in order of distance. Prefer may be empty.
	Prefer []routing.LocationName
	// Explore is the location that gets a small share of DNS answers so that its latency can be
	// measured. It is empty if no location needs measuring.
	Explore routing.LocationName
	// Waiting is true if a broader entry has switched to another location, but the rate limit
	// Conditions.MaxShift does not yet allow these clients to follow. A waiting entry inherits no
	// preferences, so locations not in Prefer are ranked by distance.
	Waiting bool

	Times []Estimate
	// Traffic is the recent number of samples per hour, including those that were counted but not
	// stored.
	Traffic float64

	// Resolvers lists the networks of these clients' resolvers. It includes only resolvers that
	// send no client subnet.
	Resolvers []netip.Prefix
}

// Table holds the learned round-trip times and preferred locations of all measured clients. It is
// immutable. A nil Table is empty.
//
// Every name server holds a table, so the entries stay encoded to save memory. Only the fields that
// Route needs are also kept in an index.
type Table struct {
	locations nameList
	body      []byte // the encoded entries
	// rows is the index of the entries in body, sorted by prefix, area and kind.
	rows []tableRow

	// areaRows is the number of rows that have a geographic area but no prefix. They sort first.
	areaRows int
	lengths  prefixLengths
	// parents maps each geographic code to the code that contains it. It is nil unless an entry
	// holds samples that were submitted for a geographic code.
	parents map[areaKey]areaKey
	// groupExplores is true if Entry.Explore is set in any entry that covers more than a single
	// client network.
	groupExplores bool
}

// tableRow holds the fields of an Entry that routing needs, so that lookups do not have to decode
// the entry.
type tableRow struct {
	prefix  prefixKey
	area    areaKey
	offset  uint32 // position of the encoded entry in Table.body
	prefer  ranking
	explore locationID
	kind    Kind
	waiting bool
}

func (r *tableRow) key() scopeKey { return scopeKey{r.prefix, r.area, r.kind} }

// NewTable builds a table from entries. Of several entries with the same Scope and Kind, only the
// first is kept. Round-trip times are rounded to 0.01 ms, and timestamps to seconds.
func NewTable(entries []Entry) *Table {
	key := func(e Entry) scopeKey { return packScope(e.Scope, e.Kind) }
	entries = slices.Clone(entries)
	slices.SortStableFunc(entries, func(a, b Entry) int { return key(a).compare(key(b)) })
	t := &Table{}
	for _, e := range slices.CompactFunc(entries, func(a, b Entry) bool { return key(a) == key(b) }) {
		t.appendEntry(key(e), &e)
	}
	return t
}

// appendRow adds r to the index. r must sort after all existing rows.
func (t *Table) appendRow(r tableRow) {
	t.rows = append(t.rows, r)
	t.lengths.add(r.prefix)
	if r.prefix == 0 {
		t.areaRows++
	}
	if r.prefix == 0 && r.kind == KindNetwork && t.parents == nil {
		t.parents = codeParents()
	}
	if r.explore != 0 && !(r.kind == KindNetwork && r.prefix.isNetwork()) {
		t.groupExplores = true
	}
}

// Len returns the number of entries.
func (t *Table) Len() int {
	if t == nil {
		return 0
	}
	return len(t.rows)
}

// All yields every entry, sorted by network address. Entries without a network come first.
func (t *Table) All() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for i := range t.Len() {
			if !yield(t.entry(&t.rows[i])) {
				return
			}
		}
	}
}

// nextRouted returns the index of the first row at or after i that can affect routing, or t.Len()
// if there is none.
//
// Rows that hold only measurements are normally skipped. They do count if any group of networks has
// Entry.Explore set, because a network's empty Explore overrides that of its group.
func (t *Table) nextRouted(i int) int {
	for ; i < t.Len(); i++ {
		if r := &t.rows[i]; t.groupExplores || !r.prefer.empty() || r.explore != 0 || r.waiting {
			break
		}
	}
	return i
}

// Boundaries yields the distinct networks whose Route may differ from that of the surrounding
// addresses.
func (t *Table) Boundaries() iter.Seq[netip.Prefix] {
	return func(yield func(netip.Prefix) bool) {
		var last prefixKey
		for i := t.nextRouted(0); i < t.Len(); i = t.nextRouted(i + 1) {
			prefix := t.rows[i].prefix
			if prefix != last && !yield(prefix.unpack()) {
				return
			}
			last = prefix
		}
	}
}

// Lookup returns the entries that apply to clients in the given network and geographic area, the
// most specific first. The network may be the zero prefix.
//
// A KindBlock or KindArea entry applies only if its area matches exactly. An entry whose samples
// were submitted for a geographic code, such as US, also applies to the codes within it, such as
// US-WA.
func (t *Table) Lookup(network netip.Prefix, area Area) (entries []Entry) {
	t.visit(packPrefix(network), packArea(area), func(r *tableRow) { entries = append(entries, t.entry(r)) })
	return entries
}

// visit calls f with the rows of the entries that Lookup returns.
func (t *Table) visit(prefix prefixKey, area areaKey, f func(*tableRow)) {
	if t == nil {
		return
	}
	for lengths := t.lengths.upTo(prefix); lengths != 0; {
		length := bits.Len64(lengths) - 1
		lengths &^= 1 << length
		outer := prefix.truncate(length)
		for i := searchRows(t.rows, outer, 0); i < len(t.rows) && t.rows[i].prefix == outer; i++ {
			if r := &t.rows[i]; r.area == area || r.area == 0 && r.kind != KindBlock {
				f(r)
			}
		}
	}
	if area != 0 {
		t.visitArea(area, KindArea, f)
	}
	for code := area.code(); code != 0 && t.parents != nil; code = t.parents[code] {
		t.visitArea(code, KindNetwork, f)
	}
}

func (t *Table) visitArea(area areaKey, kind Kind, f func(*tableRow)) {
	rows := t.rows[:t.areaRows]
	for i := searchRows(rows, 0, area); i < len(rows) && rows[i].area == area; i++ {
		if rows[i].kind == kind {
			f(&rows[i])
		}
	}
}

// searchRows returns the index of the first row whose key is at least (prefix, area).
func searchRows(rows []tableRow, prefix prefixKey, area areaKey) int {
	low, high := 0, len(rows)
	for low < high {
		middle := (low + high) / 2
		if r := &rows[middle]; r.prefix < prefix || r.prefix == prefix && r.area < area {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// Route holds the locations that some clients prefer and the location that they should measure
// next. Routes can be compared with ==.
type Route struct {
	// Prefer lists the preferred locations, the best first. Unused elements at the end are empty.
	Prefer  [MaxPreferred]routing.LocationName
	Explore routing.LocationName
}

// Route returns the learned route for clients in the given network and geographic area. It merges
// the preferred locations of all matching entries (see Lookup), and takes Explore from the most
// specific one. It does not allocate.
func (t *Table) Route(network netip.Prefix, area Area) Route {
	var sum tableRow
	found := false
	t.visit(packPrefix(network), packArea(area), func(r *tableRow) {
		if !found {
			sum.explore, found = r.explore, true
		}
		if !sum.waiting {
			sum.prefer, sum.waiting = sum.prefer.then(r.prefer), r.waiting
		}
	})
	if !found {
		return Route{}
	}
	return t.routeOf(&sum)
}

func (t *Table) routeOf(r *tableRow) Route {
	route := Route{Explore: t.locations.name(r.explore)}
	for i, id := range r.prefer {
		route.Prefer[i] = t.locations.name(id)
	}
	return route
}

// SameRoutes reports whether two tables are certain to route all clients alike.
func (t *Table) SameRoutes(other *Table) bool {
	if t == other {
		return true
	}
	i, j := t.nextRouted(0), other.nextRouted(0)
	for ; i < t.Len() && j < other.Len(); i, j = t.nextRouted(i+1), other.nextRouted(j+1) {
		a, b := &t.rows[i], &other.rows[j]
		if a.key() != b.key() || a.waiting != b.waiting || t.routeOf(a) != other.routeOf(b) {
			return false
		}
	}
	return i == t.Len() && j == other.Len()
}
