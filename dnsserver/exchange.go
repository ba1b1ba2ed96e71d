package dnsserver

import (
	"encoding/binary"
	"net/netip"
	"time"

	"meridian/routing"
)

// Peer is the source of a query.
type Peer struct {
	Addr      netip.Addr // unmapped, without zone
	Transport Transport
}

// maxUDP is the largest reply over UDP, and the EDNS buffer size that we
// advertise: it passes every path without fragments (RFC 9715 §3.1).
const maxUDP = 1232

// minUDP is the size that every client accepts (RFC 1035 §2.3.4).
const minUDP = 512

const maxTCP = 65535

// exchange is the state of answering one query. A worker has one and reuses it
// for every query.
type exchange struct {
	worker *worker
	view   *View
	peer   Peer
	now    time.Time
	query  query
	parsed rcode // result of parsing the query

	ignoresSources bool // see Question.ChecksSource

	buf      []byte // the reply so far
	from     int    // where the reply begins in buf
	counts   [3]uint16
	rcode    rcode
	flags    uint16 // AA, TC
	scope    uint8  // ECS SCOPE PREFIX-LENGTH
	zone     *zone  // the zone answered from, for ZONEVERSION
	limit    int    // maximum reply size in bytes, including the OPT record and its options
	cookie   cookieState
	ede      [2]extendedError
	edes     int
	class    answerClass
	decision routing.Decision
	question routing.Query
	scratch  rrset // for building HTTPS and NSEC records, and the CNAME of an empty answer

	withheld  typeSet // the types that the query name lacks because it is an empty alias
	sentAlias bool    // the reply is a CNAME to an empty alias

	keys     *ZoneKeys // nil unless the zone is signed and the reply needs its keys
	signs    bool      // the reply has signatures
	node     *node     // data of the current name in a CNAME chain; nil if it does not exist
	owner    owner     // that name
	cacheKey []byte    // reused by signatureKey
}

// cookieState is the state of a query's cookie.
type cookieState uint8

const (
	cookieNone   cookieState = iota
	cookieClient             // a client cookie, or a server cookie that is not ours
	cookieValid
	cookieFresh // valid, and recent enough to reuse
)

// answerClass is a kind of reply. Each kind has a separate rate limit.
type answerClass uint8

const (
	classPositive answerClass = iota
	classNoData
	classNXDomain
	classReferral
	classError
	answerClasses
)

// Sections of a reply, after the question.
const (
	sectionAnswer = iota
	sectionAuthority
	sectionAdditional
)

// start prepares the exchange for a message with a readable header.
func (x *exchange) start(dst, msg []byte) {
	x.from = len(dst)
	x.query.header(msg)
	x.counts, x.flags, x.scope, x.edes = [3]uint16{}, 0, 0, 0
	x.rcode, x.zone, x.cookie, x.class = rcodeSuccess, nil, cookieNone, classError
	x.keys, x.signs, x.withheld, x.sentAlias = nil, false, 0, false
	x.question.Draw = x.worker.rng.Uint64()
	x.parsed = x.query.parse(msg)
	switch {
	case x.peer.Transport == TCP:
		x.limit = maxTCP
	case !x.query.edns.seen:
		x.limit = minUDP
	default:
		x.limit = min(max(int(x.query.edns.size), minUDP), maxUDP)
	}
	x.buf = append(dst, make([]byte, headerSize)...)
	x.buf = append(x.buf, x.query.question...)
}

// refuse ends an exchange with an error.
func (x *exchange) refuse(code rcode) bool {
	x.rcode, x.class = code, classError
	return true
}

// extend adds an extended error.
func (x *exchange) extend(e extendedError) {
	if x.edes < len(x.ede) {
		x.ede[x.edes] = e
		x.edes++
	}
}

// room returns the number of bytes left for records.
func (x *exchange) room() int { return x.limit - (len(x.buf) - x.from) - x.optSize() }

// add appends a required set to a section, with its signatures if the reply is signed. If it
// returns false, the reply is complete.
func (x *exchange) add(section int, s *rrset, o owner, ttl uint32) bool {
	return x.addUnsigned(section, s, o, ttl, true) && (!x.signs || x.addSignatures(section, s, o, ttl, max(ttl, s.ttl)))
}

// addUnsigned appends a set to a section. If there is no room it reports false, and
// truncates the reply if the set is required.
func (x *exchange) addUnsigned(section int, s *rrset, o owner, ttl uint32, required bool) bool {
	if s.size(o) > x.room() {
		if required {
			x.truncate()
		}
		return false
	}
	x.buf = s.appendTo(x.buf, o, ttl, x.originPointer())
	x.counts[section] += uint16(s.count)
	if x.worker.counters.asked != nil { // a client's query, not one of View.Ask
		markUsed(&s.used)
	}
	return true
}

// originPointer is a pointer to the zone's origin, the tail of the question.
func (x *exchange) originPointer() uint16 {
	if x.zone == nil {
		return 0
	}
	return uint16(0xC000 | headerSize + len(x.query.name) - len(x.zone.origin))
}

// asked returns the query name as a record owner.
func (x *exchange) asked() owner { return owner{pointer: 0xC000 | headerSize} }

// at returns a name in the zone as a record owner. prefix is the name without the
// origin.
func (x *exchange) at(prefix []byte) owner { return owner{prefix: prefix, pointer: x.originPointer()} }

// truncate empties the reply and sets TC: a partial answer must not be used
// (RFC 2181 §9).
func (x *exchange) truncate() {
	x.flags |= flagTC
	x.buf = x.buf[:x.from+headerSize+len(x.query.question)]
	x.counts = [3]uint16{}
}

// askToRetry empties the reply and tells the client to prove its address, with a server cookie
// if it supports cookies and lacks one (RFC 7873 §5.2.3), or else over TCP.
func (x *exchange) askToRetry() {
	x.truncate()
	x.edes, x.scope, x.rcode = 0, 0, rcodeSuccess
	if x.cookie == cookieClient {
		x.flags &^= flagTC | flagAA
		x.rcode = rcodeBadCookie
	}
}

func (x *exchange) truncated() bool { return x.flags&flagTC != 0 }

// finish writes the header, question and OPT record, and returns the reply.
func (x *exchange) finish() []byte {
	x.appendOPT()
	head := x.buf[x.from:]
	flags := flagQR | x.query.flags&(15<<11|flagRD|flagCD) | x.flags | uint16(x.rcode&15)
	binary.BigEndian.PutUint16(head, x.query.id)
	binary.BigEndian.PutUint16(head[2:], flags)
	questions := uint16(0)
	if len(x.query.question) > 0 {
		questions = 1
	}
	binary.BigEndian.PutUint16(head[4:], questions)
	for i, n := range x.counts {
		binary.BigEndian.PutUint16(head[6+2*i:], n)
	}
	return x.buf
}
