package replay

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"slices"
	"time"

	"meridian/internal/storage/segmentlog"
	"meridian/routing/geo/rtt"
)

const (
	maxTableSize = 16 << 20 // uncompressed
	maxDiffRows  = 1 << 19  // diffs with more rows than this are merged while they are read

	// latencyWindow is the maximum age of the record of routes that are in use. They are recorded
	// again with each segment of history.Routing, which lasts at most a day.
	latencyWindow = 25 * time.Hour
)

// latencyRecord is an entry of history.Latency. It holds an rtt.Diff from the previous record of its
// segment, as two compressed tables.
// Only each network's ranking is recorded, without the measured times. Every name server records its own copy,
// so a large table expires early.
type latencyRecord struct {
	Digest  string `json:"digest"` // identifies the resulting routes
	Changed []byte `json:"changed,omitempty"`
	Removed []byte `json:"removed,omitempty"`
}

// routesDigest returns "" if a table does not affect routing.
func routesDigest(t *rtt.Table) string {
	routes := t.DiffFrom(nil).Changed
	if routes.Len() == 0 {
		return ""
	}
	data, _ := routes.MarshalBinary() // it cannot fail
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

func packTable(t *rtt.Table) []byte {
	if t.Len() == 0 {
		return nil
	}
	var out bytes.Buffer
	data, _ := t.MarshalBinary() // none of these calls can fail
	w := gzip.NewWriter(&out)
	_, _ = w.Write(data)
	_ = w.Close()
	return out.Bytes()
}

func unpackTable(data []byte) (*rtt.Table, error) {
	if len(data) == 0 {
		return nil, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	if data, err = io.ReadAll(io.LimitReader(r, maxTableSize)); err != nil {
		return nil, err
	}
	return rtt.ParseTable(data)
}

// findRoutes returns the routes with a digest that any node recorded around a time, or nil.
func findRoutes(log *segmentlog.Log, digest string, at time.Time) *rtt.Table {
	for _, s := range slices.Backward(log.Segments(at.Add(-latencyWindow), at.Add(time.Second))) {
		records, err := log.Read(s.ID)
		if err != nil {
			continue
		}
		var chain []latencyRecord
		for _, data := range records {
			var r latencyRecord
			if json.Unmarshal(data, &r) != nil {
				break
			}
			if chain = append(chain, r); r.Digest == digest {
				return applyDiffs(chain)
			}
		}
	}
	return nil
}

// applyDiffs returns nil if a record is damaged.
func applyDiffs(chain []latencyRecord) *rtt.Table {
	var diffs []rtt.Diff
	rows := 0
	for _, r := range chain {
		changed, err1 := unpackTable(r.Changed)
		removed, err2 := unpackTable(r.Removed)
		if err1 != nil || err2 != nil {
			return nil
		}
		diffs = append(diffs, rtt.Diff{Changed: changed, Removed: removed})
		if rows += changed.Len() + removed.Len(); rows > maxDiffRows {
			diffs, rows = []rtt.Diff{{Changed: rtt.Patched(diffs)}}, 0
		}
	}
	return rtt.Patched(diffs)
}
