package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSteeringStopErrors(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusMethodNotAllowed)
		w.Write([]byte(`{"status":405,"code":"not_allowed","detail":"method \"PATCH\" is not allowed; use GET"}`))
	}))
	defer old.Close()
	for want, args := range map[string][]string{
		"earlier release":   {"stop"},
		"must not be empty": {"resume", ""},
	} {
		code, _, errs := lineOf(append([]string{"steering", "--server", old.URL}, args...)...)
		if code != exitRefused || !strings.Contains(errs, want) {
			t.Errorf("%q: got %d, %q, want %q", args, code, errs, want)
		}
	}
}
