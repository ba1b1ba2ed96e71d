package clocktest

import (
	"time"
	"unsafe"
)

// reading is the layout of a time.Time from time.Now: wall holds 33 bits of
// seconds since 1885 from the wall clock above 30 bits of nanoseconds, ext the
// monotonic clock.
type reading struct {
	wall uint64
	ext  int64
	loc  *time.Location
}

// Set returns t, a result of time.Now, as if the wall clock had been set
// forward by whole seconds before; with a negative value, back. The monotonic
// reading does not change. It panics if t has none.
func Set(t time.Time, by time.Duration) time.Time {
	out := t
	(*reading)(unsafe.Pointer(&out)).wall += uint64(by/time.Second) << 30
	if out.Sub(t) != 0 || !out.Round(0).Equal(t.Round(0).Add(by)) {
		panic("clocktest: not a reading of time.Now, or time.Time is another than it was")
	}
	return out
}
