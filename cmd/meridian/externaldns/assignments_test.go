package externaldns

import (
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestEndpointNames(t *testing.T) {
	for targets, want := range map[string]map[string]string{
		"192.0.2.1":             {"external-dns.us": "192.0.2.1"},
		"2001:db8::1":           {"external-dns.us": "2001:db8::1"},
		"lb.example.net":        {"external-dns.us": "lb.example.net"},
		"192.0.2.1 2001:db8::1": {"external-dns.us": "192.0.2.1", "external-dns.us.ipv6": "2001:db8::1"},
		"192.0.2.1 192.0.2.2":   {"external-dns.us.192.0.2.1": "192.0.2.1", "external-dns.us.192.0.2.2": "192.0.2.2"},
	} {
		if got := (owner{"us", "us"}).assignNames(nil, service{targets: strings.Fields(targets)}); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

// An override on a name that stood for another address would be lost in a rollback.
func TestNamesOfTargetsNeverMove(t *testing.T) {
	checkHistories(t, func(t *rapid.T, o owner, _ service, _, after object) {
		for _, e := range o.inUse(after) {
			if name := text(e, "name"); name != o.mainName() && name != o.ipv6Name() && name != o.targetName(text(e, "target")) {
				t.Fatalf("got %v, want the name of its target", e)
			}
		}
	})
}

func TestOnlyNewTargetsWaitForTheirCheck(t *testing.T) {
	checkHistories(t, func(t *rapid.T, o owner, _ service, before, after object) {
		for _, e := range o.inUse(after) {
			old := find(o.inUse(before), "target", text(e, "target"))
			if want := old != nil && (old["name"] != e["name"] || servesUnchecked(old)); servesUnchecked(e) != want {
				t.Fatalf("got %v after %v, want it served before its check: %t", e, old, want)
			}
		}
	})
}
