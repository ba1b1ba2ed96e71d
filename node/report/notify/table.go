package notify

import (
	"encoding/json"
	"fmt"

	"meridian/cluster"
	"meridian/node/base/replica"
)

func declare(s *replica.Set) *replica.Table[Notices] {
	return replica.Declare(s, replica.Spec[Notices]{
		Records: cluster.RecordType[Notices]{Kind: "notice", Parse: parseNotices, Displaces: Notices.displaces, MaxKeys: 1, MaxPerKey: 1},
		Policy:  replica.Policy{File: "notices"},
	})
}

// NoticeKey is the key of the only notification record.
const NoticeKey = "notices"

// maxRecordBytes is the maximum size of that record in bytes.
const maxRecordBytes = cluster.MaxRecord

// Notices is the notification record, which holds the notifications already sent and
// the send queue.
type Notices struct {
	Data []byte // JSON

	Version cluster.Version
	author  cluster.NodeID
}

// displaces reports whether a replaces b. The later version wins, and the greater
// author ID breaks a tie.
func (a Notices) displaces(b Notices) bool {
	return b.Version.Less(a.Version) || b.Version == a.Version && b.author < a.author
}

func parseNotices(r cluster.Record) (Notices, error) {
	out := Notices{Data: append([]byte(nil), r.Body...), Version: r.Version, author: cluster.IDOf(r.Author)}
	switch {
	case r.Key != NoticeKey, len(r.Body) > maxRecordBytes, !json.Valid(r.Body):
		return out, fmt.Errorf("invalid notification record %.40q of %d bytes; it must be JSON of at most %d bytes with the key %s", r.Key, len(r.Body), maxRecordBytes, NoticeKey)
	case r.Version.Major > replica.MaxVersion:
		return out, fmt.Errorf("the notification record has version %d, but the limit is %d", r.Version.Major, uint64(replica.MaxVersion))
	}
	return out, nil
}
