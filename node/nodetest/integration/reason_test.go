package integration

import (
	"net/http"
	"strings"
	"testing"
)

// TestPastedReason checks that text from a chat or a ticket is accepted as the reason for an override.
func TestPastedReason(t *testing.T) {
	t.Parallel()
	s := startGatewayNode(t, newNodeDir(t, plain("192.0.2.1")+"locations: [{name: West US 2, primary: true}]"), "", nil)
	o := &outputs{t, s, map[string]string{}}
	reason := "\ufeffINC\u00a042:\u3000東京\u200b\ndown\u202e" + strings.Repeat("é", 400)
	got := o.call(http.MethodPost, "/v1/freeze", map[string]string{"reason": reason, "for": "1h"})
	if want := `"reason":"INC 42: 東京 downé`; !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
