package challenges

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/network/dnswire"
	"meridian/node/base/replica"
)

func declare(s *replica.Set) *replica.Table[Challenge] {
	return replica.Declare(s, replica.Spec[Challenge]{
		Records: cluster.RecordType[Challenge]{
			Kind: "challenge", Parse: parseChallenge, Displaces: Challenge.displaces, Timed: true, Lifetime: Challenge.Lifetime,
			MaxKeys: MaxChallenges, MaxPerKey: 1,
		},
		Policy: replica.Policy{File: "challenges", Role: intent.RoleDNS},
		Describe: func(c Challenge) replica.Description {
			return replica.Description{Type: "record", Name: displayName(c.Name), Detail: "changed by " + api.DescribeCaller(c.By)}
		},
	})
}

// Challenge is a temporary TXT record, or the tombstone of a deleted one.
type Challenge struct {
	Name    dnswire.Name `json:"name"`
	Text    string       `json:"text"`
	TTL     uint32       `json:"ttl"`    // seconds
	LifeMs  int64        `json:"lifeMs"` // lifetime, counted from when the record was written
	By      string       `json:"by"`     // the caller that set or deleted it
	Deleted bool         `json:"deleted,omitempty"`

	version cluster.Version
	author  cluster.NodeID
}

// Limits of a challenge.
const (
	MaxText          = 1024 // bytes
	MaxChallengeLife = 7 * 24 * time.Hour
	MaxChallengeTTL  = 24 * time.Hour

	MaxChallenges = 4096 // including tombstones, which expire when the record would have
	maxCaller     = 256  // bytes of By
)

// ChallengeKey returns the ledger key of a record. A name can have several records with
// different texts and lifetimes.
func ChallengeKey(name dnswire.Name, text string) string {
	sum := sha256.Sum256([]byte(string(name) + "\x00" + text))
	return hex.EncodeToString(sum[:16])
}

// Lifetime is how long the record is kept, from when it was written.
func (c Challenge) Lifetime() time.Duration { return time.Duration(c.LifeMs) * time.Millisecond }

// Validate checks a challenge against the limits.
func (c Challenge) Validate() error {
	if name, err := dnswire.ParseName(string(c.Name)); err != nil || name != c.Name {
		return fmt.Errorf("name %.80q must be fully qualified and in lower case", c.Name)
	}
	switch {
	case len(c.Text) > MaxText:
		return fmt.Errorf("the text is %d bytes long, but must be at most %d", len(c.Text), MaxText)
	case !utf8.ValidString(c.Text) || strings.ContainsFunc(c.Text, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return fmt.Errorf("text %.80q must be valid UTF-8 without control characters", c.Text)
	case time.Duration(c.TTL)*time.Second > MaxChallengeTTL:
		return fmt.Errorf("the TTL is %d seconds, but must be at most %d", c.TTL, MaxChallengeTTL/time.Second)
	case c.LifeMs < 1 || c.Lifetime() > MaxChallengeLife+time.Minute:
		return fmt.Errorf("the lifetime is %d ms, but must be positive and at most %v", c.LifeMs, MaxChallengeLife)
	case len(c.By) > maxCaller:
		return fmt.Errorf("the caller's name is %d bytes long, but must be at most %d", len(c.By), maxCaller)
	}
	return nil
}

// Encode writes a challenge as the body of a record.
func (c Challenge) Encode() ([]byte, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	return json.Marshal(c)
}

// displaces reports whether c replaces o. The later version wins, and the greater
// author ID breaks a tie.
func (c Challenge) displaces(o Challenge) bool {
	return o.version.Less(c.version) || o.version == c.version && o.author < c.author
}

func parseChallenge(r cluster.Record) (c Challenge, err error) {
	if err := json.Unmarshal(r.Body, &c); err != nil {
		return c, fmt.Errorf("reading a challenge: %w", err)
	}
	if err := c.Validate(); err != nil {
		return c, err
	}
	if r.Key != ChallengeKey(c.Name, c.Text) {
		return c, errors.New("the key of the challenge record does not match its name and text")
	}
	if intent.Time(r.Version.Major) > intent.TimeOf(time.Now().Add(replica.MaxAhead)) {
		return c, fmt.Errorf("challenge version %d is more than %s in the future", r.Version.Major, replica.MaxAhead)
	}
	c.version, c.author = r.Version, cluster.IDOf(r.Author)
	return c, nil
}
