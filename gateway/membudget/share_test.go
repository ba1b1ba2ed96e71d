package membudget

import (
	"errors"
	"testing"
	"time"

	"meridian/gateway/fairshare"
	"meridian/internal/testing/clocktest"
)

func TestServiceWaitsForItsShare(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b, ledger := New(8*mib), fairshare.NewLedger(0, nil)
		reserve := func(name string, n int, want error) *Account {
			t.Helper()
			a := b.Open(t.Context())
			a.Service = ledger.Arrive(fairshare.ID{Name: name}, time.Now())
			if err := a.Reserve(n); !errors.Is(err, want) {
				t.Errorf("%s: got %v, want %v", name, err, want)
			}
			return &a
		}
		reserve("healthy", mib, nil).Close()
		first := reserve("hung", 7*mib, nil)
		reserve("hung", mib, ErrExhausted).Close()
		reserve("healthy", mib, nil).Close()
		time.AfterFunc(time.Second, first.Close)
		reserve("hung", mib, nil).Close()
		wantEmpty(t, b)
	})
}
