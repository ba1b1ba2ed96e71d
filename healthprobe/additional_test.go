package healthprobe

import (
	"crypto/tls"
	"testing"
)

func TestUnavailableCheckDoesNotHideTheOthers(t *testing.T) {
	for _, additional := range []Target{
		{Check: Check{Protocol: TCP, Values: []NamedValue{{Reference: "{{a}}", Missing: true}}}},
		{Check: Check{Protocol: TLS}, Certificate: &tls.Certificate{}},
	} {
		for status, want := range map[string]Reason{"200 OK": ReasonOK, "503 Busy": ReasonStatus} {
			target := httpTarget(serveRaw(t, respond("HTTP/1.0 "+status+"\r\n\r\n")))
			target.Additional = []Target{additional}
			if got := NewNetProber(ProberOptions{}).Probe(t.Context(), target); got.Reason != want || got.Unavailable == "" {
				t.Errorf("%s: got %+v, want %s and the missing secret", status, got, want)
			}
		}
	}
}
