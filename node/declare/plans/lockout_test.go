package plans

import (
	"fmt"
	"strings"
	"testing"

	"meridian/admin/api"
)

func TestLockoutOfAForwardedCaller(t *testing.T) {
	for want, options := range map[string]api.ChangeOptions{
		"held true, reported true":   {},
		"held false, reported false": {Bypass: []string{"lockout"}, Reason: "intended"},
	} {
		n := startNode(t, t.TempDir(), document("192.0.2.1"), func(o *Options) { o.Source = "api" })
		next := &api.Bundle{Document: document("192.0.2.2")}
		request := changeRequest{Bundle: next, Terms: options, Caller: "alice"}
		reply, err := n.Editor.changes.handleChange(t.Context(), "", request)
		reported := strings.Contains(fmt.Sprint(reply), "alice is no longer")
		if got := fmt.Sprintf("held %t, reported %t", reply.Kind != "", reported); err != nil || got != want {
			t.Errorf("got %+v, %v, want %s", reply, err, want)
		}
	}
}
