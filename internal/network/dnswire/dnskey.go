package dnswire

import (
	"cmp"
	"encoding/base64"
	"strconv"

	"github.com/miekg/dns"
)

// KeyAlgorithm returns the algorithm of a DNSKEY record, or "" for other types.
func (r *Record) KeyAlgorithm() string {
	if key, ok := r.RR.(*dns.DNSKEY); ok {
		return cmp.Or(dns.AlgorithmToString[key.Algorithm], strconv.Itoa(int(key.Algorithm)))
	}
	return ""
}

// checkKey checks that a DNSKEY record is at the zone apex, has the flags of a zone key, and holds
// a public key of a valid length. Its algorithm must be one that Meridian can sign with.
func (z *zoneCheck) checkKey(r *Record) {
	key, ok := r.RR.(*dns.DNSKEY)
	if !ok {
		return
	}
	public, _ := base64.StdEncoding.DecodeString(key.PublicKey) // the parser has checked the encoding
	size, supported := map[uint8]struct{ least, most int }{
		dns.RSASHA256: {130, 520}, dns.RSASHA512: {130, 520},
		dns.ECDSAP256SHA256: {64, 64}, dns.ECDSAP384SHA384: {96, 96}, dns.ED25519: {32, 32},
	}[key.Algorithm]
	switch {
	case r.Name != z.zone:
		z.fail(r, "DNSKEY record of %q: must be at the zone apex, %q", r.Name, z.zone)
	case key.Flags&^dns.SEP != dns.ZONE || key.Protocol != 3:
		z.fail(r, "DNSKEY record of %q: the flags must be 256 or 257, and the protocol must be 3", r.Name)
	case !supported:
		z.fail(r, "DNSKEY record of %q: algorithm %d must be 8, 10, 13, 14 or 15", r.Name, key.Algorithm)
	case len(public) < size.least || len(public) > size.most:
		z.fail(r, "DNSKEY record of %q: %d bytes are not a valid %s key; copy the whole record", r.Name, len(public), r.KeyAlgorithm())
	}
}
