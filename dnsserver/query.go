package dnsserver

import (
	"encoding/binary"
	"net/netip"

	"github.com/miekg/dns"

	"meridian/routing"
)

// query holds the parts of a received message that an authoritative server needs. Its
// slices point into the message or into the query itself, so they are valid for one
// exchange only.
type query struct {
	id       uint16
	flags    uint16
	counts   [4]uint16 // questions, answers, authority, additional
	question []byte    // the question section to echo; empty unless it is one well-formed question
	name     []byte    // the name in the question: wire form, lower case
	rrtype   uint16
	class    uint16
	edns     edns
	signed   bool // with TSIG

	lower [maxName]byte // backs name
}

// header reads the fixed header. msg must have at least headerSize bytes.
func (q *query) header(msg []byte) {
	q.id = binary.BigEndian.Uint16(msg)
	q.flags = binary.BigEndian.Uint16(msg[2:])
	for i := range q.counts {
		q.counts[i] = binary.BigEndian.Uint16(msg[4+2*i:])
	}
	q.question, q.name = nil, nil
	q.rrtype, q.class = 0, 0
	q.edns, q.signed = edns{}, false
}

// parse reads what follows the header. If a part is malformed, what was read
// before it is kept, so that the reply can echo it.
func (q *query) parse(msg []byte) rcode {
	off := headerSize
	for i := range int(q.counts[0]) {
		if off = q.readQuestion(msg, off, i); off < 0 {
			return rcodeFormErr
		}
	}
	for section := 1; section < len(q.counts); section++ {
		for range int(q.counts[section]) {
			if off = q.readRecord(msg, off, section); off < 0 {
				return rcodeFormErr
			}
		}
	}
	if off != len(msg) {
		return rcodeFormErr
	}
	return q.edns.read()
}

// readQuestion reads the question at msg[off:] and returns the offset after it,
// -1 if it is malformed. Only the first is kept.
func (q *query) readQuestion(msg []byte, off, index int) int {
	end := nameEnd(msg, off)
	if end < 0 || end+4 > len(msg) {
		return -1
	}
	if index == 0 {
		q.name = appendLower(q.lower[:0], msg[off:end])
		q.rrtype = binary.BigEndian.Uint16(msg[end:])
		q.class = binary.BigEndian.Uint16(msg[end+2:])
		if q.counts[0] == 1 {
			q.question = msg[off : end+4]
		}
	}
	return end + 4
}

// readRecord skips the record at msg[off:], recording an OPT, and returns the
// offset after it, -1 if it is malformed.
func (q *query) readRecord(msg []byte, off, section int) int {
	start := off
	if off = skipName(msg, off); off < 0 || off+10 > len(msg) {
		return -1
	}
	head := msg[off : off+10]
	end := off + 10 + int(binary.BigEndian.Uint16(head[8:]))
	if binary.BigEndian.Uint16(head) == dns.TypeOPT && !q.edns.accept(head, section, off-start == 1) {
		return -1
	}
	if end > len(msg) {
		return -1
	}
	switch binary.BigEndian.Uint16(head) {
	case dns.TypeOPT:
		q.edns.data = msg[off+10 : end]
	case dns.TypeTSIG:
		q.signed = true
	}
	return end
}

// edns is the OPT record of a query (RFC 6891). Unknown options are ignored.
type edns struct {
	seen        bool
	size        uint16 // the requestor's UDP payload size
	version     uint8
	do          bool
	compactOK   bool // the CO flag (RFC 9824 §5.1)
	data        []byte
	subnet      clientSubnet
	cookie      []byte // the option's data; nil where there is none
	nsid        bool
	keepalive   bool
	zoneVersion bool
}

// accept reads the fixed part of an OPT record. It returns false if the record is a
// duplicate, is outside the additional section (3), or has a non-root owner.
func (e *edns) accept(head []byte, section int, rootOwner bool) bool {
	if section != 3 {
		return false
	}
	first := !e.seen
	e.seen = true
	e.size = binary.BigEndian.Uint16(head[2:])
	e.version = head[5]
	e.do, e.compactOK = head[6]&0x80 != 0, head[6]&0x40 != 0
	return first && rootOwner
}

// read reads the options. Those of an unknown version are ignored: their format
// is not known either.
func (e *edns) read() rcode {
	if e.version != 0 {
		return rcodeBadVers
	}
	for data := e.data; len(data) > 0; {
		if len(data) < 4 {
			return rcodeFormErr
		}
		code, size := binary.BigEndian.Uint16(data), int(binary.BigEndian.Uint16(data[2:]))
		if size > len(data)-4 || !e.option(code, data[4:4+size]) {
			return rcodeFormErr
		}
		data = data[4+size:]
	}
	return rcodeSuccess
}

