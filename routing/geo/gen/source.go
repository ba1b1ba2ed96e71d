package main

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/oschwald/maxminddb-golang/v2"

	"meridian/routing/geo/internal/compact"
)

// source describes an npm package of geolocation databases (mmdb files).
type source struct {
	header compact.Header
	files  []pinnedFile
}

// pinnedFile is a file of a package with its expected checksum.
type pinnedFile struct{ name, sha256 string }

// table holds the geographic areas and address ranges that are written to the output file.
type table struct {
	areas      []compact.Area
	ipv4, ipv6 []compact.Range
}

// download fetches the package with npm and unpacks it into dir.
func (s *source) download(dir string) error {
	name := s.header.Package + "@" + s.header.Version
	pack := exec.Command("npm", "pack", "--silent", name)
	pack.Dir, pack.Stderr = dir, os.Stderr
	if err := pack.Run(); err != nil {
		return fmt.Errorf("fetching %s: %w", name, err)
	}
	archives, err := filepath.Glob(filepath.Join(dir, "*.tgz"))
	if err != nil || len(archives) != 1 {
		return fmt.Errorf("fetching %s: npm left %d archives instead of one", name, len(archives))
	}
	unpack := exec.Command("tar", "-xzf", archives[0], "--strip-components=1")
	unpack.Dir, unpack.Stderr = dir, os.Stderr
	if err := unpack.Run(); err != nil {
		return fmt.Errorf("unpacking %s: %w", name, err)
	}
	return nil
}

// generate returns the table file for the package that is unpacked in dir.
func (s *source) generate(dir string) ([]byte, error) {
	header := s.header
	var databases []*maxminddb.Reader
	for _, f := range s.files {
		path := filepath.Join(dir, f.name)
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if sum := fmt.Sprintf("%x", sha256.Sum256(data)); sum != f.sha256 {
			return nil, fmt.Errorf("%s has SHA-256 %s, but that of version %s is %s", path, sum, header.Version, f.sha256)
		}
		db, err := maxminddb.OpenBytes(data)
		if err != nil {
			return nil, fmt.Errorf("opening %s: %w", path, err)
		}
		header.Built = db.Metadata.BuildTime().UTC()
		databases = append(databases, db)
	}
	t, err := convertRegions(databases)
	if err != nil {
		return nil, err
	}
	return compact.Encode(header, t.areas, t.ipv4, t.ipv6)
}

// record holds the fields read from a DB-IP database record.
type record struct {
	Country   string  `maxminddb:"country_code"`
	State     string  `maxminddb:"state1"`
	Latitude  float64 `maxminddb:"latitude"`
	Longitude float64 `maxminddb:"longitude"`
}

// readNetworks calls add for each network of the databases, in order, with its position in cells.
// Each distinct record is decoded once.
func readNetworks(databases []*maxminddb.Reader, cells *cellList, add func(netip.Prefix, position)) error {
	for _, db := range databases {
		positions := make(map[uintptr]position)
		for network := range db.Networks() {
			at, ok := positions[network.Offset()]
			if !ok || network.Err() != nil {
				var r record
				if err := network.Decode(&r); err != nil {
					return fmt.Errorf("reading %s: %w", network.Prefix(), err)
				}
				at = cells.locate(r)
				positions[network.Offset()] = at
			}
			// The table format cannot represent IPv6 networks smaller than a /64.
			if network.Prefix().Bits() <= 64 {
				add(network.Prefix(), at)
			}
		}
	}
	return nil
}

// startOf returns the top 64 bits of a network's first address. An IPv4 address occupies the high
// 32 bits.
func startOf(p netip.Prefix) uint64 {
	var b [16]byte
	copy(b[:], p.Addr().AsSlice())
	return binary.BigEndian.Uint64(b[:])
}
