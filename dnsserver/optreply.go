package dnsserver

import (
	"encoding/binary"

	"github.com/miekg/dns"
)

// extendedError is an extended DNS error (RFC 8914).
type extendedError struct {
	code uint16
	text string // at most 64 bytes
}

// The extended errors that the server sends. None concerns health, because failed
// probes never prevent an answer.
func edeStale() extendedError      { return extendedError{3, "no contact with the other nodes"} }
func edeNotReady() extendedError   { return extendedError{14, "no zone loaded yet"} }
func edeProhibited() extendedError { return extendedError{18, "zone transfers are not supported"} }

func edeSource() extendedError    { return extendedError{18, "the source address is not allowed"} }
func edeOff() extendedError       { return extendedError{18, "disabled by the operator"} }
func edeNoAddress() extendedError { return extendedError{14, "no address is known yet"} }
func edeNoMajority() extendedError {
	return extendedError{14, "out of contact with too many locations"}
}

func edeNoKey() extendedError            { return extendedError{14, "the DNSSEC key is not available"} }
func edeNotAuthoritative() extendedError { return extendedError{20, ""} }
func edeInvalidType() extendedError      { return extendedError{30, ""} }

// size returns the size of the option in bytes.
func (e extendedError) size() int { return 4 + 2 + len(e.text) }

// optHead is the length of an OPT record without options.
const optHead = 11

// optSize returns the size of the reply's OPT record. It excludes extended errors,
// which are dropped first when space runs out.
func (x *exchange) optSize() int {
	e := &x.query.edns
	if !e.seen {
		return 0
	}
	size := optHead
	if x.echoes() {
		size += 4 + len(e.subnet.raw)
	}
	if x.cookie != cookieNone {
		size += 4 + cookieSize
	}
	if x.sendsNSID() {
		size += 4 + len(x.worker.nsid)
	}
	if x.keepsAlive() {
		size += 4 + 2
	}
	if x.sendsZoneVersion() {
		size += 4 + 6
	}
	return size
}

// echoes reports whether the reply has the query's client subnet: always,
// unless the query is malformed.
func (x *exchange) echoes() bool {
	return x.query.edns.subnet.raw != nil && x.parsed == rcodeSuccess
}

func (x *exchange) sendsNSID() bool { return x.query.edns.nsid && len(x.worker.nsid) > 0 }

// keepsAlive reports whether the reply has a keepalive option, which is for TCP
// only (RFC 7828 §3.2.1).
func (x *exchange) keepsAlive() bool {
	return x.query.edns.keepalive && x.peer.Transport == TCP
}

// sendsZoneVersion reports whether the reply has a ZONEVERSION option: not with a
// referral, which is not from the zone (RFC 9660 §3.2).
func (x *exchange) sendsZoneVersion() bool {
	return x.query.edns.zoneVersion && x.zone != nil && x.class != classReferral
}

// appendOPT appends the OPT record, if the query had one.
func (x *exchange) appendOPT() {
	if !x.query.edns.seen {
		return
	}
	x.counts[sectionAdditional]++
	b := append(x.buf, 0, 0, byte(dns.TypeOPT))
	b = binary.BigEndian.AppendUint16(b, maxUDP)
	do := byte(0)
	if x.query.edns.do {
		do = 0x80
	}
	if x.signs && x.query.edns.compactOK {
		do |= 0x40
	}
	b = append(b, byte(x.rcode>>4), 0, do, 0, 0, 0)
	start := len(b)
	x.buf = x.appendOptions(b)
	binary.BigEndian.PutUint16(x.buf[start-2:], uint16(len(x.buf)-start))
}

func (x *exchange) appendOptions(b []byte) []byte {
	if x.echoes() {
		b = x.query.edns.subnet.appendTo(b, x.scope)
	}
	if x.cookie != cookieNone {
		b = x.appendCookie(b)
	}
	if x.sendsNSID() {
		b = append(appendOption(b, dns.EDNS0NSID, len(x.worker.nsid)), x.worker.nsid...)
	}
	if x.keepsAlive() {
		b = binary.BigEndian.AppendUint16(appendOption(b, dns.EDNS0TCPKEEPALIVE, 2), x.worker.keepalive)
	}
	if x.sendsZoneVersion() {
		b = append(appendOption(b, dns.EDNS0ZONEVERSION, 6), x.zone.labels, 0)
		b = binary.BigEndian.AppendUint32(b, x.zone.serial)
	}
	for _, e := range x.ede[:x.edes] {
		b = appendEDE(b, e, x.limit-(len(b)-x.from))
	}
	return b
}

// appendEDE appends an extended error. If space is short, it omits the text or the
// whole option (RFC 8914 §3).
func appendEDE(b []byte, e extendedError, room int) []byte {
	if e.size() > room {
		e.text = ""
	}
	if e.size() > room {
		return b
	}
	b = appendOption(b, dns.EDNS0EDE, 2+len(e.text))
	b = binary.BigEndian.AppendUint16(b, e.code)
	return append(b, e.text...)
}

// appendCookie appends the client cookie and a server cookie, reusing the client's
// server cookie if it is recent. A client cookie alone would signal that the server
// does not support cookies.
func (x *exchange) appendCookie(b []byte) []byte {
	b = appendOption(b, dns.EDNS0COOKIE, cookieSize)
	if x.cookie == cookieFresh {
		return append(b, x.query.edns.cookie...)
	}
	cookie := x.worker.secrets().makeCookie(x.query.edns.cookie, x.peer.Addr, uint32(x.now.Unix()))
	return append(b, cookie[:]...)
}
