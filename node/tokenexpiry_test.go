package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
)

// TestLastAdminExpires: status warns before the last token of an admin expires,
// names the way back afterwards, and is silent once there is another.
func TestLastAdminExpires(t *testing.T) {
	t.Parallel()
	n := newWorld(t, plain("192.0.2.1")).start(t, nil)
	create := func(name string, expires *time.Time) {
		t.Helper()
		if _, _, err := n.secrets.AddToken(t.Context(), api.Token{Name: name, Role: string(api.Admin), Expires: expires}, asked()); err != nil {
			t.Fatal(err)
		}
	}
	codes := func(after time.Duration) (out []string) {
		n.secrets.TokenProblems(time.Now().Add(after), func(severity, code, subject, _ string, _ ...any) {
			out = append(out, fmt.Sprint(severity, " ", code, " ", subject))
		})
		return out
	}
	expect := func(what string, after time.Duration, want ...string) {
		t.Helper()
		if diff := cmp.Diff(want, codes(after)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", what, diff)
		}
	}
	expect("no token", 0)
	first, second := time.Now().Add(time.Hour), time.Now().Add(100*time.Hour)
	create("first", &first)
	create("second", &second)
	expect("time enough", 2*time.Hour)
	expect("soon", 90*time.Hour, "warning admin_token_expires token/second")
	expect("over", 101*time.Hour, "critical admin_token_expired token/second")
	create("third", nil)
	expect("one for ever", 101*time.Hour)
}
