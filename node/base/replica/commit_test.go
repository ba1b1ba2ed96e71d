package replica

import (
	"errors"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
)

func TestCommitIsAllOrNothing(t *testing.T) {
	n := open(t, t.TempDir(), false, Policy{File: "texts"})
	n.put("a", "5")
	for _, tt := range []struct {
		name    string
		second  cluster.Draft
		want    api.Kind
		records string
	}{
		{"full", draft("c", "1"), api.Conflict, "a5"},
		{"outdated", draft("a", "4"), api.Conflict, "a5"},
		{"malformed", draft("a", ""), api.Invalid, "a5"},
		{"too large", draft("a", strings.Repeat("6", cluster.MaxRecord)), api.Invalid, "a5"},
		{"accepted", draft("a", "6"), "", "a6b1"},
	} {
		_, err := n.texts.Any.Commit(t.Context(), Batch{Drafts: []cluster.Draft{draft("b", "1"), tt.second}})
		var got api.Kind
		if refusal, ok := errors.AsType[*api.Error](err); ok {
			got = refusal.Kind
		}
		if got != tt.want || (err == nil) != (tt.want == "") {
			t.Errorf("%s: got %v, want kind %q", tt.name, err, tt.want)
		}
		n.want(t, tt.name, tt.records)
	}
}
