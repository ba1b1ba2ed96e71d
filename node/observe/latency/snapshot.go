package latency

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/node/base/members/nodereport"
	"meridian/routing/geo/rtt"
)

// snapshot is one version of the table. Its content never changes.
type snapshot struct {
	snapshotHeader
	table   *rtt.Table // nil if it is empty
	encoded []byte     // header and table, for the disk and for other nodes

	counting     sync.Once
	networkCount int
}

type snapshotHeader struct {
	Version   nodereport.TableVersion `json:"version"`
	Published time.Time               `json:"published"`
}

// newSnapshot encodes a table, and fills in the hash and size of its version.
func newSnapshot(h snapshotHeader, table *rtt.Table) (*snapshot, error) {
	s := &snapshot{snapshotHeader: h}
	var payload []byte
	if table.Len() > 0 {
		payload, _ = table.MarshalBinary() // it cannot fail
		s.table = table
	}
	s.Version.Hash, s.Version.Size = hashOf(payload), len(payload)
	s.encoded = encodeMessage(s.snapshotHeader, payload)
	if len(s.encoded) > cluster.MaxBody {
		return nil, fmt.Errorf("the table has %d bytes, but at most %d can be sent to other nodes", len(s.encoded), cluster.MaxBody)
	}
	return s, nil
}

// parseSnapshot decodes and verifies a snapshot from the disk or from another node.
func parseSnapshot(data []byte) (*snapshot, error) {
	s := &snapshot{encoded: data}
	payload, err := decodeMessage(data, &s.snapshotHeader)
	if err != nil {
		return nil, err
	}
	if len(payload) != s.Version.Size || hashOf(payload) != s.Version.Hash {
		return nil, fmt.Errorf("version %d of the table does not match its checksum", s.Version.Number)
	}
	if len(payload) > 0 {
		if s.table, err = rtt.ParseTable(payload); err != nil {
			return nil, fmt.Errorf("decoding version %d of the table: %w", s.Version.Number, err)
		}
	}
	return s, nil
}

// networks returns the number of client networks that have samples of their own.
func (s *snapshot) networks() int {
	s.counting.Do(func() {
		for e := range s.table.All() {
			if e.Kind == rtt.KindNetwork && e.Scope.Network.IsValid() {
				s.networkCount++
			}
		}
	})
	return s.networkCount
}

func hashOf(payload []byte) string {
	sum := sha256.Sum256(payload)
	return hex.EncodeToString(sum[:12])
}

// encodeMessage returns a header as one line of JSON, followed by a binary payload.
// The state file and all calls have this form.
func encodeMessage(header any, payload []byte) []byte {
	line, _ := json.Marshal(header) // headers have only strings, numbers and times that were read from a clock
	return append(append(line, '\n'), payload...)
}

// decodeMessage reads the header of a message and returns its payload.
func decodeMessage(data []byte, header any) (payload []byte, err error) {
	line, payload, found := bytes.Cut(data, []byte{'\n'})
	if !found {
		return nil, errors.New("the header is missing")
	}
	if err := json.Unmarshal(line, header); err != nil {
		return nil, fmt.Errorf("decoding the header: %w", err)
	}
	return payload, nil
}
