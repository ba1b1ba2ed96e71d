package certfile

import (
	"strings"
	"testing"
)

func TestDamagedBlockInAChain(t *testing.T) {
	const block = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	for name, second := range map[string]string{
		"indented":       "  " + strings.ReplaceAll(block, "\n", "\n  "),
		"pasted":         "\u00a0" + block,
		"truncated":      block[:34],
		"no-break space": strings.Replace(block, "AAAA", "AA\u00a0AA", 1),
	} {
		if _, err := KeyPair([]byte(block+second+block), nil); err == nil || !strings.Contains(err.Error(), "line 4") {
			t.Errorf("%s: got %v, want an error about line 4", name, err)
		}
	}
	if err := checkComplete([]byte("subject=a\n" + block + "subject=b\r\n" + strings.ReplaceAll(block, "\n", "\r\n"))); err != nil {
		t.Errorf("a chain with comments and CRLF: %v", err)
	}
}
