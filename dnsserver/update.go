package dnsserver

import (
	"context"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// TextEdit is a change of one text at a name.
type TextEdit struct {
	Text
	Delete bool
}

const (
	maxUpdates = 64              // concurrent updates
	updateTime = 5 * time.Second // for one update to reach all name servers
	maxEdits   = 100             // records of one update
)

// isUpdate reports whether a message is an update (RFC 2136) and the current View has
// update keys. Without keys, updates are treated like any unknown opcode.
func (s *Server) isUpdate(msg []byte) bool {
	if len(msg) < headerSize || msg[2]&0xF8 != dns.OpcodeUpdate<<3 || s.options.Update == nil {
		return false
	}
	v := s.view.Load()
	return v != nil && len(v.content.Keys) > 0
}

// answerUpdate applies an update and returns the reply. It may block for up to
// updateTime.
func (s *Server) answerUpdate(msg []byte, peer Peer) (reply []byte) {
	defer func() {
		if p := recover(); p != nil {
			s.panicked(p, peer.Transport, time.Now())
			reply = bareReply(msg, dns.RcodeServerFailure)
		}
	}()
	reject := func(r *refusal) []byte {
		s.logUnverified(peer, nil, r)
		return bareReply(msg, r.code)
	}
	select {
	case s.updates <- struct{}{}:
		defer func() { <-s.updates }()
	default:
		return reject(tooManyUpdates())
	}
	var m dns.Msg
	if err := m.Unpack(msg); err != nil {
		return reject(refused(dns.RcodeFormatError, "the message is malformed: %v", err))
	}
	signature := m.IsTsig()
	if signature == nil {
		return reject(refused(dns.RcodeRefused, "the update has no TSIG signature; configure the client with a key listed under updates"))
	}
	view, answer := s.view.Load(), new(dns.Msg).SetReply(&m)
	if view == nil { // it was withdrawn after the update arrived
		return reject(refused(dns.RcodeRefused, "this name server is not ready"))
	}
	key, invalid := view.verify(msg, signature)
	if invalid != nil {
		s.logUnverified(peer, signature, invalid)
	} else if r := s.applyUpdate(view, key, &m); r != nil {
		s.logRefusal(peer, signature, r, 0)
		answer.Rcode = r.code
	}
	return sign(msg, signature, answer, key, invalid)
}

// bareReply is a reply without a signature or any record.
func bareReply(msg []byte, code int) []byte {
	reply := make([]byte, headerSize)
	copy(reply, msg[:2])
	reply[2], reply[3] = 0x80|msg[2]&0x79, byte(code) // QR; opcode and RD as in the message
	return reply
}

// applyUpdate checks and applies an update with a valid signature. It returns nil
// on success.
func (s *Server) applyUpdate(view *View, key Key, m *dns.Msg) *refusal {
	z, r := view.zoneOfUpdate(m)
	if r != nil {
		return r
	}
	u := update{view: view, zone: z, key: key}
	if r := u.require(m.Answer); r != nil {
		return r
	}
	if len(m.Ns) > maxEdits {
		return refused(dns.RcodeRefused, "the update has %d records; at most %d are allowed", len(m.Ns), maxEdits)
	}
	for _, rr := range m.Ns {
		if r := u.read(rr); r != nil {
			return refused(r.code, "%s: %s", describeRecord(rr), r.reason)
		}
	}
	if len(u.edits) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), updateTime)
	defer cancel()
	s.running.Go(func() {
		select {
		case <-s.stop:
			cancel()
		case <-ctx.Done():
		}
	})
	if err := s.options.Update(ctx, key.Name, u.edits); err != nil {
		return refused(dns.RcodeRefused, "%v", err)
	}
	return nil
}

// zoneOfUpdate returns the zone that an update names (RFC 2136 §3.1).
func (v *View) zoneOfUpdate(m *dns.Msg) (*zone, *refusal) {
	if len(m.Question) != 1 || m.Question[0].Qtype != dns.TypeSOA {
		return nil, refused(dns.RcodeFormatError, "the zone section must have exactly one entry of type SOA")
	}
	q := m.Question[0]
	if origin, err := dnswire.ParseName(q.Name); err == nil && q.Qclass == dns.ClassINET {
		if n, exact := v.find(origin.AppendWire(nil)); exact && len(n.name) == len(n.zone.origin) {
			return n.zone, nil
		}
	}
	return nil, refused(dns.RcodeNotAuth, "%.255s (class %s) is not a zone of this service", q.Name, dns.Class(q.Qclass))
}

