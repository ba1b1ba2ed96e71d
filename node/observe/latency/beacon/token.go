package beacon

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base32"
	"encoding/binary"
	"net/netip"
	"time"

	"meridian/internal/storage/secret"
	"meridian/routing/geo/rtt"
)

// A token is tokenPrefix followed by a nonce and an AES-GCM ciphertext in base 32. The
// plaintext is the expiry time in Unix seconds, the length of the client's address,
// and its first 48 bits. The short tag makes it fit into one label, so that a resolver
// with QNAME minimisation sends all of it in the first query.
const (
	tokenPrefix   = "rtt-"
	tokenPurpose  = "beacon tokens"
	tokenLifetime = 5 * time.Minute

	nonceSize     = 12
	plaintextSize = 4 + 1 + rtt.NetworkBitsIPv6/8
	tagSize       = 12
	sealedSize    = nonceSize + plaintextSize + tagSize
	tokenLength   = len(tokenPrefix) + sealedSize*8/5
)

// tokens seals and opens tokens.
type tokens struct {
	keys     []cipher.AEAD // the first one seals
	encoding *base32.Encoding
}

func newTokens(clusterKeys [][]byte) tokens {
	if len(clusterKeys) == 0 {
		clusterKeys = [][]byte{[]byte(rand.Text())}
	}
	t := tokens{encoding: base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)}
	for _, clusterKey := range clusterKeys {
		key := secret.Derive(clusterKey, tokenPurpose, 0)
		block, _ := aes.NewCipher(key[:]) // the sizes of the key and the tag are valid
		aead, _ := cipher.NewGCMWithTagSize(block, tagSize)
		t.keys = append(t.keys, aead)
	}
	return t
}

// seal returns a new token for the network of a client.
func (t *tokens) seal(client netip.Addr, now time.Time) string {
	network := rtt.Network(client).Addr().AsSlice()
	plaintext := make([]byte, plaintextSize)
	binary.BigEndian.PutUint32(plaintext, uint32(now.Add(tokenLifetime).Unix()))
	plaintext[4] = byte(len(network))
	copy(plaintext[5:], network)
	nonce := make([]byte, nonceSize, sealedSize)
	_, _ = rand.Read(nonce) // never fails
	return tokenPrefix + t.encoding.EncodeToString(t.keys[0].Seal(nonce, nonce, plaintext, nil))
}

// open returns the first address of the network in a token, if the label is a token
// and has not expired.
func (t *tokens) open(label []byte, now time.Time) (netip.Addr, bool) {
	if len(label) != tokenLength || !bytes.HasPrefix(label, []byte(tokenPrefix)) {
		return netip.Addr{}, false
	}
	sealed, err := t.encoding.AppendDecode(nil, label[len(tokenPrefix):])
	if err != nil || len(sealed) != sealedSize {
		return netip.Addr{}, false
	}
	for _, key := range t.keys {
		plaintext, err := key.Open(nil, sealed[:nonceSize], sealed[nonceSize:], nil)
		if err != nil || now.Unix() >= int64(binary.BigEndian.Uint32(plaintext)) {
			continue
		}
		var address [16]byte
		copy(address[:], plaintext[5:])
		return netip.AddrFromSlice(address[:min(plaintext[4], 16)])
	}
	return netip.Addr{}, false
}
