package access

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/node/base/replica"
)

// session is the replicated record of a sign-in.
type session struct {
	identity
	Hash     string        `json:"hash"` // see api.HashSession
	Created  time.Time     `json:"created"`
	Lifetime time.Duration `json:"lifetime"`
	Node     string        `json:"node"`
	Remote   string        `json:"remote"`
	Ended    bool          `json:"ended,omitempty"`

	id     string
	author cluster.NodeID
}

func parseSession(r cluster.Record) (session, error) {
	v := session{id: r.Key, author: cluster.IDOf(r.Author)}
	if err := json.Unmarshal(r.Body, &v); err != nil {
		return v, fmt.Errorf("reading session %s: %w", r.Key, err)
	}
	if v.Lifetime <= 0 || v.Lifetime > configs.MaxSessionLifetime {
		return v, fmt.Errorf("session %s has the lifetime %v, which is out of range", r.Key, v.Lifetime)
	}
	return v, nil
}

func (v session) version() uint64 {
	if v.Ended {
		return 2
	}
	return 1
}

// displaces is the merge rule: the end of a session is final.
func (v session) displaces(o session) bool {
	return cmp.Or(cmp.Compare(v.version(), o.version()), cmp.Compare(v.author, o.author)) > 0
}

func (v session) draft() cluster.Draft {
	body, _ := json.Marshal(v) // it has only strings and numbers, and a time that was read from the clock or JSON
	return cluster.Draft{Key: v.id, Version: cluster.Version{Major: v.version()}, Body: body}
}

// ended returns the record that ends a session. It is younger and has the same lifetime, so it expires later.
func (v session) ended() cluster.Draft {
	v.Ended, v.Claims = true, nil
	return v.draft()
}

// declare declares the table of sessions, which is saved on disk but left out of backups.
func declare(s *replica.Set) *replica.Table[session] {
	return replica.Declare(s, replica.Spec[session]{
		Records: cluster.RecordType[session]{
			Kind: "signin", Parse: parseSession, Displaces: session.displaces, MaxKeys: 8192, MaxPerKey: 1,
			Lifetime: func(v session) time.Duration { return v.Lifetime },
		},
		Policy: replica.Policy{File: "sign-ins", NoBackup: true},
		Describe: func(v session) replica.Description {
			return replica.Description{Type: "session", Name: v.id, Detail: v.Name}
		},
		Revoke: func(v session) (cluster.Draft, bool) { return v.ended(), true },
	})
}
