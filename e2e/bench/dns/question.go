//go:build linux

package main

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
)

const (
	typeA          = 1
	typeSOA        = 6
	typeOPT        = 41
	typeRRSIG      = 46
	typeNSEC       = 47
	typeNSEC3      = 50
	optionSubnet   = 8
	optionCookie   = 10
	headerSize     = 12
	payloadSize    = 1232
	subnetBits     = 24
	rcodeNone      = 0
	rcodeNameError = 3
)

// role is a kind of name that is queried.
type role struct {
	name   string
	what   string
	subnet bool // queries carry a random client subnet
	cookie bool // queries carry the cookie of a client that has no server cookie yet
	signed bool // queries have the DO bit, and replies must be signed
}

func roles() []role {
	return []role{
		{name: "static", what: "one of 1,000 A records"},
		{name: "nxdomain", what: "a name that is not there"},
		{name: "priority", what: "the first of 4 endpoints that is up"},
		{name: "performance", what: "the nearest of 20 sites to a random client subnet", subnet: true},
		{name: "weighted", what: "one of 4 endpoints by weight, with a random client subnet", subnet: true},
		{name: "cookie", what: "one of 1,000 A records, with a cookie for the client", cookie: true},
		signedRole(),
		denialRole(),
	}
}

func signedRole() role {
	return role{name: "signed", what: "the same query as for performance, with the DO bit", subnet: true, signed: true}
}

func denialRole() role {
	return role{name: "denial", what: "a nonexistent name that never repeats, with the DO bit", signed: true}
}

// question is a query without its id, and the contents of a right reply.
type question struct {
	wire  []byte
	rcode byte
	addrs [][4]byte // the first answer must be one of these; none: no answer

	signed bool // the reply must be signed
	unique bool // the first label is replaced each time that the query is sent
}

// uniqueLabel reserves space for 64 random bits.
const uniqueLabel = "0000000000000000"

// appendTo appends the query to b.
func (q *question) appendTo(b []byte) []byte {
	label := len(b) + headerSize + 1
	b = append(b, q.wire...)
	if q.unique {
		var random [8]byte
		binary.BigEndian.PutUint64(random[:], rand.Uint64())
		hex.Encode(b[label:], random[:])
	}
	return b
}

// requireSignatures sets the DO bit (RFC 3225).
func (q *question) requireSignatures() {
	q.signed = true
	q.wire[questionEnd(q.wire)+7] |= 0x80
}

// questions returns n queries of a role for a server that has the role's name
// in zone. They depend only on the seed, so that every server gets the same.
func questions(r role, zone string, n int, seed uint64) []question {
	rng := rand.New(rand.NewPCG(seed, 1))
	out := make([]question, n)
	for i := range out {
		name, addrs := pickName(r, rng)
		out[i].wire = appendQuery(nil, name+"."+zone, ednsOptions(r, rng))
		for _, a := range addrs {
			out[i].addrs = append(out[i].addrs, a.As4())
		}
		if len(addrs) == 0 {
			out[i].rcode = rcodeNameError
		}
		out[i].unique = name == uniqueLabel
		if r.signed {
			out[i].requireSignatures()
		}
	}
	return out
}

// pickName returns a random name of a role and the addresses that are right
// answers.
func pickName(r role, rng *rand.Rand) (string, []netip.Addr) {
	switch r.name {
	case "static", "cookie":
		i := rng.IntN(staticNames)
		return staticName(i), []netip.Addr{staticAddr(i)}
	case "nxdomain":
		return fmt.Sprintf("n%08x", rng.Uint32()), nil
	case "denial":
		return uniqueLabel, nil
	case "priority":
		return r.name, siteAddrs(1)
	case "weighted":
		return r.name, siteAddrs(4)
	default:
		return "performance", siteAddrs(len(siteNames()))
	}
}

// ednsOptions returns the EDNS options of a query: a client subnet (RFC 7871
// §6), or a client cookie (RFC 7873 §4).
func ednsOptions(r role, rng *rand.Rand) []byte {
	switch {
	case r.subnet:
		addr := clientSubnet(rng)
		return []byte{0, optionSubnet, 0, 7, 0, 1, subnetBits, 0, addr[0], addr[1], addr[2]}
	case r.cookie:
		return binary.BigEndian.AppendUint64([]byte{0, optionCookie, 0, 8}, rng.Uint64())
	}
	return nil
}

// clientSubnet returns a random /24 of public IPv4 space.
func clientSubnet(rng *rand.Rand) [3]byte {
	for {
		first := byte(1 + rng.IntN(223))
		if !slices.Contains([]byte{10, 100, 127, 169, 172, 192, 198, 203}, first) {
			return [3]byte{first, byte(rng.Uint32()), byte(rng.Uint32())}
		}
	}
}

