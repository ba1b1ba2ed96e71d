package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestParseTime(t *testing.T) {
	now := instant("2026-12-28T12:00:00Z")
	for text, want := range map[string]string{
		"now": "2026-12-28T12:00:00Z", "90m": "2026-12-28T10:30:00Z", "7d": "2026-12-21T12:00:00Z", "-1d12h": "2026-12-27T00:00:00Z",
		"2026-12-01": "2026-12-01T00:00:00Z", "2026-12-01 14:05": "2026-12-01T14:05:00Z", "2026-12-01 14:05:07.250Z": "2026-12-01T14:05:07.25Z",
		"2026-12-01T14:05:07+02:00": "2026-12-01T12:05:07Z", "11:05": "2026-12-28T11:05:00Z", "14:05:07": "2026-12-27T14:05:07Z",
		"": "", "yesterday": "", "25:00": "", "99999999d": "", "12": "",
	} {
		if got, err := parseTime(text, now); !got.Equal(instant(want)) || (err != nil) != (want == "") {
			t.Errorf("%q: got %v, %v, want %q", text, got, err, want)
		}
	}
}

func TestLocalEvents(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := `{"events":[{"kind":"plan_published"}]}`
		if r.URL.Query().Has("timeline") {
			body = `{"timeline":true,"events":[{"kind":"plan_changed"}]}`
		}
		w.Write([]byte(body))
	}))
	defer node.Close()
	for line, want := range map[string]string{"events": "plan_changed", "events --local": "plan_published", "events --local --since 1h": ""} {
		code, out, errs := lineOf(append(strings.Fields(line), "--server", node.URL)...)
		if works := want != ""; (code == exitOK) != works || (errs == "") != works || !strings.Contains(out, want) {
			t.Errorf("%s: got %d, %q, %q, want %q", line, code, out, errs, want)
		}
	}
}
