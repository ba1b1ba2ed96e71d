package dnsserver

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/dnswire"
)

// Key is a key that signs updates (RFC 8945), and what they may change.
type Key struct {
	Name   dnswire.Name
	Secret string            // in base64; empty: this server does not have it
	Names  []dnswire.Pattern // of the records that it may change; none: all
}

// TextEdit is a change of one text at a name.
type TextEdit struct {
	Text
	Delete bool
}

const (
	maxUpdates = 64              // that are carried out at once
	updateTime = 5 * time.Second // for one update to reach all name servers
	maxEdits   = 100             // records of one update
	fudge      = 300             // seconds that clocks may differ (RFC 8945 §10)
)

// isUpdate reports whether a message is an update (RFC 2136) that the View in
// service has keys for. Others are answered like any unknown opcode.
func (s *Server) isUpdate(msg []byte) bool {
	if len(msg) < headerSize || msg[2]&0xF8 != dns.OpcodeUpdate<<3 || s.options.Update == nil {
		return false
	}
	v := s.view.Load()
	return v != nil && len(v.content.Keys) > 0
}

// answerUpdate carries out an update and returns the reply. It may take
// updateTime.
func (s *Server) answerUpdate(msg []byte, transport Transport) (reply []byte) {
	defer func() {
		if p := recover(); p != nil {
			s.panicked(p, transport, time.Now())
			reply = bareReply(msg, dns.RcodeServerFailure)
		}
	}()
	select {
	case s.updates <- struct{}{}:
		defer func() { <-s.updates }()
	default:
		return bareReply(msg, dns.RcodeServerFailure)
	}
	var m dns.Msg
	if err := m.Unpack(msg); err != nil {
		return bareReply(msg, dns.RcodeFormatError)
	}
	signature := m.IsTsig()
	if signature == nil {
		return bareReply(msg, dns.RcodeRefused)
	}
	view, answer := s.view.Load(), new(dns.Msg).SetReply(&m)
	return view.sign(msg, signature, answer, func(key Key) { answer.Rcode = s.carryOut(view, key, &m) })
}

// bareReply is a reply without a signature or any record.
func bareReply(msg []byte, code int) []byte {
	reply := make([]byte, headerSize)
	copy(reply, msg[:2])
	reply[2], reply[3] = 0x80|msg[2]&0x79, byte(code) // QR; opcode and RD as in the message
	return reply
}

// signReply signs the reply to a query that is signed itself, as those of
// nsupdate are that look for the zone (RFC 8945 §5.3).
func (x *exchange) signReply(msg, reply []byte) []byte {
	var asked, answer dns.Msg
	if asked.Unpack(msg) != nil || asked.IsTsig() == nil || answer.Unpack(reply) != nil {
		return reply
	}
	answer.Compress = true
	signed := x.view.sign(msg, asked.IsTsig(), &answer, func(Key) {})
	if len(signed) <= x.limit {
		return signed
	}
	answer.Answer, answer.Ns, answer.Extra, answer.Truncated = nil, nil, nil, true
	return x.view.sign(msg, asked.IsTsig(), &answer, func(Key) {})
}

// sign signs the answer to a signed message, after do has completed it. If the
// message's own signature is wrong, the answer says so instead.
func (v *View) sign(msg []byte, signature *dns.TSIG, answer *dns.Msg, do func(Key)) []byte {
	key := v.key(signature)
	own := replySignature(answer.Id, signature)
	if own.Error = verify(msg, key); own.Error == dns.RcodeSuccess {
		do(key)
	} else {
		answer.Rcode, answer.Answer, answer.Ns, answer.Extra = dns.RcodeNotAuth, nil, nil, nil
	}
	if own.Error == dns.RcodeBadTime { // with the client's time, and ours beside it (RFC 8945 §5.2.3)
		own.OtherLen, own.OtherData = 6, hex.EncodeToString(binary.BigEndian.AppendUint64(nil, own.TimeSigned)[2:])
		own.TimeSigned = signature.TimeSigned
	}
	answer.Extra = append(answer.Extra, own)
	var reply []byte
	var err error
	if own.Error == dns.RcodeBadKey || own.Error == dns.RcodeBadSig { // these are not signed (RFC 8945 §5.3.2)
		reply, err = answer.Pack()
	} else {
		reply, _, err = dns.TsigGenerate(answer, key.Secret, signature.MAC, false)
	}
	if err != nil {
		return bareReply(msg, dns.RcodeServerFailure)
	}
	return reply
}

