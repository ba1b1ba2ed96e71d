package plans

import (
	"fmt"
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestLockoutOfAForwardedCaller(t *testing.T) {
	for want, c := range map[string]struct {
		edition string
		terms   api.ChangeOptions
	}{
		"held true, reported true":   {edition: "2"},
		"held false, reported true":  {edition: "1"},
		"held false, reported false": {"2", api.ChangeOptions{Bypass: []string{"lockout"}, Reason: "intended"}},
	} {
		n := startNode(t, t.TempDir(), document("192.0.2.1"), func(o *Options) { o.Source = "api" })
		next := &api.Bundle{Document: "edition: " + c.edition + "\n" + document("192.0.2.2")}
		request := changeRequest{Bundle: next, Terms: c.terms, Caller: "alice"}
		reply, err := n.Editor.changes.handleChange(t.Context(), "", request)
		reported := strings.Contains(fmt.Sprint(reply), "alice is no longer")
		if got := fmt.Sprintf("held %t, reported %t", reply.Kind != "", reported); err != nil || got != want {
			t.Errorf("got %+v, %v, want %s", reply, err, want)
		}
	}
}
