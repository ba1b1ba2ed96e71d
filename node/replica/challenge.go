package replica

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/network/dnswire"
)

// ChallengeBlob is the state file of TXT records that live for a while.
const ChallengeBlob = "challenges"

// Challenge is a TXT record that lives for a while, or the note that it was
// deleted.
type Challenge struct {
	Name    dnswire.Name `json:"name"`
	Text    string       `json:"text"`
	TTL     uint32       `json:"ttl"`    // seconds
	LifeMs  int64        `json:"lifeMs"` // since it was written
	By      string       `json:"by"`     // who set it, or deleted it
	Deleted bool         `json:"deleted,omitempty"`

	version cluster.Version
	author  cluster.NodeID
}

// Limits of a challenge.
const (
	MaxText          = 1024 // octets
	MaxChallengeLife = 7 * 24 * time.Hour
	MaxChallengeTTL  = 24 * time.Hour

	MaxChallenges = 4096 // deleted ones included, until their lives would have been over
	maxCaller     = 256  // bytes of By
)

// ChallengeKey is the key of a text at a name: there may be several at a name,
// each with its own life.
func ChallengeKey(name dnswire.Name, text string) string {
	sum := sha256.Sum256([]byte(string(name) + "\x00" + text))
	return hex.EncodeToString(sum[:16])
}

// Lifetime is how long the record is kept, from when it was written.
func (c Challenge) Lifetime() time.Duration { return time.Duration(c.LifeMs) * time.Millisecond }

// Validate returns what is wrong with a challenge.
func (c Challenge) Validate() error {
	if name, err := dnswire.ParseName(string(c.Name)); err != nil || name != c.Name {
		return fmt.Errorf("name %.80q: want an absolute one in lower case", c.Name)
	}
	switch {
	case len(c.Text) > MaxText:
		return fmt.Errorf("text of %d octets: want at most %d", len(c.Text), MaxText)
	case !utf8.ValidString(c.Text) || strings.ContainsFunc(c.Text, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return fmt.Errorf("text %.80q: want UTF-8 without control characters", c.Text)
	case time.Duration(c.TTL)*time.Second > MaxChallengeTTL:
		return fmt.Errorf("TTL of %d seconds: want at most %d", c.TTL, MaxChallengeTTL/time.Second)
	case c.LifeMs < 1 || c.Lifetime() > MaxChallengeLife+time.Minute:
		return fmt.Errorf("life of %d ms: want at most %v", c.LifeMs, MaxChallengeLife)
	case len(c.By) > maxCaller:
		return fmt.Errorf("caller of %d bytes: want at most %d", len(c.By), maxCaller)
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

// displaces reports whether a replaces b: the later one does, of two at one time
// the one of the greater author.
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
		return c, errors.New("challenge under another key than its own")
	}
	if intent.Time(r.Version.Major) > intent.TimeOf(time.Now().Add(maxAhead)) {
		return c, fmt.Errorf("challenge of version %d: names a time more than %s ahead", r.Version.Major, maxAhead)
	}
	c.version, c.author = r.Version, cluster.IDOf(r.Author)
	return c, nil
}
