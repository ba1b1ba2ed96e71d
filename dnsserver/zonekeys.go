package dnsserver

import (
	"crypto"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// SigningKey is a key in the DNSKEY set, with its current uses.
type SigningKey struct {
	Public  *dns.DNSKEY
	Private crypto.Signer // may be nil if the key signs nothing

	SignsKeys bool // signs the DNSKEY, CDS and CDNSKEY sets
	SignsZone bool // signs all other sets
	InParent  bool // is in the CDS and CDNSKEY sets
	Foreign   bool // belongs to another provider
}

// ZoneKeys holds the DNSSEC keys of one zone. It is immutable.
type ZoneKeys struct {
	dnskey, cds, cdnskey rrset
	ds                   rrset // served by the parent zone if that is ours too
	forKeys, forZone     signers
}

// NewZoneKeys prepares keys for signing. ttl is that of the DNSKEY, CDS and CDNSKEY sets. If
// deleteDS is true, the latter two ask the parent to remove its DS set (RFC 8078 §4).
func NewZoneKeys(origin dnswire.Name, keys []SigningKey, ttl uint32, deleteDS bool) (*ZoneKeys, error) {
	z := &ZoneKeys{
		dnskey: rrset{rrtype: dns.TypeDNSKEY, ttl: ttl}, cdnskey: rrset{rrtype: dns.TypeCDNSKEY, ttl: ttl},
		ds: rrset{rrtype: dns.TypeDS, ttl: ttl}, cds: rrset{rrtype: dns.TypeCDS, ttl: ttl},
		forKeys: signers{origin: origin}, forZone: signers{origin: origin},
	}
	for _, k := range keys {
		public := *k.Public
		public.Hdr = dns.RR_Header{Name: string(origin), Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET}
		k.Public, k.InParent = &public, k.InParent && !deleteDS
		if err := z.add(k); err != nil {
			return nil, fmt.Errorf("DNSSEC key %d of zone %s: %w", public.KeyTag(), origin, err)
		}
	}
	if len(z.forKeys.keys) == 0 || len(z.forZone.keys) == 0 {
		return nil, fmt.Errorf("zone %s needs a key that signs its DNSKEY set and a key that signs its other records", origin)
	}
	if slices.ContainsFunc(keys, func(k SigningKey) bool { return k.Foreign }) {
		// A parent that followed these sets would delete the other provider's DS record.
		// They are therefore left empty, unless deleteDS is set.
		z.cds, z.cdnskey = rrset{rrtype: dns.TypeCDS, ttl: ttl}, rrset{rrtype: dns.TypeCDNSKEY, ttl: ttl}
	}
	if deleteDS {
		z.cds.add([]byte{0, 0, 0, 0, 0}, -1, nil)
		z.cdnskey.add([]byte{0, 0, 3, 0, 0}, -1, nil)
	}
	return z, nil
}

func (z *ZoneKeys) add(k SigningKey) error {
	ds := k.Public.ToDS(dns.SHA256)
	if ds == nil {
		return errors.New("the public key is malformed")
	}
	errs := []error{z.dnskey.addRecord(k.Public, nil)}
	if k.InParent {
		errs = append(errs, z.cdnskey.addRecord(k.Public, nil), z.cds.addRecord(ds, nil), z.ds.addRecord(ds, nil))
	}
	if k.SignsKeys {
		errs = append(errs, z.forKeys.add(k, ds))
	}
	if k.SignsZone {
		errs = append(errs, z.forZone.add(k, ds))
	}
	return errors.Join(errs...)
}

// isKeyType reports whether the records of a type at a zone's apex come from its keys.
func isKeyType(rrtype uint16) bool {
	return rrtype == dns.TypeDNSKEY || rrtype == dns.TypeCDS || rrtype == dns.TypeCDNSKEY
}

// set returns the DNSKEY, CDS or CDNSKEY set, or nil if it is empty.
func (z *ZoneKeys) set(rrtype uint16) *rrset {
	for _, s := range [...]*rrset{&z.dnskey, &z.cds, &z.cdnskey} {
		if s.rrtype == rrtype && s.count > 0 {
			return s
		}
	}
	return nil
}

// signers is a list of keys that all sign the same record sets.
type signers struct {
	origin dnswire.Name
	keys   []signer
	id     [16]byte // identifies the zone and the keys in the signature cache
}

type signer struct {
	private   crypto.Signer
	tag       uint16
	algorithm uint8
}

// add appends a key after checking that its signatures validate.
func (s *signers) add(k SigningKey, ds *dns.DS) error {
	key, sample := signer{k.Private, ds.KeyTag, ds.Algorithm}, []dns.RR{k.Public}
	signature, err := key.sign(s.origin, sample, time.Time{})
	if err == nil {
		err = signature.Verify(k.Public, sample)
	}
	if err != nil {
		return fmt.Errorf("the key cannot make a valid signature: %w", err)
	}
	s.keys = append(s.keys, key)
	sum := sha256.Sum256(append(s.id[:], ds.Digest...))
	copy(s.id[:], sum[:])
	return nil
}

// The validity period of a signature. It starts early to allow for wrong clocks.
const (
	signatureBackdating = 24 * time.Hour
	signatureValidity   = 8 * 24 * time.Hour
)

func (k signer) sign(origin dnswire.Name, records []dns.RR, now time.Time) (*dns.RRSIG, error) {
	signature := &dns.RRSIG{
		Algorithm: k.algorithm, KeyTag: k.tag, SignerName: string(origin),
		Inception: uint32(now.Add(-signatureBackdating).Unix()), Expiration: uint32(now.Add(signatureValidity).Unix()),
	}
	return signature, signature.Sign(k.private, records)
}

// sign adds one RRSIG record for each key to out. name is the owner of the set in wire form.
func (s *signers) sign(out, set *rrset, name []byte, ttl uint32, now time.Time) error {
	records, err := set.unpack(name, s.origin.WireLen(), ttl)
	if err != nil {
		return err
	}
	for _, k := range s.keys {
		signature, err := k.sign(s.origin, records, now)
		if err != nil {
			return err
		}
		data, err := dnswire.RData(signature)
		if err != nil {
			return err
		}
		out.add(data, -1, nil)
	}
	return nil
}

// unpack returns the records of a set for signing. The last originSize bytes of name are the
// zone's origin.
func (s *rrset) unpack(name []byte, originSize int, ttl uint32) ([]dns.RR, error) {
	text, _, err := dns.UnpackDomainName(name, 0)
	if err != nil {
		return nil, err
	}
	if name[0] > 1 && name[1] == '*' { // miekg/dns would take such a label for a wildcard
		text = `\042` + text[1:]
	}
	o := owner{pointer: 0xC000}
	msg := append(make([]byte, 0, len(name)+s.size(o)), name...)
	msg = s.appendTo(msg, o, ttl, uint16(0xC000|len(name)-originSize))
	records := make([]dns.RR, s.count)
	for i, end := 0, len(name); i < len(records) && err == nil; i++ {
		start := end + 2 + recordHead
		h := dns.RR_Header{Name: text, Rrtype: s.rrtype, Class: dns.ClassINET, Ttl: ttl, Rdlength: binary.BigEndian.Uint16(msg[start-2:])}
		end = start + int(h.Rdlength)
		if hasCanonicalNames(s.rrtype) {
			records[i], _, err = dns.UnpackRRWithHeader(h, msg[:end], start)
		} else { // parsing and packing can change data, such as a backslash in a CAA record
			records[i] = &dns.RFC3597{Hdr: h, Rdata: hex.EncodeToString(msg[start:end])}
		}
	}
	return records, err
}

// hasCanonicalNames reports whether the data of a type contains names that are signed in lower
// case (RFC 4034 §6.2, RFC 6840 §5.1).
func hasCanonicalNames(rrtype uint16) bool {
	switch rrtype {
	case dns.TypeNS, dns.TypeMD, dns.TypeMF, dns.TypeCNAME, dns.TypeSOA, dns.TypeMB, dns.TypeMG, dns.TypeMR, dns.TypePTR, dns.TypeMINFO,
		dns.TypeMX, dns.TypeRP, dns.TypeAFSDB, dns.TypeRT, dns.TypeSIG, dns.TypePX, dns.TypeNAPTR, dns.TypeKX, dns.TypeSRV, dns.TypeDNAME:
		return true
	}
	return false
}
