package geo

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strconv"
	"time"

	"github.com/oschwald/maxminddb-golang/v2"

	"meridian/routing"
	"meridian/textfile"
)

// staleAfter is the age at which a warning about a database starts.
const staleAfter = 45 * 24 * time.Hour

// Database is the state of one database file.
type Database struct {
	Path     string    `json:"path"`
	Type     string    `json:"type"`     // as the file has it
	Layout   string    `json:"layout"`   // MaxMind, DB-IP or IPinfo
	Built    time.Time `json:"built"`    // zero: nothing is loaded
	Networks int       `json:"networks"` // in the file
	SHA256   string    `json:"sha256"`   // of what is loaded
	Error    string    `json:"error"`    // why the present file is not used; empty: it is
}

// Stale reports whether the database was built more than 45 days before now.
func (d *Database) Stale(now time.Time) bool {
	return !d.Built.IsZero() && now.Sub(d.Built) > staleAfter
}

// slot is a database with its layer: the last good one.
type slot struct {
	Database
	layer *layer // nil: never loaded
	from  source
}

// load reads the file again and returns the slot that replaces s. If the file
// is unchanged or cannot be used, the layer stays; changed reports whether
// there is a new one.
func (s slot) load() (next slot, changed bool, err error) {
	file, err := readFile(s.Path, maxDatabaseBytes)
	if err != nil {
		return s.failed(err)
	}
	sum := sha256.Sum256(file)
	digest := hex.EncodeToString(sum[:])
	if s.layer != nil && digest == s.SHA256 {
		s.Error = ""
		return s, false, nil
	}
	l, about, err := readDatabase(file, s.from)
	if err != nil {
		return s.failed(err)
	}
	s.layer = l
	s.Type, s.Layout, s.Built, s.Networks = about.kind, about.layout.String(), about.built, about.networks
	s.SHA256, s.Error = digest, ""
	return s, true, nil
}

func (s slot) failed(err error) (slot, bool, error) {
	err = fmt.Errorf("geo: reading database %s: %w", s.Path, err)
	s.Error = err.Error()
	return s, false, err
}

// readFile returns the contents of a regular file of at most limit bytes.
func readFile(path string, limit int64) ([]byte, error) {
	f, err := textfile.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, err
	case info.Size() > limit:
		return nil, fmt.Errorf("%d bytes: want at most %d", info.Size(), limit)
	}
	file := make([]byte, info.Size())
	_, err = io.ReadFull(f, file)
	return file, err
}

// Limits of a database file.
const (
	maxDatabaseBytes = 1 << 30
	maxRecords       = 4 << 20 // different ones
	layoutSample     = 10_000  // records looked at to find the layout
)

// contents describes a database file.
type contents struct {
	kind     string // its database_type
	layout   layout
	built    time.Time
	networks int
}

// readDatabase verifies an mmdb file and turns it into a layer. Nothing of the
// file is kept.
func readDatabase(file []byte, from source) (*layer, contents, error) {
	var about contents
	db, err := maxminddb.OpenBytes(file)
	if err != nil {
		return nil, about, fmt.Errorf("opening: %w", err)
	}
	if len(db.Metadata.Description) == 0 {
		// Verify requires a description, which neither the format nor this package
		// needs: the flat files come without.
		db.Metadata.Description = map[string]string{"en": db.Metadata.DatabaseType}
	}
	if err := db.Verify(); err != nil {
		return nil, about, fmt.Errorf("verifying: %w", err)
	}
	// Verify has checked that the tree lies within the file.
	t := tree{file, uint64(db.Metadata.NodeCount), db.Metadata.RecordSize}
	if err := t.check(); err != nil {
		return nil, about, fmt.Errorf("verifying: %w", err)
	}
	about.kind = db.Metadata.DatabaseType
	about.built = time.Unix(int64(db.Metadata.BuildEpoch), 0).UTC()
	if about.layout, err = findLayout(db); err != nil {
		return nil, about, err
	}
	r := databaseReader{layout: about.layout, from: from, facts: newFactList(), ids: make(map[uintptr]uint32)}
	for network := range db.Networks() {
		if err := r.add(network); err != nil {
			return nil, about, err
		}
	}
	about.networks = r.networks
	return &layer{r.ipv4.close(), r.ipv6.close(), r.facts.list}, about, nil
}

