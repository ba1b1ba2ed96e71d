package headers

import (
	"strings"
	"testing"
)

const validParent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

func TestTraceID(t *testing.T) {
	const id = "0af7651916cd43dd8448eb211c80319c"
	later := "cc" + validParent[2:]
	for name, tt := range map[string]struct{ parent, want string }{
		"valid":                       {validParent, id},
		"later version":               {later + "-what-else", id},
		"later version, no separator": {later + ".", ""},
		"version 0, too long":         {validParent + "-x", ""},
		"version ff":                  {"ff" + validParent[2:], ""},
		"upper case":                  {strings.ToUpper(validParent), ""},
		"no trace":                    {"00-00000000000000000000000000000000-b7ad6b7169203331-01", ""},
		"no span":                     {"00-" + id + "-0000000000000000-01", ""},
		"short":                       {"00-1-2-3", ""},
	} {
		if got := TraceID(tt.parent); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

// FuzzTraceParent checks that only valid trace IDs are accepted.
func FuzzTraceParent(f *testing.F) {
	f.Add(validParent)
	f.Fuzz(func(t *testing.T, parent string) {
		id := TraceID(parent)
		if id != "" && (len(id) != 32 || !lowerHex(id) || allZeros(id) || !strings.Contains(parent, id)) {
			t.Errorf("got id %q of %q", id, parent)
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
