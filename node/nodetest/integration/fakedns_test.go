package integration

import (
	"testing"

	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/porttest"
)

// newFakeDNS serves DNS on a free port until the test ends.
func newFakeDNS(t *testing.T, answer func(name, rrtype string) dnstest.Answer) *dnstest.Server {
	t.Helper()
	return newFakeDNSAt(t, porttest.Reserve(t, "127.0.0.1").String(), true, answer)
}

func newFakeDNSAt(t *testing.T, at string, tcp bool, answer func(name, rrtype string) dnstest.Answer) *dnstest.Server {
	t.Helper()
	s, err := dnstest.NewServer(at, tcp, answer)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}
