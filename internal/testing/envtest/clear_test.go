package envtest

import (
	"os"
	"testing"
)

func TestClear(t *testing.T) {
	for name, want := range map[string]bool{
		"MERIDIAN_SERVERS": false, "NOTIFY_SOCKET": false, "OTEL_EXPORTER_OTLP_ENDPOINT": false, "CI": true, "E2E_ROUNDS": true,
	} {
		t.Setenv(name, "a=b")
		Clear()
		if _, got := os.LookupEnv(name); got != want {
			t.Errorf("%s is kept: got %t, want %t", name, got, want)
		}
	}
}