// describeRecord returns the name and type of a record, for the log.
func describeRecord(rr dns.RR) string {
	return rr.Header().Name + " " + dns.Type(rr.Header().Rrtype).String()
}

// update is a dynamic update that is being validated.
type update struct {
	view  *View
	zone  *zone
	key   Key
	edits []TextEdit // the last edit of each text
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
	} else if n.literal != nil { // wildcards do not apply to updates (RFC 2136 §1.1.3)
		n = n.literal
	}
	return name, n, true
}

// setKey names a set of records.
type setKey struct {
	at     *node
	rrtype uint16
}

// require checks the prerequisites (RFC 2136 §3.2).
func (u *update) require(list []dns.RR) *refusal {
	exact := map[setKey]*rrset{} // sets that must exist with exactly these records
	for _, rr := range list {
		_, n, inside := u.node(rr)
		code := dns.RcodeFormatError
		switch h := rr.Header(); {
		case !inside:
			code = dns.RcodeNotZone
		case h.Ttl != 0:
		case h.Class == dns.ClassANY, h.Class == dns.ClassNONE:
			code = u.requireUse(h, n)
		case h.Class == dns.ClassINET:
			code = u.requireRecord(rr, n, exact)
		}
		if code != dns.RcodeSuccess {
			return refused(code, "the prerequisite for %s is not met", describeRecord(rr))
		}
	}
	for key, want := range exact {
		if !key.at.set(key.rrtype).equal(want) {
			return refused(dns.RcodeNXRrset, "the existing %s records differ from those in the prerequisites", dns.Type(key.rrtype))
		}
	}
	return nil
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

// requireRecord adds a record to the sets that must match exactly.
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
func (u *update) read(rr dns.RR) *refusal {
	h := rr.Header()
	name, _, inside := u.node(rr)
	switch {
	case !inside:
		return refused(dns.RcodeNotZone, "the name is outside the zone of the update")
	case !wellFormed(h):
		return refused(dns.RcodeFormatError, "this combination of class, type, TTL and data is not allowed (RFC 2136 section 2.5)")
	case h.Rrtype != dns.TypeTXT && h.Rrtype != dns.TypeANY:
		return refused(dns.RcodeRefused, "only TXT records can be updated")
	case !dnswire.MatchesAny(u.key.Names, name):
		return refused(dns.RcodeRefused, "the name does not match the names of this key under updates")
	case h.Class == dns.ClassANY:
		u.deleteAll(name)
		return nil
	}
	text, ok := textOf(rr)
	if !ok {
		return refused(dns.RcodeRefused, "the text must be one string, or be split after every %d bytes", maxString)
	}
	if err := u.view.CheckText(name); err != nil && h.Class == dns.ClassINET {
		return refused(dns.RcodeRefused, "%v", err)
	}
	u.edits = slices.DeleteFunc(u.edits, func(e TextEdit) bool { return e.Name == name && e.Text.Text == text })
	u.edits = append(u.edits, TextEdit{Text{name, text, h.Ttl}, h.Class == dns.ClassNONE})
	return nil
}

// wellFormed checks the header of a record in the update section (RFC 2136 §3.4.1.2).
func wellFormed(h *dns.RR_Header) bool {
	switch h.Class {
	case dns.ClassINET: // add a record
		return h.Rrtype != dns.TypeANY
	case dns.ClassNONE: // delete a record
		return h.Rrtype != dns.TypeANY && h.Ttl == 0
	case dns.ClassANY: // delete all records of a type, or of all types
		return h.Ttl == 0 && h.Rdlength == 0
	}
	return false
}

// deleteAll deletes the temporary TXT records at a name. Records of the plan stay.
func (u *update) deleteAll(name dnswire.Name) {
	u.edits = slices.DeleteFunc(u.edits, func(e TextEdit) bool { return e.Name == name })
	for _, t := range u.view.content.Texts {
		if t.Name == name {
			u.edits = append(u.edits, TextEdit{t, true})
		}
	}
}

// textOf returns the text of a TXT record. It returns false if textData would not
// reproduce the same record from that text.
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