// findLayout returns the layout of the first record that has a recognizable
// one.
func findLayout(db *maxminddb.Reader) (layout, error) {
	seen := 0
	for network := range db.Networks() {
		var rec record
		if err := network.Decode(&rec); err != nil {
			return 0, fmt.Errorf("reading a record: %w", err)
		}
		if l := rec.layout(); l != layoutUnknown {
			return l, nil
		}
		if seen++; seen == layoutSample {
			break
		}
	}
	return 0, fmt.Errorf("database type %q: want records of a country or city database of MaxMind, DB-IP or IPinfo", db.Metadata.DatabaseType)
}

// tree is the search tree of a verified mmdb file: nodes of two records each.
type tree struct {
	file  []byte
	nodes uint64
	bits  uint // of a record: 24, 28 or 32
}

// record returns what a node's record on one side (0 or 1) points to: another
// node if it is below t.nodes.
func (t *tree) record(node uint64, side uint) uint64 {
	size := uint64(t.bits) / 4
	b := t.file[node*size : (node+1)*size]
	switch t.bits {
	case 24:
		b = b[3*side:]
		return uint64(b[0])<<16 | uint64(b[1])<<8 | uint64(b[2])
	case 28:
		high := uint64(b[3]>>(4*(1-side))) & 0xf
		b = b[4*side:]
		return high<<24 | uint64(b[0])<<16 | uint64(b[1])<<8 | uint64(b[2])
	}
	return uint64(binary.BigEndian.Uint32(b[4*side:]))
}

// ipv4 returns the node at ::/96, to which other branches may point: writers
// use them to include IPv4 as IPv4-mapped, 6to4 and Teredo.
func (t *tree) ipv4() uint64 {
	node := uint64(0)
	for depth := 0; depth < 96 && node < t.nodes; depth++ {
		node = t.record(node, 0)
	}
	return node
}

// check refuses trees whose branches share nodes: such a tree may have 2^128
// networks without being large.
func (t *tree) check() error {
	seen := make([]bool, t.nodes)
	shared := t.ipv4()
	for node := range t.nodes {
		for side := range uint(2) {
			to := t.record(node, side)
			if to >= t.nodes || to == shared {
				continue
			}
			if seen[to] {
				return fmt.Errorf("node %d of its tree is in two branches: they must not share nodes", to)
			}
			seen[to] = true
		}
	}
	return nil
}

// databaseReader collects the networks of a database, which come in order.
type databaseReader struct {
	layout     layout
	from       source
	facts      factList
	ids        map[uintptr]uint32 // by the record's place in the file
	ipv4, ipv6 merger
	networks   int
}

func (r *databaseReader) add(network maxminddb.Result) error {
	r.networks++
	id, err := r.fact(network)
	if err != nil {
		return err
	}
	p := network.Prefix().Masked()
	if p.Addr().Is4() {
		return r.ipv4.add(p, id)
	}
	if p.Bits() < 96 && p.Addr() == netip.IPv6Unspecified() {
		// A leaf above the subtree of IPv4 applies to IPv4 too.
		if err := r.ipv4.add(netip.PrefixFrom(netip.IPv4Unspecified(), 0), id); err != nil {
			return err
		}
	}
	return r.ipv6.add(p, id)
}

// fact returns the id of the fact in a network's record.
func (r *databaseReader) fact(network maxminddb.Result) (uint32, error) {
	id, ok := r.ids[network.Offset()]
	if ok {
		return id, nil
	}
	if len(r.ids) == maxRecords {
		return 0, fmt.Errorf("more than %d different records", maxRecords)
	}
	var rec record
	if err := network.Decode(&rec); err != nil {
		return 0, fmt.Errorf("reading the record of %s: %w", network.Prefix(), err)
	}
	id = r.facts.id(rec.fact(r.layout, r.from))
	r.ids[network.Offset()] = id
	return id, nil
}

// merger joins networks that come in order into steps.
type merger struct {
	steps stepWriter
	next  key // where the last network ended
	full  bool
}

var errOrder = errors.New("the networks of the database overlap or are out of order")

