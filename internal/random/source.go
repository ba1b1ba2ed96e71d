package random

import (
	cryptorand "crypto/rand"
	"math/rand/v2"
	"time"
)

// Source returns uniformly distributed numbers, and must be safe for concurrent use. A nil Source is valid.
type Source func() uint64

// Uint64 returns a random number.
func (s Source) Uint64() uint64 {
	if s == nil {
		return rand.Uint64()
	}
	return s()
}

// Float64 returns a number in [0, 1).
func (s Source) Float64() float64 { return rand.New(s).Float64() }

// IntN returns a number in [0, n). It panics if n is not positive.
func (s Source) IntN(n int) int { return rand.New(s).IntN(n) }

// Duration returns a duration in [0, limit). It panics if limit is not positive.
func (s Source) Duration(limit time.Duration) time.Duration {
	return time.Duration(rand.New(s).Int64N(int64(limit)))
}

// Perm returns the numbers in [0, n) in a random order.
func (s Source) Perm(n int) []int { return rand.New(s).Perm(n) }

// Fill fills b with random bytes. If s is nil, they come from crypto/rand.
func (s Source) Fill(b []byte) {
	if s == nil {
		_, _ = cryptorand.Read(b) // never returns an error
		return
	}
	for i := range b {
		b[i] = byte(s())
	}
}

// Shuffle puts the items into a random order.
func Shuffle[T any](s Source, items []T) {
	for i := len(items) - 1; i > 0; i-- {
		j := s.IntN(i + 1)
		items[i], items[j] = items[j], items[i]
	}
}
