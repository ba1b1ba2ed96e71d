package geo

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/oschwald/maxminddb-golang/v2"

	"meridian/internal/text/textfile"
	"meridian/routing"
)

// staleAfter is the age at which a database is reported as outdated.
const staleAfter = 45 * 24 * time.Hour

// Database is the state of one database file.
type Database struct {
	Path   string `json:"path"`
	Type   string `json:"type"`   // database_type from the file's metadata
	Layout string `json:"layout"` // MaxMind, DB-IP or IPinfo
	// Built is when the provider built the database. It is zero if the file has never been loaded.
	Built    time.Time `json:"built"`
	Networks int       `json:"networks"` // number of networks in the file
	SHA256   string    `json:"sha256"`   // checksum of the loaded version
	// Error says why the latest attempt to load the file failed. It is empty after a success.
	Error string `json:"error"`
}

// Stale reports whether the database was built more than 45 days before now.
func (d *Database) Stale(now time.Time) bool {
	return !d.Built.IsZero() && now.Sub(d.Built) > staleAfter
}

// slot holds a configured database and the last version of it that loaded successfully.
type slot struct {
	Database
	// layer holds the decoded contents of the database. It is nil until the first successful load.
	layer *layer
	from  source
}

// load rereads the database file and returns an updated copy of s. It keeps the previously loaded
// data if the file is unchanged or invalid. changed reports whether the data was replaced.
func (s slot) load(c *cache) (next slot, changed bool, err error) {
	digest, err := digestFile(s.Path)
	if err != nil {
		return s.failed(err)
	}
	if s.layer != nil && digest == s.SHA256 {
		s.Error = ""
		return s, false, nil
	}
	l, about := c.load(digest, s.from)
	if l == nil {
		file, err := readFile(s.Path, maxDatabaseBytes)
		if err != nil {
			return s.failed(err)
		}
		if l, about, err = readDatabase(file, s.from); err != nil {
			return s.failed(err)
		}
		digest = fmt.Sprintf("%x", sha256.Sum256(file)) // the file may have been replaced since digestFile read it
		c.save(digest, l, about)
	}
	s.layer = l
	s.Type, s.Layout, s.Built, s.Networks = about.kind, about.layout.String(), about.built, about.networks
	s.SHA256, s.Error = digest, ""
	return s, true, nil
}

// parallelLoads limits how many databases are read at the same time, because each is held in memory
// while it is read. Most installations have one for IPv4 and one for IPv6.
const parallelLoads = 2

// loadResult holds the return values of slot.load.
type loadResult struct {
	slot
	changed bool
	err     error
}

// loadAll loads the given databases in parallel and returns the results in the same order.
func loadAll(slots []slot, c *cache) []loadResult {
	results := make([]loadResult, len(slots))
	running := make(chan struct{}, parallelLoads)
	var wg sync.WaitGroup
	for i := range slots {
		running <- struct{}{}
		wg.Go(func() {
			r := &results[i]
			r.slot, r.changed, r.err = slots[i].load(c)
			<-running
		})
	}
	wg.Wait()
	return results
}

func (s slot) failed(err error) (slot, bool, error) {
	err = fmt.Errorf("geo: reading database %s: %w", s.Path, err)
	s.Error = err.Error()
	return s, false, err
}

// openFile opens a regular file of at most limit bytes and returns its size.
func openFile(path string, limit int64) (*os.File, int64, error) {
	f, err := textfile.Open(path)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err == nil && info.Size() > limit {
		err = fmt.Errorf("the file has %d bytes, but may have at most %d", info.Size(), limit)
	}
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}

// readFile returns the contents of a regular file of at most limit bytes.
func readFile(path string, limit int64) ([]byte, error) {
	f, size, err := openFile(path, limit)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	file := make([]byte, size)
	_, err = io.ReadFull(f, file)
	return file, err
}

// digestFile returns the SHA-256 of a database without holding it in memory.
func digestFile(path string) (string, error) {
	f, size, err := openFile(path, maxDatabaseBytes)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.CopyN(sum, f, size)
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}

// maxDatabaseBytes is the maximum size of a database file.
const maxDatabaseBytes = 1 << 30

// databaseInfo describes a database file.
type databaseInfo struct {
	kind     string // database_type from the file's metadata
	layout   layout
	built    time.Time
	networks int
}

// readDatabase verifies and decodes an mmdb file. The result keeps no reference to the file's
// bytes.
func readDatabase(file []byte, from source) (*layer, databaseInfo, error) {
	db, err := maxminddb.OpenBytes(file)
	if err != nil {
		return nil, databaseInfo{}, fmt.Errorf("opening: %w", err)
	}
	db.Metadata.Description = map[string]string{"en": "unused"} // Verify requires one, but the format does not
	if err := db.Verify(); err != nil {
		return nil, databaseInfo{}, fmt.Errorf("verifying: %w", err)
	}
	records := newRecordReader(from)
	l, networks, err := readNetworks(db, records)
	if err != nil {
		return nil, databaseInfo{}, fmt.Errorf("reading the networks: %w", err)
	}
	if records.layout == layoutUnknown {
		return nil, databaseInfo{}, fmt.Errorf("database type %q is not supported: "+
			"it must be a country or city database from MaxMind, DB-IP or IPinfo", db.Metadata.DatabaseType)
	}
	return l, databaseInfo{db.Metadata.DatabaseType, records.layout, db.Metadata.BuildTime().UTC(), networks}, nil
}

// errSharedNodes means that a search tree has more networks than its size allows, which is one more
// than it has nodes. Verify allows 128 times as many, and decoding them all would take too long.
var errSharedNodes = errors.New("the search tree is damaged: its branches must not share nodes")

// readNetworks decodes a verified database, without the IPv6 aliases of IPv4. It also returns the
// number of networks that have a record.
func readNetworks(db *maxminddb.Reader, records *recordReader) (l *layer, networks int, err error) {
	var ipv4, ipv6 stepWriter
	options := []maxminddb.NetworksOption{maxminddb.IncludeNetworksWithoutData()}
	// If one record covers all of IPv4, the module mistakes other networks with that record for aliases.
	if first := db.Lookup(netip.IPv4Unspecified()).Prefix(); first.Addr().Is6() || first.Bits() == 0 {
		options = append(options, maxminddb.IncludeAliasedNetworks())
	}
	leaves := uint(0)
	for network := range db.Networks(options...) {
		if leaves++; leaves > db.Metadata.NodeCount+1 {
			return nil, 0, errSharedNodes
		}
		if network.Err() == nil && !network.Found() {
			continue
		}
		id, err := records.id(network)
		if err != nil {
			return nil, 0, err
		}
		networks++
		prefix, family := network.Prefix(), &ipv6
		if prefix.Addr().Is4() {
			family = &ipv4
		} else if prefix.Addr().IsUnspecified() { // it contains ::/96, which holds the IPv4 addresses
			ipv4.push(key{}, id)
		}
		first, last := keysOf(prefix)
		family.push(first, id)
		if next, ok := last.next(); ok {
			family.push(next, 0)
		}
	}
	return &layer{ipv4.close(), ipv6.close(), records.facts.list}, networks, nil
}

// geoCode returns the most specific code for a country and a state. The state may be a code or a
// name. The result is "" for an unknown country.
func geoCode(country, state string) routing.GeoCode {
	code, err := routing.ParseGeoCode(country)
	if err != nil || len(country) != 2 {
		return ""
	}
	if s, ok := State(code, state); ok {
		return s
	}
	return code
}
