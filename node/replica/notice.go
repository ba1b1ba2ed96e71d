package replica

import (
	"encoding/json"
	"fmt"

	"meridian/cluster"
)

// NoticeBlob is the state file of the notification record.
const NoticeBlob = "notices"

// NoticeKey is the one key of its records.
const NoticeKey = "notices"

// maxNotices is the most bytes of such a record.
const maxNotices = 256 << 10

// Notices holds what was notified, and the send queue. Whoever sends
// the notifications reads and writes the content.
type Notices struct {
	Data []byte // JSON

	Version cluster.Version
	author  cluster.NodeID
}

// displaces reports whether a replaces b: the later version does, of two the one of the
// greater author.
func (a Notices) displaces(b Notices) bool {
	return b.Version.Less(a.Version) || b.Version == a.Version && b.author < a.author
}

func parseNotices(r cluster.Record) (Notices, error) {
	out := Notices{Data: append([]byte(nil), r.Body...), Version: r.Version, author: cluster.IDOf(r.Author)}
	switch {
	case r.Key != NoticeKey, len(r.Body) > maxNotices, !json.Valid(r.Body):
		return out, fmt.Errorf("record %.40q of %d bytes: want JSON of at most %d bytes under %s", r.Key, len(r.Body), maxNotices, NoticeKey)
	case r.Version.Major > maxEdition:
		return out, fmt.Errorf("notices of version %d: want at most %d", r.Version.Major, uint64(maxEdition))
	}
	return out, nil
}
