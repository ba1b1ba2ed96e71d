package latency

import (
	"testing"

	"meridian/node/base/members/nodereport"
	"meridian/routing/geo/rtt"
)

// Whatever a file or another node holds, it is either refused or matches its version.
func FuzzParseSnapshot(f *testing.F) {
	for _, table := range []*rtt.Table{nil, rtt.NewTable([]rtt.Entry{{Scope: rtt.Scope{Network: testNetwork(1)}}})} {
		s, err := newSnapshot(snapshotHeader{Version: nodereport.TableVersion{Number: 1}}, table)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(s.encoded)
		f.Add(s.encoded[:len(s.encoded)-1])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := parseSnapshot(data)
		if err == nil && hashOf(data[len(data)-s.Version.Size:]) != s.Version.Hash {
			t.Errorf("accepted %q, which does not match its hash", data)
		}
	})
}
