package healthprobe

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"sort"
	"strings"
	"time"

	"meridian/internal/binread"
	"meridian/routing"
)

// Row is one observer's view of all targets at one moment. It is always sent as a
// whole, and only a row with a greater (Boot, N, Renewed) replaces it.
type Row struct {
	Observer string
	Location routing.LocationName
	Boot, N  uint64
	At       time.Time     // on the observer's clock; for display only
	Renewed  time.Duration // how long after At the observer last renewed the row; not encoded
	Anchor   Anchor
	Abstains bool // the observer may be isolated, so the entries do not count as votes
	// Unanchored means that the observer would not trust its network if a location fell silent.
	Unanchored bool
	Entries    []Entry
}

// Entry is an observer's view of one target. Entries are sorted by Target.
type Entry struct {
	Target   TargetID
	Health   routing.Health // what the observer's probes find: its vote
	Holding  bool           // Health is up, but the observer delays the return: rise, hold-down or manual failback
	Held     routing.Health // the quorum's verdict at the observer; a joining node adopts it
	Since    time.Time      // of Health
	Reason   Reason
	Answered bool          // the reason came from the target itself: a vote that needs no anchor
	First    time.Time     // first failed probe of the current outage; zero if not down
	Age      time.Duration // since the last conclusive probe; negative if there has been none
	Inferred bool          // the observer cannot probe the target, and votes by what it knows; not encoded
	// Doubted means that the observer may have lost its public side. Other nodes receive the entry
	// as ReasonOwnNetwork, without a vote.
	Doubted bool
	Overdue bool // a newer probe should have finished by now; not encoded
}

// maxReason is the most bytes of a Reason in a received row.
const maxReason = 40

// Validate reports whether a received row is within all limits.
func (r Row) Validate() error {
	if r.Observer == "" || len(r.Observer) > maxTargetID || r.Location == "" || len(r.Location) > maxTargetID {
		return fmt.Errorf("row of observer %.40q in location %.40q: both names must be 1 to %d bytes long", r.Observer, r.Location, maxTargetID)
	}
	if len(r.Entries) > MaxTargets {
		return fmt.Errorf("row of %q has %d entries; the limit is %d", r.Observer, len(r.Entries), MaxTargets)
	}
	for i, e := range r.Entries {
		if err := e.validate(); err != nil {
			return fmt.Errorf("row of %q: %w", r.Observer, err)
		}
		if i > 0 && r.Entries[i-1].Target >= e.Target {
			return fmt.Errorf("row of %q: entry %.40q is out of order; targets must be in ascending order", r.Observer, e.Target)
		}
	}
	return nil
}

func (e Entry) validate() error {
	if e.Target == "" || len(e.Target) > maxTargetID || len(e.Reason) > maxReason {
		return fmt.Errorf("entry %.40q, reason %.40q: the target must be 1 to %d bytes long, and the reason at most %d", e.Target, e.Reason, maxTargetID, maxReason)
	}
	if e.Health > routing.Down || e.Held > routing.Down {
		return fmt.Errorf("entry %.40q: health %d and held %d must be between 0 and %d", e.Target, e.Health, e.Held, routing.Down)
	}
	return nil
}

// newer reports whether r replaces o.
func (r Row) newer(o Row) bool {
	if r.Boot != o.Boot {
		return r.Boot > o.Boot
	}
	return r.N > o.N || r.N == o.N && r.Renewed > o.Renewed
}

// Entry returns the row's entry of a target.
func (r Row) Entry(id TargetID) (Entry, bool) {
	if e := r.find(id, new(int)); e != nil {
		return *e, true
	}
	return Entry{}, false
}

// find returns the entry of a target, or nil. It first tries the index in hint, and updates
// it, because most rows have the same targets.
func (r *Row) find(id TargetID, hint *int) *Entry {
	matches := func(i int) bool { return i < len(r.Entries) && r.Entries[i].Target == id }
	if !matches(*hint) {
		*hint = sort.Search(len(r.Entries), func(i int) bool { return r.Entries[i].Target >= id })
		if !matches(*hint) {
			return nil
		}
	}
	return &r.Entries[*hint]
}