func (m *merger) add(p netip.Prefix, value uint32) error {
	first, last := keysOf(p)
	if m.full || first.less(m.next) {
		return errOrder
	}
	m.steps.push(m.next, 0)
	m.steps.push(first, value)
	next, more := last.next()
	m.next, m.full = next, !more
	return nil
}

func (m *merger) close() steps {
	if !m.full {
		m.steps.push(m.next, 0)
	}
	return m.steps.close()
}

// layout is the layout of the records of a database.
type layout uint8

const (
	layoutUnknown layout = iota
	layoutMaxMind        // country.iso_code, subdivisions.0.iso_code or .names.en, location.latitude
	layoutDBIP           // country_code, state1, latitude: the flat form
	layoutIPinfo         // country or country_code, region, lat and lng as text
)

// String returns the name of the provider whose layout it is.
func (l layout) String() string {
	return [...]string{"unknown", "MaxMind", "DB-IP", "IPinfo"}[l]
}

// record is one record of a database, decoded.
type record map[string]any

// layout returns the layout of the record, if it is recognizable.
func (r record) layout() layout {
	for _, name := range []string{"country", "registered_country", "continent", "location", "subdivisions"} {
		switch r[name].(type) {
		case map[string]any, []any:
			return layoutMaxMind
		}
	}
	for _, name := range []string{"country", "continent_code", "lat", "loc"} {
		if _, ok := r[name]; ok {
			return layoutIPinfo
		}
	}
	for _, name := range []string{"country_code", "latitude"} {
		if _, ok := r[name]; ok {
			return layoutDBIP
		}
	}
	return layoutUnknown
}

// fact returns the fact in a record of layout l. Fields that are absent, of
// another type or out of range are unknown.
func (r record) fact(l layout, from source) fact {
	var f fact
	switch l {
	case layoutMaxMind:
		f.geo = geoCode(r.child("country").text("iso_code"), r.subdivision())
		f.setPoint(r.child("location"), "latitude", "longitude")
	case layoutDBIP:
		f.geo = geoCode(r.text("country_code"), r.text("state1"))
		f.setPoint(r, "latitude", "longitude")
	case layoutIPinfo:
		country := cmp.Or(r.text("country_code"), r.text("country"))
		f.geo = geoCode(country, r.text("region"))
		f.setPoint(r, "lat", "lng")
		if !f.located {
			f.setPoint(r, "latitude", "longitude")
		}
	}
	f.geoFrom, f.atFrom = from, from
	return f
}

// setPoint sets the coordinates from two fields.
func (f *fact) setPoint(r record, latitude, longitude string) {
	lat, ok := r.number(latitude)
	lon, ok2 := r.number(longitude)
	c := Coordinates{lat, lon}
	if ok && ok2 && c.Validate() == nil {
		f.at, f.located = pointOf(c), true
	}
}

func (r record) text(name string) string {
	s, _ := r[name].(string)
	return s
}

func (r record) child(name string) record {
	m, _ := r[name].(map[string]any)
	return m
}

// subdivision returns the largest subdivision of a MaxMind record: its code, or
// its English name in databases without codes, such as DB-IP City Lite.
func (r record) subdivision() string {
	list, _ := r["subdivisions"].([]any)
	if len(list) == 0 {
		return ""
	}
	m, _ := list[0].(map[string]any)
	largest := record(m)
	return cmp.Or(largest.text("iso_code"), largest.child("names").text("en"))
}

// number reads a number, which IPinfo writes as text.
func (r record) number(name string) (float64, bool) {
	switch v := r[name].(type) {
	case float64:
		return v, true
	case float32:
		return float64(v), true
	case string:
		f, err := strconv.ParseFloat(v, 64)
		return f, err == nil
	}
	return 0, false
}

// geoCode returns the most specific code of the hierarchy for a country and a
// state, which may be a code or a name; "" for a country that is not in it.
func geoCode(country, state string) routing.GeoCode {
	if len(country) != 2 {
		return ""
	}
	code, err := routing.ParseGeoCode(country)
	if err != nil {
		return ""
	}
	switch code {
	case "AU", "CA", "US":
		if s, ok := stateCode(code, state); ok {
			return s
		}
	}
	return code
}
