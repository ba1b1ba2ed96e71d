package dnssec

import (
	"crypto"
	"errors"
	"fmt"
	"strings"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// Key is a key pair. Its JSON form contains the private key, and must be encrypted.
type Key struct {
	Flags     uint16 `json:"flags"`
	Algorithm uint8  `json:"algorithm"`
	Public    string `json:"public"`  // in base64
	Private   string `json:"private"` // in the format of BIND's .private files
}

// Generate creates a combined signing key. algorithm is ECDSAP256SHA256 or ED25519.
func Generate(algorithm string) (Key, error) {
	for {
		public := Key{Flags: dns.ZONE | dns.SEP, Algorithm: dns.StringToAlgorithm[algorithm]}.DNSKEY(".")
		private, err := public.Generate(256)
		if err != nil {
			return Key{}, fmt.Errorf("generating a key for algorithm %q: %w", algorithm, err)
		}
		if public.KeyTag() != 0 { // miekg/dns cannot sign with the tag 0
			return Key{public.Flags, public.Algorithm, public.PublicKey, public.PrivateKeyString(private)}, nil
		}
	}
}

// ParseBIND parses the contents of a .key file and of its .private file. Its errors quote
// neither file, because the two may have been mixed up.
func ParseBIND(publicFile, privateFile string) (dnswire.Name, Key, error) {
	rr, _ := dns.NewZoneParser(strings.NewReader("$TTL 0\n"+publicFile+"\n"), ".", "").Next()
	public, ok := rr.(*dns.DNSKEY)
	if !ok || public.Protocol != 3 {
		return "", Key{}, errors.New("the .key file does not contain a valid DNSKEY record")
	}
	origin, err := dnswire.ParseHostName(public.Hdr.Name)
	if err != nil {
		return "", Key{}, fmt.Errorf("reading the zone name in the .key file: %w", err)
	}
	k := Key{public.Flags, public.Algorithm, public.PublicKey, strings.ReplaceAll(privateFile, "\r\n", "\n")}
	switch k.Algorithm {
	case dns.RSASHA256, dns.RSASHA512, dns.ECDSAP256SHA256, dns.ECDSAP384SHA384, dns.ED25519:
	default:
		return "", Key{}, fmt.Errorf("%s: the algorithm must be ECDSAP256SHA256, ECDSAP384SHA384, ED25519, RSASHA256 or RSASHA512", k)
	}
	if k.Flags&^dns.SEP != dns.ZONE {
		return "", Key{}, fmt.Errorf("%s has the flags %d; they must be 256 or 257", k, k.Flags)
	}
	signer, err := k.Signer()
	if err != nil {
		return "", Key{}, err
	}
	k.Private = public.PrivateKeyString(signer)
	return origin, k, nil
}

// Signer returns the private key, after checking that it matches the public key.
func (k Key) Signer() (signer crypto.Signer, err error) {
	mismatch := fmt.Errorf("the private part of %s is malformed or belongs to a different key", k)
	defer func() {
		if recover() != nil { // miekg/dns accepts files with missing fields, and panics when signing
			signer, err = nil, mismatch
		}
	}()
	public := k.DNSKEY(".")
	private, err := public.NewPrivateKey(k.Private)
	signer, ok := private.(crypto.Signer)
	if err != nil || !ok {
		return nil, mismatch
	}
	if rsa, ok := signer.(interface{ Precompute() }); ok {
		rsa.Precompute()
	}
	sig, sample := &dns.RRSIG{Algorithm: k.Algorithm, KeyTag: k.Tag(), SignerName: "."}, []dns.RR{public}
	if sig.Sign(signer, sample) != nil || sig.Verify(public, sample) != nil {
		return nil, mismatch
	}
	return signer, nil
}

// DNSKEY returns the public key as a record of a zone.
func (k Key) DNSKEY(origin dnswire.Name) *dns.DNSKEY {
	return &dns.DNSKEY{
		Hdr:   dns.RR_Header{Name: string(origin), Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET},
		Flags: k.Flags, Protocol: 3, Algorithm: k.Algorithm, PublicKey: k.Public,
	}
}

// Tag returns the key tag.
func (k Key) Tag() uint16 { return k.DNSKEY(".").KeyTag() }

// AlgorithmName returns the mnemonic of the key's algorithm.
func (k Key) AlgorithmName() string { return dns.AlgorithmToString[k.Algorithm] }

// String identifies the key without revealing its private part.
func (k Key) String() string { return fmt.Sprintf("key %d (%s)", k.Tag(), k.AlgorithmName()) }

// DS returns the data of the key's DS record, with a SHA-256 digest.
func (k Key) DS(origin dnswire.Name) string { return FormatDS(k.DNSKEY(origin).ToDS(dns.SHA256)) }

// FormatDS returns the data of a DS record in zone file syntax.
func FormatDS(ds *dns.DS) string {
	return fmt.Sprintf("%d %d %d %s", ds.KeyTag, ds.Algorithm, ds.DigestType, strings.ToUpper(ds.Digest))
}

// Arrange checks that keys are a combined signing key, or a KSK and a ZSK. It returns them
// in the order of KeySet.Keys.
func Arrange(keys []Key) ([]Key, error) {
	if len(keys) == 2 && keys[1].Flags&dns.SEP != 0 {
		keys = []Key{keys[1], keys[0]}
	}
	switch {
	case len(keys) == 0, len(keys) > 2, keys[0].Flags&dns.SEP == 0, len(keys) == 2 && keys[1].Flags&dns.SEP != 0:
		return nil, errors.New("the keys must be one combined signing key (flags 257), or one KSK (257) and one ZSK (256)")
	case keys[0].Algorithm != keys[len(keys)-1].Algorithm:
		return nil, fmt.Errorf("%s and %s must have the same algorithm", keys[0], keys[1])
	}
	return keys, nil
}
