package headers

import "testing"

// TestHostOf checks that the Router sees host names in a normalized form.
func TestHostOf(t *testing.T) {
	for in, want := range map[string]string{
		"API.Contoso.com.:443": "api.contoso.com", "x": "x", "[2001:DB8::1]:80": "2001:db8::1",
		"[2001:db8::1]": "2001:db8::1", "": "", "x:": "x", "a:b:c": "a:b:c",
	} {
		if got := HostOf(in); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}
