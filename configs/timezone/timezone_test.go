package timezone

import (
	"strings"
	"testing"
	"time"
)

func TestTimeZones(t *testing.T) {
	for line := range strings.Lines(windowsZones) {
		windows, want, _ := strings.Cut(strings.TrimSpace(line), "=")
		if windows == "UTC" {
			want = windows
		}
		if got, err := Parse(strings.ToUpper(windows)); err != nil || got.String() != want {
			t.Errorf("%s: got %v, %v; want %s", windows, got, err, want)
		}
	}
	for text, want := range map[string]string{"": "UTC", "UTC": "UTC", "Asia/Tokyo": "Asia/Tokyo", "W. Europe Standard Time": "Europe/Berlin"} {
		if got, err := Parse(text); err != nil || got.String() != want {
			t.Errorf("%q: got %v, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"Local", "Berlin", "Mars Standard Time", "../etc/passwd"} {
		if got, err := Parse(text); err == nil || got.String() != "UTC" {
			t.Errorf("%q: got %v without an error; want one", text, got)
		}
	}
}

// TestMoments: fixed dates are by the clocks of their zone, whatever offset Azure
// writes to them.
func TestMoments(t *testing.T) {
	berlin, err := Parse("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"2026-12-24T18:00": "2026-12-24T17:00:00Z", "2026-07-01T23:59:59Z": "2026-07-01T21:59:59Z", "2026-07-01T00:00:00+00:00": "2026-06-30T22:00:00Z",
		"2026-03-29T02:30": "2026-03-29T01:00:00Z", // skipped: the moment of the change
		"2026-10-25T02:30": "2026-10-25T00:30:00Z", // shown twice: the first
	} {
		if got, err := ParseLocal(text, berlin); err != nil || got.UTC().Format(time.RFC3339) != want {
			t.Errorf("%s: got %v, %v; want %s", text, got.UTC(), err, want)
		}
	}
	for _, text := range []string{"", "2026-12-24", "18:00", "2026-12-24T18:00+02:00", "2026-13-01T00:00"} {
		if got, err := ParseLocal(text, berlin); err == nil {
			t.Errorf("%q: got %v without an error; want one", text, got)
		}
	}
}
