package cluster

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"time"

	"meridian/internal/binread"
)

// An envelope is an application message sent through memberlist. Its first byte is one of these
// types. Unknown types are ignored.
const (
	envelopeRecords    = 1 // a list of records with their kinds
	envelopeHello      = 2 // see hello
	envelopeDigests    = 3 // see digests
	envelopeStreamOnly = 4 // like envelopeRecords, but sent only over authenticated peer streams
)

const sumBytes = 8

// hello is the periodic heartbeat message between nodes. It includes checksums of the sender's
// records, so that the receiver can detect differences.
type hello struct {
	from     NodeID
	packet   bool          // sent over UDP rather than a stream
	lastSeen time.Duration // time since the sender last got a packet from the receiver; negative if it never has
	items    []item        // a checksum for each record kind, and record renewals (see Ledger.Renew)
}

// digests is a message with a node's digest for each record kind.
type digests struct {
	from      NodeID
	wantReply bool // asks the receiver to reply with its digests
	all       []item
}

// item is a record kind with a payload for that kind.
type item struct {
	kind Kind
	body []byte
}

func appendID(b []byte, id NodeID) []byte {
	raw, err := hex.DecodeString(string(id))
	if err != nil || len(raw) != nodeIDBytes {
		raw = make([]byte, nodeIDBytes)
	}
	return append(b, raw...)
}

func readID(r *binread.Reader) NodeID { return NodeID(hex.EncodeToString(r.Bytes(nodeIDBytes))) }

func appendItem(b []byte, i item) []byte {
	b = append(b, byte(len(i.kind)))
	b = append(b, i.kind...)
	b = binary.AppendUvarint(b, uint64(len(i.body)))
	return append(b, i.body...)
}

// cutItems parses all items in b. Their bodies alias b.
func cutItems(b []byte) (out []item, ok bool) {
	for len(b) > 0 {
		kind, rest, ok := cutText(b)
		if !ok {
			return out, false
		}
		n, size := binary.Uvarint(rest)
		if size <= 0 || n > uint64(len(rest)-size) {
			return out, false
		}
		out = append(out, item{Kind(kind), rest[size : size+int(n)]})
		b = rest[size+int(n):]
	}
	return out, true
}

func appendItems(b []byte, items []item) []byte {
	for _, i := range items {
		b = appendItem(b, i)
	}
	return b
}

func recordsEnvelope(items ...item) []byte { return appendItems([]byte{envelopeRecords}, items) }

// boolByte encodes a boolean.
func boolByte(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// never is the wire encoding of a negative hello.lastSeen.
const never = math.MaxUint16

func (h hello) envelope() []byte {
	b := append(appendID([]byte{envelopeHello}, h.from), boolByte(h.packet))
	seconds := uint16(never)
	if h.lastSeen >= 0 {
		seconds = uint16(min(h.lastSeen/time.Second, never-1))
	}
	return appendItems(binary.BigEndian.AppendUint16(b, seconds), h.items)
}

func parseHello(b []byte) (h hello, ok bool) {
	r := binread.Reader{Rest: b}
	h = hello{from: readID(&r), packet: r.Byte() == 1, lastSeen: -1}
	if s := binary.BigEndian.Uint16(r.Bytes(2)); s != never {
		h.lastSeen = time.Duration(s) * time.Second
	}
	h.items, ok = cutItems(r.Rest)
	return h, ok && !r.Failed
}

func (d digests) envelope() []byte {
	b := appendID([]byte{envelopeDigests}, d.from)
	return appendItems(append(b, boolByte(d.wantReply)), d.all)
}

func parseDigests(b []byte) (d digests, ok bool) {
	r := binread.Reader{Rest: b}
	d = digests{from: readID(&r), wantReply: r.Byte() == 1}
	d.all, ok = cutItems(r.Rest)
	return d, ok && !r.Failed
}

// digestChecksum returns the short hash of a digest that is sent in hellos.
func digestChecksum(digest []byte) []byte {
	sum := sha256.Sum256(digest)
	return sum[:sumBytes]
}

// maxAge is the upper bound for ages. It exceeds the lifetime of any record that expires, and is
// far from overflowing time.Duration.
const maxAge = 50 * 365 * 24 * time.Hour

// appendMessage appends a record's age in milliseconds to b, followed by the record. The age is
// rounded down, so that forwarding a record does not make it older.
func appendMessage(b []byte, age time.Duration, raw []byte) []byte {
	b = binary.AppendUvarint(b, uint64(clampAge(age)/time.Millisecond))
	return append(b, raw...)
}

// cutMessage splits a message into the record's age and its encoded bytes. raw aliases message.
func cutMessage(message []byte) (age time.Duration, raw []byte, err error) {
	ms, n := binary.Uvarint(message)
	if n <= 0 {
		return 0, nil, fmt.Errorf("message of %d bytes: %w: the age is missing", len(message), ErrMalformed)
	}
	if len(message)-n > MaxRecord {
		return 0, nil, fmt.Errorf("message of %d bytes: %w: the record exceeds %d bytes", len(message), ErrMalformed, MaxRecord)
	}
	return clampAge(time.Duration(min(ms, uint64(maxAge/time.Millisecond))) * time.Millisecond), message[n:], nil
}

// clampAge limits an age to 0 .. maxAge, so that calculations with it cannot
// overflow.
func clampAge(age time.Duration) time.Duration {
	return min(max(age, 0), maxAge)
}
