package dnswire

import (
	"encoding/hex"
	"testing"
)

func TestAMTRelayKeepsItsRelay(t *testing.T) {
	for data, want := range map[string]string{
		"10 0 1 192.0.2.1":            "0a01c0000201",
		"10 1 1 192.0.2.1":            "0a81c0000201",
		"10 1 2 2001:db8::1":          "0a8220010db8000000000000000000000001",
		"10 1 3 r":                    "0a830172047465737400",
		"10 1 0 .":                    "0a80",
		`\# 6 0A81 C0000201`:          "0a81c0000201",
		`( \# 6 0a81c0000201 )`:       "0a81c0000201",
		"\\# ( 6 ; c\n0a81c0000201 )": "0a81c0000201",
	} {
		for range 2 { // the second time as import and export write it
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
