package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// Memberlist's message types, which are the first byte of each message.
const (
	wirePing         = 0
	wireIndirectPing = 1
	wireAck          = 2
	wireSuspect      = 3
	wireAlive        = 4
	wireDead         = 5
	wirePushPull     = 6
	wireCompound     = 7
	wireUser         = 8
	wireCompressed   = 9
	wireSealed       = 10
	wireNack         = 11
	wireChecksum     = 12
	wireError        = 13
	wireLabel        = 244
)

// decoder decodes memberlist's MessagePack messages. It caches reflection data for the Go types
// that it decodes into, and is safe for concurrent use.
type decoder struct{ format *codec.MsgpackHandle }

func newDecoder() decoder {
	format := &codec.MsgpackHandle{}
	format.MaxDepth = maxNesting
	return decoder{format}
}

// decode decodes one MessagePack value from b into v and returns the remaining bytes. It fails if
// the value declares a length beyond the end of b.
func (d decoder) decode(b []byte, v any) (rest []byte, ok bool) {
	reader := codec.NewDecoderBytes(b, d.format)
	if err := reader.Decode(v); err != nil {
		return nil, false
	}
	return b[reader.NumBytesRead():], true
}

// maxNesting is the greatest nesting of values in memberlist's messages.
const maxNesting = 4

// anyMessage is used to validate a memberlist message without decoding its fields.
type anyMessage struct{}

// update is memberlist's message about a member: it is alive, suspect or dead.
type update struct {
	Incarnation uint32
	Node, From  string
}

// These are memberlist's headers for a push/pull exchange and for a user message.
type (
	exchangeHeader struct{ Nodes, UserStateLen uint }
	messageHeader  struct{ UserMsgLen uint }
)

// Size limits for incoming gossip.
const (
	maxPacket    = 4 << 10   // bytes
	maxStream    = 512 << 10 // bytes in one stream
	maxNodes     = 1024      // members
	sealHeader   = 13        // bytes before the encrypted text: version and nonce
	sealOverhead = sealHeader + 16
	readStep     = 16 << 10
)

// refusal is the reason for rejecting gossip traffic. It is used as a metric label.
type refusal string

func (r refusal) Error() string { return "refused: " + string(r) }

const (
	refusedLabel      refusal = "label"      // the cluster label is wrong or missing
	refusedKey        refusal = "key"        // encrypted with a key that this node does not have
	refusedPlain      refusal = "plain"      // not encrypted
	refusedSize       refusal = "size"       // too long, or too short
	refusedCompressed refusal = "compressed" // compressed messages are rejected because they could expand to any size
	refusedMalformed  refusal = "malformed"
	refusedFlood      refusal = "flood" // too much concurrent traffic
)

// guard validates gossip traffic before memberlist reads it. It rejects messages that come from
// outside the cluster or declare incorrect lengths. Memberlist itself has no protection against
// decompression bombs, huge declared lengths or empty ciphertexts.
type guard struct {
	label   string
	keys    *KeyRing
	decoder decoder
}

// packet validates a packet. If seen is not nil, it is called with each message and must not retain
// the body.
func (g *guard) packet(b []byte, seen func(kind byte, body []byte)) error {
	if len(b) > maxPacket {
		return refusedSize
	}
	rest, ok := g.cutLabel(b)
	if !ok {
		return refusedLabel
	}
	plain, err := g.open(rest, []byte(g.label))
	if err != nil {
		return err
	}
	if len(plain) >= 5 && plain[0] == wireChecksum {
		plain = plain[5:]
	}
	return g.decoder.walkMessages(plain, true, seen)
}

func (g *guard) cutLabel(b []byte) (rest []byte, ok bool) {
	n := 2 + len(g.label)
	if len(b) < n || b[0] != wireLabel || int(b[1]) != len(g.label) || string(b[2:n]) != g.label {
		return nil, false
	}
	return b[n:], true
}

// open decrypts b, trying each gossip key. bound is the additional authenticated data.
func (g *guard) open(b, bound []byte) ([]byte, error) {
	switch {
	case len(b) == 0 || b[0] != 1:
		return nil, refusedPlain
	case len(b) <= sealOverhead:
		return nil, refusedSize
	}
	for _, s := range *g.keys.keys.Load() {
		if plain, err := s.aead.Open(nil, b[1:sealHeader], b[sealHeader:], bound); err == nil {
			return plain, nil
		}
	}
	return nil, refusedKey
}

