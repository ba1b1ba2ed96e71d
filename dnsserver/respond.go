package dnsserver

import (
	"time"

	"github.com/miekg/dns"
)

// respond appends the reply to msg to dst and returns the extended slice. If there is
// no reply, it appends nothing. It does not retain msg.
func (w *worker) respond(dst, msg []byte, peer Peer, now time.Time) (reply []byte) {
	if !answerable(msg) {
		w.counters.dropped[dropUnreadable].Add(1)
		return dst
	}
	x := &w.exchange
	x.view, x.peer, x.now = w.view(), peer, now
	defer func() {
		if p := recover(); p != nil {
			reply = w.survive(dst, msg, p)
		}
	}()
	x.start(dst, msg)
	if !x.query.checksPath() {
		w.server.arrivals.Note(peer.Addr, now)
	}
	x.steps()
	if !x.stepRate() {
		w.counters.dropped[dropLimited].Add(1)
		return dst
	}
	reply = x.finish()
	if x.query.signed && x.view != nil && len(x.view.content.Keys) > 0 {
		reply = append(dst, x.signReply(msg, reply[x.from:])...)
	}
	w.counters.note(x)
	x.view, x.node = nil, nil // an idle worker must not keep an old View in memory
	return reply
}

// steps runs the steps of answering a query until one of them completes the reply. The
// caller then calls finish.
func (x *exchange) steps() bool {
	return x.stepOpcode() || x.stepForm() || x.stepCookie() || x.stepQuestion() ||
		x.stepClass() || x.stepReady() || x.stepType() || x.stepName()
}

// answerable reports whether a message is a query with a whole header.
// Answering a reply could cause a loop (RFC 1035 §4.1.1, QR).
func answerable(msg []byte) bool { return len(msg) >= headerSize && msg[2]&0x80 == 0 }

// survive builds an empty SERVFAIL reply to a query that caused a panic.
func (w *worker) survive(dst, msg []byte, cause any) []byte {
	w.counters.panics.Add(1)
	w.server.panicked(cause, w.exchange.peer.Transport, w.exchange.now)
	return append(dst, bareReply(msg, dns.RcodeServerFailure)...)
}

// stepOpcode refuses everything but queries (RFC 8906 §3.1.4). The question of
// other messages is echoed if it can be read; DSO has none.
func (x *exchange) stepOpcode() bool {
	switch x.query.flags >> 11 & 15 {
	case dns.OpcodeQuery:
		return false
	case dns.OpcodeUpdate: // isUpdate has taken those that can be applied
		x.worker.server.logUnverified(x.peer, nil, refused(dns.RcodeNotImplemented, "the plan defines no keys under updates"))
	case opDSO:
		x.buf = x.buf[:x.from+headerSize]
		x.query.question = nil
	}
	return x.refuse(rcodeNotImp)
}

// stepForm refuses messages that are malformed, or have sections that no query
// has.
func (x *exchange) stepForm() bool {
	q := &x.query
	switch {
	case x.parsed != rcodeSuccess:
		return x.refuse(x.parsed)
	// A query with several questions, or with records in its answer section, gets FORMERR.
	case q.counts[0] > 1, q.counts[1] != 0, q.counts[2] != 0 && q.rrtype != dns.TypeIXFR: // RFC 9619
		return x.refuse(rcodeFormErr)
	}
	return false
}

// stepCookie checks the query's cookie; queries without one are accepted.
func (x *exchange) stepCookie() bool {
	cookie := x.query.edns.cookie
	if cookie == nil {
		return false
	}
	x.cookie = cookieClient
	switch valid, fresh := x.worker.secrets().check(cookie, x.peer.Addr, uint32(x.now.Unix())); {
	case fresh:
		x.cookie = cookieFresh
	case valid:
		x.cookie = cookieValid
	}
	return false
}

// stepQuestion answers a query without a question, which is valid with a cookie
// option: clients use it to replace an outdated server cookie (RFC 7873 §5.4).
func (x *exchange) stepQuestion() bool {
	switch {
	case x.query.counts[0] == 1:
		return false
	case x.cookie == cookieNone:
		return x.refuse(rcodeFormErr)
	case x.cookie == cookieClient && len(x.query.edns.cookie) > clientCookieSize:
		return x.refuse(rcodeBadCookie)
	}
	return true
}

// stepClass refuses classes other than IN: there is no data in CHAOS
// (version.bind), and ANY would have to be answered without authority.
func (x *exchange) stepClass() bool {
	if x.query.class == dns.ClassINET {
		return false
	}
	x.extend(edeNotAuthoritative())
	return x.refuse(rcodeRefused)
}

// stepReady refuses everything until a View is published.
func (x *exchange) stepReady() bool {
	if x.view != nil {
		return false
	}
	x.extend(edeNotReady())
	return x.refuse(rcodeRefused)
}

// stepType rejects meta types. Zone transfers are rejected later, once the zone is
// known.
func (x *exchange) stepType() bool {
	switch x.query.rrtype {
	case dns.TypeNXNAME: // RFC 9824 §3.6
		x.extend(edeInvalidType())
		return x.refuse(rcodeFormErr)
	case dns.TypeOPT:
		return x.refuse(rcodeFormErr)
	case dns.TypeTKEY, dns.TypeTSIG, dns.TypeMAILA, dns.TypeMAILB:
		return x.refuse(rcodeNotImp)
	}
	return false
}