// key returns the key of a signature, without a secret if it is not known.
func (v *View) key(t *dns.TSIG) Key {
	name, err := dnswire.ParseName(t.Hdr.Name)
	strong := slices.Contains([]string{dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512}, dns.CanonicalName(t.Algorithm))
	at := slices.IndexFunc(v.content.Keys, func(k Key) bool { return k.Name == name })
	if err != nil || !strong || at < 0 {
		return Key{}
	}
	return v.content.Keys[at]
}

// verify returns the TSIG error of a message (RFC 8945 §5.2).
func verify(msg []byte, key Key) uint16 {
	if key.Secret == "" {
		return dns.RcodeBadKey
	}
	switch err := dns.TsigVerify(slices.Clone(msg), key.Secret, "", false); {
	case errors.Is(err, dns.ErrTime):
		return dns.RcodeBadTime
	case err != nil:
		return dns.RcodeBadSig
	}
	return dns.RcodeSuccess
}

// replySignature is the signature of a reply, before it is made.
func replySignature(id uint16, asked *dns.TSIG) *dns.TSIG {
	return &dns.TSIG{
		Hdr:       dns.RR_Header{Name: asked.Hdr.Name, Rrtype: dns.TypeTSIG, Class: dns.ClassANY},
		Algorithm: asked.Algorithm, TimeSigned: uint64(time.Now().Unix()), Fudge: fudge, OrigId: id, //nolint:gosec // after 1970
	}
}

// carryOut checks an update and has it carried out. It returns the response
// code.
func (s *Server) carryOut(view *View, key Key, m *dns.Msg) int {
	if len(m.Question) != 1 || m.Question[0].Qtype != dns.TypeSOA {
		return dns.RcodeFormatError
	}
	origin, err := dnswire.ParseName(m.Question[0].Name)
	n, exact := view.find(origin.AppendWire(nil))
	if err != nil || m.Question[0].Qclass != dns.ClassINET || !exact || len(n.name) != len(n.zone.origin) {
		return dns.RcodeNotAuth
	}
	u := update{view: view, zone: n.zone, key: key}
	if code := u.require(m.Answer); code != dns.RcodeSuccess {
		return code
	}
	if len(m.Ns) > maxEdits {
		return dns.RcodeRefused
	}
	for _, rr := range m.Ns {
		if code := u.read(rr); code != dns.RcodeSuccess {
			s.options.Logger.Warn("dns update refused", "key", key.Name.String(), "record", fmt.Sprintf("%.200s", rr), "rcode", dns.RcodeToString[code])
			return code
		}
	}
	if len(u.edits) == 0 {
		return dns.RcodeSuccess
	}
	ctx, done := s.untilStopped(updateTime)
	defer done()
	if err := s.options.Update(ctx, key.Name, u.edits); err != nil {
		s.options.Logger.Warn("dns update refused", "key", key.Name.String(), "error", err)
		return dns.RcodeRefused
	}
	return dns.RcodeSuccess
}

// untilStopped returns a context that ends after a time, or when the server
// stops.
func (s *Server) untilStopped(limit time.Duration) (context.Context, func()) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		select {
		case <-s.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		cancel()
		<-watched
	}
}

// update is one that is being checked.
type update struct {
	view  *View
	zone  *zone
	key   Key
	edits []TextEdit // of each text the last one
}

// node returns the node of a record's name, nil if nothing is there. It reports
// false for a name outside the zone.
func (u *update) node(rr dns.RR) (name dnswire.Name, n *node, inside bool) {
	name, err := dnswire.ParseName(rr.Header().Name)
	if err != nil {
		return name, nil, false
	}
	n, exact := u.view.find(name.AppendWire(nil))
	if n == nil || n.zone != u.zone {
		return name, nil, false
	}
	if !exact {
		n = nil
	}
	return name, n, true
}

// setKey names a set of records.
type setKey struct {
	at     *node
	rrtype uint16
}