// ErrRowFormat is returned for data that is not a valid encoded row.
var ErrRowFormat = errors.New("malformed row")

const (
	rowFormat  = 1
	maxRowText = 255 // bytes of a text inside an encoded row
	maxReasons = 128 // reasons in one encoded row

	// maxEntry is the most bytes one encoded entry takes: hash, flags, reason,
	// three ages.
	maxEntry = 8 + 1 + 1 + 3*binary.MaxVarintLen64
)

// The flags of an encoded entry. Bits 0 to 3 are Health and Held.
const (
	flagAnswered = 1 << 4
	// An entry with flagHolding is encoded as down.
	flagHolding = 1 << 5
	// flagAddress marks the entry of one address of a target.
	flagAddress = 1 << 6
	// flagExtended is always set. Without it, release 0.6.0 ignores the votes on some kinds of target.
	flagExtended = 1 << 7
)

// TargetHash is the hash that stands for a target in an encoded row.
func TargetHash(id TargetID) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id)) // never fails
	return h.Sum64()
}

// Encode writes r in parts of at most limit bytes, which is at least 1024. Each
// part is a row with other targets; its Observer is PartOf(r.Observer, i).
// Observer, Boot and N are not encoded: the record has them.
func (r Row) Encode(limit int) [][]byte {
	r = r.withoutDoubted()
	head, reasons := r.encodeHead()
	var parts [][]byte
	part := slices.Clone(head)
	for i := range r.Entries {
		entry := r.encodeEntry(&r.Entries[i], reasons)
		if len(part)+len(entry) > limit {
			parts = append(parts, part)
			part = slices.Clone(head)
		}
		part = append(part, entry...)
	}
	return append(parts, part)
}

func (r Row) hasDoubts() bool {
	return slices.ContainsFunc(r.Entries, func(e Entry) bool { return e.Doubted })
}

// withoutDoubted returns r without the votes that only its own node may count.
func (r Row) withoutDoubted() Row {
	if !r.hasDoubts() {
		return r
	}
	r.Entries = slices.Clone(r.Entries)
	for i, e := range r.Entries {
		if e.Doubted {
			r.Entries[i] = Entry{Target: e.Target, Reason: ReasonOwnNetwork, Age: -1}
		}
	}
	return r
}

// PartOf names the i-th part of an observer's row.
func PartOf(observer string, i int) string {
	if i == 0 {
		return observer
	}
	return fmt.Sprintf("%s/%d", observer, i)
}

// node reverses PartOf.
func (r *Row) node() string {
	node, _, _ := strings.Cut(r.Observer, "/")
	return node
}

// encodeHead writes everything but the entries.
func (r Row) encodeHead() (head []byte, reasons []Reason) {
	for i := range r.Entries {
		if e := &r.Entries[i]; len(reasons) < maxReasons && !slices.Contains(reasons, e.Reason) {
			reasons = append(reasons, e.Reason)
		}
	}
	flags := byte(r.Anchor) & 3
	if r.Abstains {
		flags |= 4
	}
	if r.Unanchored {
		flags |= 8
	}
	head = append(head, rowFormat, flags)
	head = binary.AppendVarint(head, r.At.UnixMilli())
	head = appendText(head, string(r.Location))
	head = append(head, byte(len(reasons)))
	for _, reason := range reasons {
		head = appendText(head, string(reason))
	}
	return head, reasons
}

func appendText(b []byte, s string) []byte {
	s = s[:min(len(s), maxRowText)]
	return append(append(b, byte(len(s))), s...)
}

