package membudget

import (
	"errors"
	"testing"

	"meridian/internal/testing/clocktest"
)

func TestDecodersTakeTurnsWithoutUsingTheBudget(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b := New(budgetPerDecoder)
		first, second := b.Open(t.Context()), b.Open(t.Context())
		done, err := first.StartDecoder()
		if err != nil || b.Stats().Used != 0 {
			t.Fatalf("got error %v and %d bytes in use, want neither", err, b.Stats().Used)
		}
		if _, err := second.StartDecoder(); !errors.Is(err, ErrExhausted) {
			t.Errorf("while another decoder runs: got %v, want %v", err, ErrExhausted)
		}
		go done()
		if _, err := second.StartDecoder(); err != nil {
			t.Errorf("after it has ended: %v", err)
		}
	})
}
