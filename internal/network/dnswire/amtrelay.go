package dnswire

import (
	"encoding/hex"
	"regexp"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// amtDiscovery is the D bit, which shares the second byte of an AMTRELAY record with the relay
// type (RFC 8777 §4.2).
const amtDiscovery = 0x80

// opaqueAMTRelay converts an AMTRELAY record that has the D bit to opaque data, because miekg/dns
// drops the relay when it encodes or decodes such a record. text is the entry that rr came from.
func opaqueAMTRelay(rr dns.AMTRELAY, text string) (dns.RR, error) {
	words := strings.Fields(regexp.MustCompile(`;.*|[()]`).ReplaceAllString(text, " "))
	if i := slices.Index(words, `\#`); i >= 0 && i+2 < len(words) { // RFC 3597 syntax: a length, then hex digits
		return &dns.RFC3597{Hdr: rr.Hdr, Rdata: strings.ToLower(strings.Join(words[i+2:], ""))}, nil
	}
	rr.GatewayType &^= amtDiscovery
	data, err := RData(&rr)
	if err != nil {
		return nil, err
	}
	data[1] |= amtDiscovery
	return &dns.RFC3597{Hdr: rr.Hdr, Rdata: hex.EncodeToString(data)}, nil
}