// require checks the prerequisites (RFC 2136 §3.2).
func (u *update) require(list []dns.RR) int {
	exact := map[setKey]*rrset{} // sets that must be there just so
	for _, rr := range list {
		_, n, inside := u.node(rr)
		if !inside {
			return dns.RcodeNotZone
		}
		code := dns.RcodeFormatError
		switch h := rr.Header(); {
		case h.Ttl != 0:
		case h.Class == dns.ClassANY, h.Class == dns.ClassNONE:
			code = u.requireUse(h, n)
		case h.Class == dns.ClassINET:
			code = u.requireRecord(rr, n, exact)
		}
		if code != dns.RcodeSuccess {
			return code
		}
	}
	for key, want := range exact {
		if !key.at.set(key.rrtype).equal(want) {
			return dns.RcodeNXRrset
		}
	}
	return dns.RcodeSuccess
}

// requireUse checks that a name or a set is there (class ANY), or that it is not
// (class NONE).
func (u *update) requireUse(h *dns.RR_Header, n *node) int {
	there := n != nil && u.has(n, h.Rrtype)
	switch {
	case h.Rdlength != 0:
		return dns.RcodeFormatError
	case there == (h.Class == dns.ClassANY):
		return dns.RcodeSuccess
	case there && h.Rrtype == dns.TypeANY:
		return dns.RcodeYXDomain
	case there:
		return dns.RcodeYXRrset
	case h.Rrtype == dns.TypeANY:
		return dns.RcodeNameError
	}
	return dns.RcodeNXRrset
}

// requireRecord adds a record to the sets that must be there just so.
func (u *update) requireRecord(rr dns.RR, n *node, exact map[setKey]*rrset) int {
	key := setKey{n, rr.Header().Rrtype}
	if n == nil || n.set(key.rrtype) == nil {
		return dns.RcodeNXRrset
	}
	if exact[key] == nil {
		exact[key] = &rrset{rrtype: key.rrtype, ttl: n.set(key.rrtype).ttl}
	}
	if err := exact[key].addRecord(rr, u.zone.origin); err != nil {
		return dns.RcodeFormatError
	}
	return dns.RcodeSuccess
}

// has reports whether a node has data of a type, or any for type ANY.
func (u *update) has(n *node, rrtype uint16) bool {
	if rrtype == dns.TypeANY {
		return len(n.sets) > 0 || n.dynamic
	}
	if n.set(rrtype) != nil || !n.dynamic {
		return n.set(rrtype) != nil
	}
	answers := u.view.content.Snapshot.Answers(n.profile)
	return rrtype == dns.TypeA && answers.IPv4 || rrtype == dns.TypeAAAA && answers.IPv6 || rrtype == dns.TypeCNAME && answers.CNAME
}

// read adds a record of the update section to the edits (RFC 2136 §3.4).
func (u *update) read(rr dns.RR) int {
	h := rr.Header()
	name, _, inside := u.node(rr)
	switch {
	case !inside:
		return dns.RcodeNotZone
	case h.Class != dns.ClassINET && (h.Ttl != 0 || h.Class == dns.ClassANY && h.Rdlength != 0):
		return dns.RcodeFormatError
	case h.Rrtype != dns.TypeTXT, !dnswire.MatchesAny(u.key.Names, name):
		return dns.RcodeRefused
	}
	switch h.Class {
	case dns.ClassANY:
		u.edits = slices.DeleteFunc(u.edits, func(e TextEdit) bool { return e.Name == name })
		for _, t := range u.view.content.Texts {
			if t.Name == name {
				u.edits = append(u.edits, TextEdit{t, true})
			}
		}
		return dns.RcodeSuccess
	case dns.ClassINET, dns.ClassNONE:
	default:
		return dns.RcodeFormatError
	}
	text, ok := textOf(rr)
	if !ok || h.Class == dns.ClassINET && u.view.CheckText(name) != nil {
		return dns.RcodeRefused
	}
	u.edits = slices.DeleteFunc(u.edits, func(e TextEdit) bool { return e.Name == name && e.Text.Text == text })
	u.edits = append(u.edits, TextEdit{Text{name, text, h.Ttl}, h.Class == dns.ClassNONE})
	return dns.RcodeSuccess
}

// textOf returns the text of a TXT record. It reports false where textData would
// not make the same record of it.
func textOf(rr dns.RR) (text string, ok bool) {
	data, err := dnswire.RData(rr)
	if err != nil {
		return "", false
	}
	for rest := data; len(rest) > 0 && len(rest) > int(rest[0]); rest = rest[1+int(rest[0]):] {
		text += string(rest[1 : 1+int(rest[0])])
	}
	return text, string(textData(text)) == string(data)
}