// walkMessages validates the messages in a packet. It rejects nested compound messages.
func (d decoder) walkMessages(b []byte, compound bool, seen func(byte, []byte)) error {
	if len(b) == 0 {
		return refusedMalformed
	}
	kind, body := b[0], b[1:]
	switch kind {
	case wireCompressed:
		return refusedCompressed
	case wireCompound:
		if !compound {
			return refusedMalformed
		}
		return d.walkCompound(body, seen)
	case wirePing, wireIndirectPing, wireAck, wireNack, wireSuspect, wireAlive, wireDead:
		if rest, ok := d.decode(body, &anyMessage{}); !ok || len(rest) > 0 {
			return refusedMalformed
		}
	case wireUser:
	default:
		return refusedMalformed
	}
	if seen != nil {
		seen(kind, body)
	}
	return nil
}

// walkCompound validates a compound message, which consists of a count, the lengths of the parts,
// and the parts.
func (d decoder) walkCompound(b []byte, seen func(byte, []byte)) error {
	if len(b) == 0 || len(b) < 1+2*int(b[0]) {
		return refusedMalformed
	}
	lengths, parts := b[1:1+2*int(b[0])], b[1+2*int(b[0]):]
	for ; len(lengths) > 0; lengths = lengths[2:] {
		n := int(binary.BigEndian.Uint16(lengths))
		if n > len(parts) {
			return refusedMalformed
		}
		if err := d.walkMessages(parts[:n], false, seen); err != nil {
			return err
		}
		parts = parts[n:]
	}
	return nil
}

// stream checks the decrypted data of a stream.
func (g *guard) stream(plain []byte) error {
	if len(plain) == 0 {
		return refusedMalformed
	}
	kind, body := plain[0], plain[1:]
	switch kind {
	case wireCompressed:
		return refusedCompressed
	case wireUser:
		var h messageHeader
		rest, ok := g.decoder.decode(body, &h)
		return malformedUnless(ok && h.UserMsgLen == uint(len(rest)))
	case wirePushPull:
		return malformedUnless(g.pushPull(body))
	case wirePing, wireAck, wireError:
		rest, ok := g.decoder.decode(body, &anyMessage{})
		return malformedUnless(ok && len(rest) == 0)
	}
	return refusedMalformed
}

func malformedUnless(ok bool) error {
	if ok {
		return nil
	}
	return refusedMalformed
}

// pushPull reports whether the lengths declared in a push/pull message match its contents.
func (g *guard) pushPull(b []byte) bool {
	var h exchangeHeader
	rest, ok := g.decoder.decode(b, &h)
	if !ok || h.Nodes > maxNodes {
		return false
	}
	for range h.Nodes {
		if rest, ok = g.decoder.decode(rest, &anyMessage{}); !ok {
			return false
		}
	}
	return h.UserStateLen == uint(len(rest))
}

// readStream reads and validates one gossip message from a stream, and returns it still encrypted.
// It allocates memory only as data arrives. It calls grow before extending the buffer, and fails if
// grow returns false.
func (g *guard) readStream(r io.Reader, labelled bool, grow func(int) bool) ([]byte, error) {
	front := 5 // wireSealed and a 32-bit length
	if labelled {
		front += 2 + len(g.label)
	}
	b := make([]byte, front)
	if n, err := io.ReadFull(r, b); err != nil {
		return nil, headerError(n, err)
	}
	head := b
	if labelled {
		rest, ok := g.cutLabel(b)
		if !ok {
			return nil, refusedLabel
		}
		head = rest
	}
	if head[0] != wireSealed {
		return nil, refusedPlain
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > maxStream+sealOverhead {
		return nil, refusedSize
	}
	b, err := readSteps(r, b, int(size), grow)
	if err != nil {
		return nil, err
	}
	plain, err := g.open(b[front:], append(b[front-5:front:front], g.label...))
	if err != nil {
		return nil, err
	}
	return b, g.stream(plain)
}

// headerError returns the error for a stream whose header could not be read. A truncated header is
// reported as refusedLabel. Any other failure is reported as a read error.
func headerError(n int, err error) error {
	if n > 0 && errors.Is(err, io.ErrUnexpectedEOF) {
		return refusedLabel
	}
	return fmt.Errorf("reading stream: %w", err)
}

// readSteps reads size bytes from r and appends them to b, in chunks of at most readStep bytes. It
// calls grow to reserve memory for each chunk, and fails if grow returns false.
func readSteps(r io.Reader, b []byte, size int, grow func(int) bool) ([]byte, error) {
	for size > 0 {
		n := min(size, readStep)
		if !grow(n) {
			return nil, refusedFlood
		}
		at := len(b)
		b = append(b, make([]byte, n)...)
		if _, err := io.ReadFull(r, b[at:]); err != nil {
			return nil, fmt.Errorf("reading stream: %w", err)
		}
		size -= n
	}
	return b, nil
}
