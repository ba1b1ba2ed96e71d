package clientrules

import (
	"io"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

func TestPeek(t *testing.T) {
	for _, tt := range []struct {
		parts  int // of 100 bytes
		pause  time.Duration
		isLong bool
	}{{0, 0, false}, {10, 0, false}, {11, 0, true}, {50, time.Millisecond, true}, {50, 20 * time.Millisecond, false}, {1, time.Hour, false}} {
		clocktest.Bubble(t, func(t *testing.T) {
			r, w := io.Pipe()
			part := strings.Repeat("0123456789", 10)
			go func() {
				defer w.Close()
				for range tt.parts {
					<-time.After(tt.pause)
					_, _ = io.WriteString(w, part)
				}
			}()
			began := time.Now()
			body, isLong := peek(r)
			took := time.Since(began)
			got, err := io.ReadAll(body)
			if isLong != tt.isLong || took > streamDelay || string(got) != strings.Repeat(part, tt.parts) || err != nil {
				t.Errorf("%+v: got %t after %v, and then %d bytes and %v", tt, isLong, took, len(got), err)
			}
		})
	}
}
