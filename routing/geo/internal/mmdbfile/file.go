package mmdbfile

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"time"
	"unicode/utf8"

	"github.com/oschwald/maxminddb-golang/v2"
)

// separatorSize is the number of zero bytes between the search tree and the data
// section.
const separatorSize = 16

// metadataMarker ends the data section.
const metadataMarker = "\xab\xcd\xefMaxMind.com"

// maxRecords is the maximum number of different records in a file.
const maxRecords = 4 << 20

// File is an open database.
type File struct {
	Type  string
	Built time.Time

	tree    tree
	ipv6    bool
	data    []byte
	records recordIndex
}

// Open verifies the metadata and the data section of a file. The search tree is
// verified by Walk. The result refers to file, which must not change.
func Open(file []byte) (*File, error) {
	db, err := maxminddb.OpenBytes(file, maxminddb.DisableStringCache())
	if err != nil {
		return nil, fmt.Errorf("opening: %w", err)
	}
	f, err := verified(file, &db.Metadata)
	if err != nil {
		return nil, fmt.Errorf("verifying: %w", err)
	}
	return f, nil
}

// Records returns the number of different records.
func (f *File) Records() int { return f.records.count }

// verified splits a file into its sections and verifies the metadata and the data section. It
// relies on maxminddb.OpenBytes having checked that the search tree and the separator end before
// the metadata.
func verified(file []byte, m *maxminddb.Metadata) (*File, error) {
	if err := checkMetadata(m); err != nil {
		return nil, err
	}
	treeSize := int(m.NodeCount * (m.RecordSize / 4))
	if [separatorSize]byte(file[treeSize:]) != [separatorSize]byte{} {
		return nil, errors.New("the separator after the search tree is damaged")
	}
	f := &File{
		Type:  m.DatabaseType,
		Built: time.Unix(int64(m.BuildEpoch), 0).UTC(),
		tree:  tree{file[:treeSize], uint32(m.NodeCount), m.RecordSize},
		ipv6:  m.IPVersion == 6,
		data:  file[treeSize+separatorSize : bytes.LastIndex(file, []byte(metadataMarker))],
	}
	offsets, err := f.tree.recordOffsets(len(f.data))
	if err != nil {
		return nil, err
	}
	if f.records = newRecordIndex(offsets); f.records.count > maxRecords {
		return nil, fmt.Errorf("%d different records: must be at most %d", f.records.count, maxRecords)
	}
	return f, verifyData(f.data, offsets)
}

func checkMetadata(m *maxminddb.Metadata) error {
	switch {
	case m.BinaryFormatMajorVersion != 2 || m.BinaryFormatMinorVersion != 0:
		return fmt.Errorf("format version %d.%d: must be 2.0", m.BinaryFormatMajorVersion, m.BinaryFormatMinorVersion)
	case m.DatabaseType == "" || !utf8.ValidString(m.DatabaseType):
		return fmt.Errorf("database_type %q: must be UTF-8 text that is not empty", m.DatabaseType)
	case m.IPVersion != 4 && m.IPVersion != 6:
		return fmt.Errorf("ip_version %d: must be 4 or 6", m.IPVersion)
	case m.RecordSize != 24 && m.RecordSize != 28 && m.RecordSize != 32:
		return fmt.Errorf("record_size %d: must be 24, 28 or 32", m.RecordSize)
	case m.NodeCount == 0 || m.NodeCount > math.MaxInt32:
		return fmt.Errorf("node_count %d: must be between 1 and %d", m.NodeCount, math.MaxInt32)
	}
	return nil
}
