package cache

import (
	"crypto/sha256"
	"encoding/hex"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestIsCredential compares IsCredential with a naive search, for names made of pieces of the words.
func TestIsCredential(t *testing.T) {
	words := strings.Fields("auth cookie key token jwt session secret password credential signature cert assertion " +
		"principal identity user email account tenant client-id")
	pieces := append(strings.Fields("user-agent sec-fetch-user - x \u212aey \u0130dentity \xff é"), strings.Repeat("x", 70))
	pieces = append(pieces, words...)
	values := []string{"", "1", "eyJhb", "a Bearer b", "bearer b", "eyj"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 50_000 {
		name, value := "", values[random.IntN(len(values))]
		for range 1 + random.IntN(3) {
			piece := pieces[random.IntN(len(pieces))]
			variants := []string{piece, strings.ToUpper(piece), piece[1:], piece[:len(piece)-1], piece[:len(piece)/2]}
			name += variants[random.IntN(len(variants))]
		}
		lower := strings.ToLower(name)
		exempt := lower == "user-agent" || lower == "sec-fetch-user"
		want := !exempt && (containsAny(lower, words...) || containsAny(value, "eyJ", "Bearer "))
		if got := IsCredential(name, []string{"", value}); got != want {
			t.Fatalf("%q: %q: got %t; want %t", name, value, got, want)
		}
	}
}

func TestTokenInCommonHeader(t *testing.T) {
	for name, want := range map[string]bool{"Referer": true, "Sec-Fetch-Site": true, "User-Agent": false} {
		if got := IsCredential(name, []string{"a?b=eyJhb"}); got != want || IsCredential(name, []string{"a"}) {
			t.Errorf("%s: got %t with a token; want %t, and false without one", name, got, want)
		}
	}
}

// TestDigest checks that hashing in pieces covers every byte. Nodes that share Redis need the same keys.
func TestDigest(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		parts := make([]string, random.IntN(40))
		for i := range parts {
			part := make([]byte, random.IntN(1<<random.IntN(12)))
			for j := range part {
				part[j] = byte(random.Uint32())
			}
			parts[i] = string(part)
		}
		sum := sha256.Sum256(appendStrings(nil, parts))
		if got, want := digest(parts...), hex.EncodeToString(sum[:]); got != want {
			t.Fatalf("%q: got %s; want %s", parts, got, want)
		}
	}
}
