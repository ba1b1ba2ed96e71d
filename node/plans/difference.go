package plans

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/rogpeppe/go-internal/diff"

	"meridian/configs"
)

// documentDiff compares two plans line by line: the documents, then the names and
// sums of the files.
func documentDiff(a, b *configs.Bundle) string {
	return string(diff.Diff("from", planText(a), "to", planText(b)))
}

func planText(b *configs.Bundle) []byte {
	out := append(b.Indented(), '\n')
	for _, f := range b.Files {
		out = append(out, (sumOf(f.Data) + "  " + f.Name + "\n")...)
	}
	return out
}

func sumOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
