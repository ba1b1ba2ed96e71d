package dnssec

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
)

func generate(t testing.TB, algorithm string) Key {
	t.Helper()
	k, err := Generate(algorithm)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func keyFiles(flags uint16, algorithm uint8, bits int) (public, private string) {
	for {
		k := Key{Flags: flags, Algorithm: algorithm}.DNSKEY("GTM.test.")
		if p, _ := k.Generate(bits); k.KeyTag() != 0 {
			return "; a comment\n" + strings.Replace(k.String(), "\t0\t", " ", 1), k.PrivateKeyString(p) + "Created: 20260101000000\n"
		}
	}
}

func TestParseBIND(t *testing.T) {
	for algorithm, bits := range map[uint8]int{dns.RSASHA256: 1024, dns.RSASHA512: 1024, dns.ECDSAP256SHA256: 256, dns.ECDSAP384SHA384: 384, dns.ED25519: 256} {
		public, private := keyFiles(257, algorithm, bits)
		origin, key, err := ParseBIND(public, private)
		if _, signErr := key.Signer(); err != nil || signErr != nil || origin != "gtm.test." {
			t.Errorf("algorithm %d: got %q, %v, %v, want a usable key of gtm.test", algorithm, origin, err, signErr)
		}
		revoked, other := keyFiles(385, algorithm, bits)
		for name, files := range map[string][2]string{
			"swapped": {private, public}, "mismatched": {public, other}, "revoked": {revoked, other}, "empty": {public, ""},
			"truncated": {public, strings.Join(strings.SplitAfter(private, "\n")[:2], "")},
		} {
			if _, _, err := ParseBIND(files[0], files[1]); err == nil {
				t.Errorf("algorithm %d: %s files were accepted", algorithm, name)
			}
		}
	}
}

func TestArrange(t *testing.T) {
	ksk, zsk := Key{Flags: 257, Algorithm: 13}, Key{Flags: 256, Algorithm: 13}
	for _, keys := range [][]Key{{ksk}, {ksk, zsk}, {zsk, ksk}} {
		if got, err := Arrange(keys); err != nil || got[0] != ksk || len(got) != len(keys) {
			t.Errorf("%v: got %v, %v, want the KSK first", keys, got, err)
		}
	}
	for _, keys := range [][]Key{nil, {zsk}, {ksk, ksk}, {zsk, zsk}, {ksk, zsk, zsk}, {ksk, {Flags: 256, Algorithm: 8}}} {
		if _, err := Arrange(keys); err == nil {
			t.Errorf("%v was accepted", keys)
		}
	}
}

func FuzzParseBIND(f *testing.F) {
	public, private := keyFiles(257, dns.ED25519, 256)
	f.Add(public, private)
	public, private = keyFiles(256, dns.RSASHA256, 1024)
	f.Add(public, private)
	f.Fuzz(func(t *testing.T, public, private string) {
		if _, key, err := ParseBIND(public, private); err == nil {
			if _, err := key.Signer(); err != nil {
				t.Errorf("an accepted key cannot sign: %v", err)
			}
		}
	})
}