func (r Row) encodeEntry(e *Entry, reasons []Reason) []byte {
	health, flags := e.Health, flagExtended|byte(e.Held)&3<<2
	if e.Answered {
		flags |= flagAnswered
	}
	if e.Holding {
		health, flags = routing.Down, flags|flagHolding
	}
	flags |= byte(health) & 3
	hash, isAddress := addressHash(e.Target)
	if isAddress {
		flags |= flagAddress
	} else {
		hash = TargetHash(e.Target)
	}
	b := binary.BigEndian.AppendUint64(make([]byte, 0, maxEntry), hash)
	b = append(b, flags, byte(max(0, slices.Index(reasons, e.Reason))))
	b = appendAgo(b, r.At, e.Since)
	b = appendAgo(b, r.At, e.First)
	if e.Age < 0 {
		return binary.AppendUvarint(b, 0)
	}
	return binary.AppendUvarint(b, uint64(e.Age.Milliseconds())+1)
}

// appendAgo writes how long before at t was; 0 where it never was.
func appendAgo(b []byte, at, t time.Time) []byte {
	if t.IsZero() {
		return binary.AppendUvarint(b, 0)
	}
	return binary.AppendUvarint(b, uint64(max(0, at.Sub(t).Milliseconds()))+1)
}

// DecodeRow reads what Encode wrote. targets finds a target by its hash;
// unknown ones are left out: they belong to another plan.
func DecodeRow(data []byte, targets func(hash uint64) (TargetID, bool)) (Row, error) {
	d := rowDecoder{binread.Reader{Rest: data}}
	var r Row
	if d.Byte() != rowFormat {
		return r, fmt.Errorf("row of %d bytes: %w: unknown format", len(data), ErrRowFormat)
	}
	flags := d.Byte()
	r.Anchor, r.Abstains, r.Unanchored = Anchor(flags&3), flags&4 != 0, flags&8 != 0
	r.At = time.UnixMilli(d.Varint()).UTC()
	r.Location = routing.LocationName(d.Text())
	reasons := make([]Reason, min(int(d.Byte()), maxReasons))
	for i := range reasons {
		reasons[i] = Reason(d.Text())
	}
	for len(d.Rest) > 0 {
		if len(r.Entries) >= MaxTargets {
			return Row{}, fmt.Errorf("row of %d bytes: %w: more than %d entries", len(data), ErrRowFormat, MaxTargets)
		}
		hash, e := d.entry(r.At, reasons)
		if id, known := targets(hash); known {
			e.Target = id
		}
		if e.Target != "" {
			r.Entries = append(r.Entries, e)
		}
	}
	if d.Failed {
		return Row{}, fmt.Errorf("row of %d bytes: %w: truncated", len(data), ErrRowFormat)
	}
	slices.SortFunc(r.Entries, func(a, b Entry) int { return strings.Compare(string(a.Target), string(b.Target)) })
	return r, nil
}

// rowDecoder reads values from an encoded row. After the end of the data all
// values are zero.
type rowDecoder struct{ binread.Reader }

// maxAgo limits how long ago a time may be: ten years.
const maxAgo = 10 * 365 * 24 * 60 * 60 * 1000

func (d *rowDecoder) ago(at time.Time) time.Time {
	v := d.Uvarint()
	if v == 0 {
		return time.Time{}
	}
	return at.Add(-time.Duration(min(v-1, maxAgo)) * time.Millisecond)
}

func (d *rowDecoder) entry(at time.Time, reasons []Reason) (hash uint64, e Entry) {
	hash = binary.BigEndian.Uint64(d.Bytes(8))
	flags, reason := d.Byte(), int(d.Byte())
	e.Health, e.Held, e.Answered = routing.Health(flags&3), routing.Health(flags>>2&3), flags&flagAnswered != 0
	if flags&flagAddress != 0 {
		e.Target = addressIDOf(hash)
	}
	if flags&flagHolding != 0 {
		e.Health, e.Holding = routing.Up, true
	}
	if reason < len(reasons) {
		e.Reason = reasons[reason]
	}
	e.Since, e.First = d.ago(at), d.ago(at)
	e.Age = time.Duration(min(d.Uvarint(), maxAgo))*time.Millisecond - time.Millisecond
	if e.Age < 0 {
		e.Age = -1
	}
	return hash, e
}
