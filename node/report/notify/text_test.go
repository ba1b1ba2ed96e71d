package notify

import "testing"

func TestWithoutAdvice(t *testing.T) {
	for text, want := range map[string]string{
		"node a is unreachable":                                 "node a is unreachable",
		"too few nodes: meridian nodes":                         "too few nodes",
		"the token expires. Create another: meridian token new": "the token expires",
		"the file has errors; run meridian check to list them":  "the file has errors",
		"the service meridian has no name server":               "the service meridian has no name server",
	} {
		if got := withoutAdvice(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
