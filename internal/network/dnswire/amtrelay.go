package dnswire

import (
	"encoding/binary"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// amtDiscovery is the D bit, which shares the second byte of an AMTRELAY record with the relay
// type (RFC 8777 §4.2).
const amtDiscovery = 0x80

// losesRelay reports whether miekg/dns skips the relay field of an AMTRELAY record with the given
// second byte. It does so if the D bit is set or the relay type is unknown. Type 0 has no relay.
func losesRelay(b byte) bool { return b > dns.AMTRELAYHost && b != amtDiscovery }

// opaqueAMTRelay converts an AMTRELAY record to opaque data, which miekg/dns leaves unchanged. text
// is the zone file entry that rr was parsed from. Data in hex is not validated, because stored
// documents may contain it and must still load.
func opaqueAMTRelay(rr dns.AMTRELAY, text string) (dns.RR, error) {
	words := strings.Fields(regexp.MustCompile(`;.*|[()]`).ReplaceAllString(text, " "))
	if i := slices.Index(words, `\#`); i >= 0 && i+2 < len(words) { // RFC 3597 syntax: a length, then hex digits
		return &dns.RFC3597{Hdr: rr.Hdr, Rdata: strings.ToLower(strings.Join(words[i+2:], ""))}, nil
	}
	typeByte := rr.GatewayType
	rr.GatewayType &^= amtDiscovery
	data, err := RData(&rr)
	if err != nil {
		return nil, err
	}
	data[1] = typeByte
	return &dns.RFC3597{Hdr: rr.Hdr, Rdata: hex.EncodeToString(data)}, nil
}

// Unpack is like m.Unpack, but also accepts the AMTRELAY records that miekg/dns cannot decode. They
// become opaque data, as they do in ParseRecords.
func Unpack(m *dns.Msg, wire []byte) error {
	err := m.Unpack(wire)
	if err == nil {
		return nil
	}
	wire = slices.Clone(wire)
	hidden := hideAMTRelays(wire)
	if len(hidden) == 0 {
		return err
	}
	err = m.Unpack(wire)
	for i, rr := range slices.Concat(m.Answer, m.Ns, m.Extra) {
		if hidden[i] {
			rr.Header().Rrtype = dns.TypeAMTRELAY
		}
	}
	return err
}

// hideAMTRelays gives an unknown type to the AMTRELAY records of a message that would lose their
// relay. It modifies wire, and returns their indexes, counted across all sections.
func hideAMTRelays(wire []byte) map[int]bool {
	const header, questionFields, recordFields = 12, 4, 10
	if len(wire) < header {
		return nil
	}
	hidden, questions := map[int]bool{}, int(binary.BigEndian.Uint16(wire[4:]))
	for i, next := 0, header; ; i++ {
		_, fields, err := dns.UnpackDomainName(wire, next)
		data := fields + recordFields
		if err != nil || data+2 > len(wire) {
			return hidden
		}
		if i < questions {
			next = fields + questionFields
			continue
		}
		next = data + int(binary.BigEndian.Uint16(wire[data-2:]))
		if binary.BigEndian.Uint16(wire[fields:]) == dns.TypeAMTRELAY && losesRelay(wire[data+1]) {
			binary.BigEndian.PutUint16(wire[fields:], dns.TypeReserved)
			hidden[i-questions] = true
		}
	}
}
