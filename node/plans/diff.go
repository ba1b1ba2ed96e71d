package plans

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/rogpeppe/go-internal/diff"

	"meridian/configs"
)

// documentDiff returns a unified diff of two plans. It covers the documents and the
// names and checksums of their files.
func documentDiff(a, b *configs.Bundle) string {
	return string(diff.Diff("from", planText(a), "to", planText(b)))
}

func planText(b *configs.Bundle) []byte {
	out := append(b.Indented(), '\n')
	for _, f := range b.Files {
		out = append(out, (sha256Hex(f.Data) + "  " + f.Name + "\n")...)
	}
	return out
}

func sha256Hex(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