// appendQuery appends a query of type A with EDNS (RFC 1035 §4.1, RFC 6891
// §6.1).
func appendQuery(b []byte, name string, options []byte) []byte {
	b = append(b, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1)
	for label := range strings.SplitSeq(name, ".") {
		b = append(append(b, byte(len(label))), label...)
	}
	b = append(b, 0, 0, typeA, 0, 1)
	b = append(b, 0, 0, typeOPT)
	b = binary.BigEndian.AppendUint16(b, payloadSize)
	b = append(b, 0, 0, 0, 0)
	return append(binary.BigEndian.AppendUint16(b, uint16(len(options))), options...)
}

// verdict is the result of checking a reply.
type verdict uint8

const (
	right verdict = iota
	malformed
	wrongRcode
	wrongAnswer
	unsigned
	truncated
	verdicts
)

func (v verdict) String() string {
	return [verdicts]string{"right", "malformed", "wrong rcode", "wrong answer", "unsigned", "truncated"}[v]
}

// judge compares a reply with what its question expects. scoped reports whether
// it has a client subnet with a scope longer than 0.
func judge(q *question, reply []byte) (v verdict, scoped bool) {
	if len(reply) < len(q.wire)-optSize(q.wire) || reply[2]&0x80 == 0 {
		return malformed, false
	}
	if reply[2]&0x02 != 0 {
		return truncated, false
	}
	// A compact denial has the rcode NOERROR (RFC 9824).
	if rcode := reply[3] & 0x0f; rcode != q.rcode && (!q.signed || rcode != rcodeNone) {
		return wrongRcode, false
	}
	return q.sections(reply)
}

// optSize returns the length of the OPT record at the end of a query.
func optSize(wire []byte) int { return len(wire) - questionEnd(wire) }

// questionEnd returns the offset after the only question of a message.
func questionEnd(wire []byte) int {
	off := headerSize
	for off < len(wire) && wire[off] != 0 {
		off += 1 + int(wire[off])
	}
	return off + 5
}

// sections parses the records of a reply.
func (q *question) sections(reply []byte) (verdict, bool) {
	answers := int(binary.BigEndian.Uint16(reply[6:]))
	others := int(binary.BigEndian.Uint16(reply[8:])) + int(binary.BigEndian.Uint16(reply[10:]))
	found, scoped := answers == 0 && len(q.addrs) == 0, false
	off := questionEnd(reply)
	var types recordTypes
	for i := range answers + others {
		r, next := readRecord(reply, off)
		if next == 0 {
			return malformed, false
		}
		found = found || i < answers && q.wants(r)
		scoped = scoped || r.kind == typeOPT && subnetScope(r.data) > 0
		types.add(r)
		off = next
	}
	if !found {
		return wrongAnswer, scoped
	}
	if q.signed && !types.allSigned(answers == 0) {
		return unsigned, scoped
	}
	return right, scoped
}

// recordTypes has a bit for each type below 64 that a reply contains, and for each
// that its signatures cover.
type recordTypes struct{ present, covered uint64 }

func (t *recordTypes) add(r record) {
	switch {
	case r.kind == typeRRSIG && len(r.data) >= 2:
		t.covered |= 1 << binary.BigEndian.Uint16(r.data)
	case r.kind != typeOPT:
		t.present |= 1 << r.kind
	}
}

// allSigned reports whether every type has a signature. A denial also needs an SOA
// record and an NSEC or NSEC3 record.
func (t *recordTypes) allSigned(denial bool) bool {
	return t.present == t.covered && (!denial || t.present&(1<<typeSOA) != 0 && t.present&(1<<typeNSEC|1<<typeNSEC3) != 0)
}

// wants reports whether a record is one of the right answers.
func (q *question) wants(r record) bool {
	return r.kind == typeA && len(r.data) == 4 && slices.Contains(q.addrs, [4]byte(r.data))
}

// record is a resource record without its name, class and TTL.
type record struct {
	kind uint16
	data []byte
}

// readRecord reads the record at off; next is 0 if the message is cut.
func readRecord(msg []byte, off int) (r record, next int) {
	for off < len(msg) && msg[off] != 0 && msg[off] < 0xc0 {
		off += 1 + int(msg[off])
	}
	if off >= len(msg) {
		return r, 0
	}
	if msg[off] >= 0xc0 {
		off++
	}
	off++
	if off+10 > len(msg) {
		return r, 0
	}
	end := off + 10 + int(binary.BigEndian.Uint16(msg[off+8:]))
	if end > len(msg) {
		return r, 0
	}
	return record{binary.BigEndian.Uint16(msg[off:]), msg[off+10 : end]}, end
}

// subnetScope returns the scope of the client subnet option in the data of an
// OPT record, 0 if there is none.
func subnetScope(data []byte) byte {
	for len(data) >= 4 {
		size := int(binary.BigEndian.Uint16(data[2:]))
		if size > len(data)-4 {
			return 0
		}
		if binary.BigEndian.Uint16(data) == optionSubnet && size >= 4 {
			return data[7]
		}
		data = data[4+size:]
	}
	return 0
}
