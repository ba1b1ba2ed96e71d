package members

import (
	"errors"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/replica"
)

// TestPrepareIsAllOrNothing checks that a change is refused before any of its
// records is written if the ledger would not accept one of them.
func TestPrepareIsAllOrNothing(t *testing.T) {
	self, err := cluster.NewIdentity([]byte(strings.Repeat("1", IdentityBytes)))
	if err != nil {
		t.Fatal(err)
	}
	m := &Members{tables: replica.New("test", self, 1, false)}
	ledger := cluster.NewLedger("test", cluster.RecordType[string]{
		Kind: "text", MaxKeys: 2, Displaces: func(a, b string) bool { return a > b },
		Parse: func(r cluster.Record) (string, error) {
			if len(r.Body) == 0 {
				return "", errors.New("empty")
			}
			return string(r.Body), nil
		},
	})
	if _, _, err := ledger.Write(self, "a", cluster.Version{}, []byte("5")); err != nil {
		t.Fatal(err)
	}
	fits := Draft{Key: "b", Body: []byte("1")}
	for _, tt := range []struct {
		name   string
		second Draft
		want   api.Kind
	}{
		{"accepted", Draft{Key: "a", Body: []byte("6")}, ""},
		{"full", Draft{Key: "c", Body: []byte("1")}, api.Conflict},
		{"outdated", Draft{Key: "a", Body: []byte("4")}, api.Conflict},
		{"malformed", Draft{Key: "a"}, api.Invalid},
		{"too large", Draft{Key: "a", Body: make([]byte, cluster.MaxRecord)}, api.Invalid},
	} {
		err := m.Prepare("text", ledger, []string{RuleStored}, fits, tt.second)
		var got api.Kind
		if refusal, ok := errors.AsType[*api.Error](err); ok {
			got = refusal.Kind
		}
		if got != tt.want || (err == nil) != (tt.want == "") {
			t.Errorf("%s: got %v, want kind %q", tt.name, err, tt.want)
		}
		if entries := ledger.Entries(); len(entries) != 1 || entries[0].Value != "5" {
			t.Fatalf("%s: the ledger has changed: %+v", tt.name, entries)
		}
	}
}
