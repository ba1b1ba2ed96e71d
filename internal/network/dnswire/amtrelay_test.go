package dnswire

import (
	"encoding/hex"
	"testing"

	"github.com/miekg/dns"
)

func TestAMTRelayKeepsItsRelay(t *testing.T) {
	for data, want := range map[string]string{
		"10 0 1 192.0.2.1":            "0a01c0000201",
		"10 1 1 192.0.2.1":            "0a81c0000201",
		"10 1 2 2001:db8::1":          "0a8220010db8000000000000000000000001",
		"10 1 3 r":                    "0a830172047465737400",
		`\# 4 0a04abcd`:               "0a04abcd",
		"10 1 0 .":                    "0a80",
		`\# 6 0A81 C0000201`:          "0a81c0000201",
		`( \# 6 0a81c0000201 )`:       "0a81c0000201",
		"\\# ( 6 ; c\n0a81c0000201 )": "0a81c0000201",
	} {
		for range 2 { // the second pass parses the form that import and export write
			records, errs := ParseRecords("a AMTRELAY "+data, "test.", 60)
			if len(errs) > 0 {
				t.Fatalf("%s: %v", data, errs)
			}
			if got, err := RData(records[0].RR); err != nil || hex.EncodeToString(got) != want {
				t.Errorf("%s: got %x, %v, want %s", data, got, err, want)
			}
			data = records[0].PortableData()
		}
	}
}

func TestUnpackAMTRelay(t *testing.T) {
	records, errs := ParseRecords("a AMTRELAY 10 0 3 r\na AMTRELAY 10 1 3 r\nb TXT x\nc AMTRELAY 10 1 1 192.0.2.1", "test.", 60)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	want := new(dns.Msg).SetQuestion("a.test.", dns.TypeAMTRELAY)
	want.Answer, want.Extra = []dns.RR{records[0].RR, records[1].RR}, []dns.RR{records[2].RR, records[3].RR}
	want.Compress = true
	wire, err := want.Pack()
	if err != nil {
		t.Fatal(err)
	}
	var got dns.Msg
	if err := Unpack(&got, wire); err != nil || got.String() != want.String() {
		t.Errorf("got %v, %v, want %v", &got, err, want)
	}
	for n := range wire {
		if err := Unpack(&got, wire[:n]); err == nil && len(got.Extra) == len(want.Extra) {
			t.Errorf("got all records from %d of %d bytes", n, len(wire))
		}
	}
}
