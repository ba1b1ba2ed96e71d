package configs

import (
	"testing"
	"time"
)

func TestDNSSECSurvivesEncoding(t *testing.T) {
	const document = "name: a\nzone: gtm.test\nnameServers: [{name: ns.other.test}]\ndnssec:\n  enabled: true\n"
	for line, delay := range map[string]time.Duration{"": time.Hour, "  propagationDelay: 0s\n": 0} {
		b, err := NewBundle("service.yaml", []byte(document+line), nil)
		if err != nil {
			t.Fatal(err)
		}
		encoded, _ := b.Encode()
		if b, err = DecodeBundle("plan", encoded); err != nil {
			t.Fatal(err)
		}
		s, err := b.Compile(Options{})
		if err != nil {
			t.Fatal(err)
		}
		want := DNSSEC{Enabled: true, Algorithm: "ECDSAP256SHA256", KeyTTL: time.Hour, PropagationDelay: delay, CheckInterval: 5 * time.Minute}
		if s.DNSSEC != want || !s.Zones[0].Signed {
			t.Errorf("%q: got %+v, want %+v and a signed zone", line, s.DNSSEC, want)
		}
	}
}
