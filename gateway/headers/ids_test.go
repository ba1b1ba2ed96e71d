package headers

import (
	"net/http"
	"strings"
	"testing"
)

// FuzzTraceParent checks that only valid trace IDs are accepted.
func FuzzTraceParent(f *testing.F) {
	f.Add("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "a=1")
	f.Add(NewTraceParent(), strings.Repeat("a=1,", 40))
	f.Fuzz(func(t *testing.T, parent, state string) {
		h := http.Header{"Traceparent": {parent}, "Tracestate": {state}}
		id := SanitizeTrace(h)
		if id != "" && (len(id) != 32 || !lowerHex(id) || allZeros(id) || !strings.Contains(parent, id)) {
			t.Errorf("got id %q of %q", id, parent)
		}
		if (id != "") != (len(h["Traceparent"]) == 1) || id == "" && len(h) != 0 {
			t.Errorf("got id %q and left %v", id, h)
		}
	})
}

// FuzzHostAndID checks that no host escapes from its Forwarded element, and that request IDs are safe.
func FuzzHostAndID(f *testing.F) {
	f.Add("api.contoso.com:80", "id")
	f.Add(`a"b\`, "")
	f.Fuzz(func(t *testing.T, host, id string) {
		if ValidRequestID(id) && (len(id) > MaxID || strings.IndexFunc(id, invalidIDRune) >= 0) {
			t.Errorf("got id %q", id)
		}
		inner := quoted(host)
		inner = inner[1 : len(inner)-1]
		for i := 0; i < len(inner); i++ {
			if inner[i] == '"' {
				t.Errorf("%q ends early in %q", host, quoted(host))
			}
			if inner[i] == '\\' {
				i++
			}
		}
		if once := HostOf(host); strings.Contains(once, "A") {
			t.Errorf("got %q", once)
		}
	})
}
