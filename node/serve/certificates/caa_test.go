package certificates

import (
	"net/http"
	"strings"
	"testing"
)

func TestCAAIdentities(t *testing.T) {
	for body, want := range map[string]string{
		`{"meta": {"caaIdentities": ["a.test", "b.test"]}}`: "a.test b.test", `{"meta": {}}`: "", `{}`: "", "<html>": "",
	} {
		a, _, _ := fakeAuthority(t, func(w http.ResponseWriter, _ *http.Request) {
			respond(w, http.StatusOK, "application/json", body)
		})
		a.Directory += "/other"
		if got, err := a.caaIdentities(t.Context()); strings.Join(got, " ") != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q and error %v, want %q", body, got, err, want)
		}
	}
}