// option records one option and returns false if it is malformed. Options that only
// request something carry no data. Unexpected data is an error in ZONEVERSION (RFC 9660
// §3.2), and is ignored in NSID (RFC 5001 §2.2) and keepalive.
func (e *edns) option(code uint16, data []byte) bool {
	switch code {
	case dns.EDNS0SUBNET:
		return e.subnet.read(data)
	case dns.EDNS0COOKIE:
		if e.cookie != nil {
			return true // only the first is used (RFC 7873 §5.2)
		}
		e.cookie = data
		return len(data) == clientCookieSize || len(data) >= 16 && len(data) <= 40
	case dns.EDNS0NSID:
		e.nsid = true
	case dns.EDNS0TCPKEEPALIVE:
		e.keepalive = true
	case dns.EDNS0ZONEVERSION:
		e.zoneVersion = true
		return len(data) == 0
	}
	return true
}

// clientSubnet is the EDNS Client Subnet option of a query (RFC 7871 §6).
type clientSubnet struct {
	seen   bool       // the query has the option, well-formed or not
	raw    []byte     // the option's data, echoed bit for bit but for the scope; nil if malformed
	source uint8      // SOURCE PREFIX-LENGTH
	addr   netip.Addr // the network's first address, as sent: not unmapped
}

// read reads the option's data and reports whether it is what RFC 7871 allows
// in a query. A second option is malformed: two networks cannot both be the
// client's.
func (c *clientSubnet) read(data []byte) bool {
	if c.seen {
		c.raw = nil
		return false
	}
	c.seen = true
	if len(data) < 4 || data[3] != 0 {
		return false
	}
	var octets int
	switch binary.BigEndian.Uint16(data) { // address family
	case 1:
		octets = 4
	case 2:
		octets = 16
	default:
		return false
	}
	source := data[2]
	if int(source) > 8*octets || len(data)-4 != (int(source)+7)/8 {
		return false
	}
	var full [16]byte
	copy(full[:], data[4:])
	addr := netip.AddrFrom16(full)
	if octets == 4 {
		addr = netip.AddrFrom4([4]byte(full[:4]))
	}
	if netip.PrefixFrom(addr, int(source)).Masked().Addr() != addr {
		return false
	}
	c.raw, c.source, c.addr = data, source, addr
	return true
}

// mappedBits is the length of the prefix that holds the IPv4-mapped addresses.
const mappedBits = 96

// mapped reports whether the network lies in the IPv4-mapped addresses and is
// smaller than all of IPv4.
func (c *clientSubnet) mapped() bool { return c.source > mappedBits && c.addr.Is4In6() }

// client returns the client to decide for: the client subnet, or the resolver if there is none.
// Package routing decides whether a private subnet locates the client.
func (c *clientSubnet) client(resolver netip.Addr) routing.Client {
	switch {
	case c.raw == nil || c.source == 0:
		return routing.Client{Addr: resolver}
	case c.mapped():
		return routing.Client{Addr: c.addr.Unmap(), Bits: c.source - mappedBits}
	}
	return routing.Client{Addr: c.addr, Bits: c.source}
}

// scope converts the scope of a routing decision to the address family that the query
// used.
func (c *clientSubnet) scope(decided uint8) uint8 {
	switch {
	case c.raw == nil || c.source == 0:
		return 0
	case c.mapped():
		return decided + mappedBits // a decision that covers all of IPv4 does not cover all of IPv6
	}
	return decided
}

// appendTo appends the option for the reply.
func (c *clientSubnet) appendTo(b []byte, scope uint8) []byte {
	b = appendOption(b, dns.EDNS0SUBNET, len(c.raw))
	at := len(b)
	b = append(b, c.raw...)
	b[at+3] = scope
	return b
}

// appendOption appends an option's code and length.
func appendOption(b []byte, code uint16, size int) []byte {
	b = binary.BigEndian.AppendUint16(b, code)
	return binary.BigEndian.AppendUint16(b, uint16(size))
}

// checksPath reports whether a query is of the kind that other nodes send to check the network: without
// EDNS, for an SOA record or for the root. Such a query does not show that resolvers reach this server.
func (q *query) checksPath() bool {
	return !q.edns.seen && (q.rrtype == dns.TypeSOA || len(q.name) == 1)
}
