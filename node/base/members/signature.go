package members

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"slices"
)

// Sign returns a signature of text that only the nodes of this cluster can make and verify.
func (g *GossipKeys) Sign(text string) string { return signWith(g.signingKeys()[0], text) }

// Verify reports whether signature is from Sign on any node, also while the keys are being rotated.
func (g *GossipKeys) Verify(text, signature string) bool {
	return slices.ContainsFunc(g.signingKeys(), func(key []byte) bool {
		return subtle.ConstantTimeCompare([]byte(signWith(key, text)), []byte(signature)) == 1
	})
}

// signingKeys returns the key in use first.
func (g *GossipKeys) signingKeys() [][]byte {
	if c := g.transport.Cluster(); c != nil {
		return c.Keys().Derived()
	}
	return [][]byte{g.ownKey}
}

func signWith(key []byte, text string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}
