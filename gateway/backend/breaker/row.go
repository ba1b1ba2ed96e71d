package breaker

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/internal/binread"
	"meridian/internal/text/shorten"
)

// MaxRow is the maximum size of an encoded Row in bytes.
const MaxRow = 8 << 10

// Row is the snapshot that a gateway publishes of its breakers that are not in their
// normal state.
type Row struct {
	Entries []Entry // sorted by severity, with open breakers first, and then by name
	Omitted int     // number of entries that did not fit
}

// Entry describes one breaker in a Row, or a backend that an operator has disabled. Of
// the Status, the encoding carries State, Since, Until, Cause, Failures, Attempts and
// LastError. Texts are truncated to 96 bytes and times to milliseconds. Share is
// derived from State.
type Entry struct {
	Backend  string
	Disabled bool // an operator has disabled the backend
	Status
}

// Normal reports whether the backend is in its normal state, so that there is nothing to
// publish.
func (e *Entry) Normal() bool { return e.State == Closed && !e.Disabled }

// sorted returns the entries in the order in which they are encoded, most severe first.
func sorted(entries []Entry) []Entry {
	return slices.SortedFunc(slices.Values(entries), func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.severityRank(), b.severityRank()), cmp.Compare(a.Backend, b.Backend))
	})
}

// severityRank returns the sort key of an entry. Lower is more severe.
func (e *Entry) severityRank() int {
	switch e.State {
	case Open:
		return 0
	case HalfOpen:
		return 1
	case ForcedOpen:
		return 2
	}
	if e.Disabled {
		return 3
	}
	return 4
}

// ErrRowFormat is returned for data that is not a valid encoded Row.
var ErrRowFormat = errors.New("malformed circuit breaker report")

const (
	rowFormat    = 1
	maxRowText   = 96
	maxRowName   = 255
	maxRowOffset = uint64(10 * maxTime / time.Millisecond)
	maxOmitted   = 1 << 20
	flagState    = 7      // bits of an entry's flags that hold its state
	flagDisabled = 1 << 3 // the backend is disabled
	flagFailure  = 1 << 4 // the entry includes a last error
)

// EncodeRow encodes entries in at most limit bytes, with times relative to now. It
// leaves out entries in their normal state, and counts those that do not fit.
func EncodeRow(entries []Entry, limit int, now time.Time) []byte {
	var body []byte
	omitted := 0
	limit -= 1 + binary.MaxVarintLen32 // reserve space for the header
	for _, e := range sorted(entries) {
		if e.Normal() {
			continue
		}
		if encoded := e.encode(now); omitted == 0 && len(body)+len(encoded) <= limit {
			body = append(body, encoded...)
		} else {
			omitted++
		}
	}
	header := binary.AppendUvarint([]byte{rowFormat}, uint64(min(omitted, maxOmitted))) //nolint:gosec // not negative
	return append(header, body...)
}

func (e *Entry) encode(now time.Time) []byte {
	flags := byte(e.State) & flagState
	if e.Disabled {
		flags |= flagDisabled
	}
	if !e.LastError.At.IsZero() {
		flags |= flagFailure
	}
	b := append(appendText(nil, e.Backend, maxRowName), flags)
	b = appendOffset(b, e.Since, now.Sub(e.Since))
	b = appendOffset(b, e.Until, e.Until.Sub(now))
	b = appendCount(b, e.Failures)
	b = appendCount(b, e.Attempts)
	b = appendText(b, e.Cause, maxRowText)
	if flags&flagFailure == 0 {
		return b
	}
	b = appendOffset(b, e.LastError.At, now.Sub(e.LastError.At))
	b = appendCount(b, e.LastError.Status)
	b = append(b, byte(e.LastError.Reason))
	return appendText(b, e.LastError.Detail, maxRowText)
}

// appendText appends s with a length byte, truncated at a character boundary to limit
// bytes. limit must be at most 255.
func appendText(b []byte, s string, limit int) []byte {
	s = shorten.To(s, limit)
	return append(append(b, byte(len(s))), s...)
}

// appendOffset appends d, the distance between now and t, in milliseconds plus one. It
// appends 0 if t is zero.
func appendOffset(b []byte, t time.Time, d time.Duration) []byte {
	if t.IsZero() {
		return binary.AppendUvarint(b, 0)
	}
	return binary.AppendUvarint(b, min(uint64(max(0, d)/time.Millisecond), maxRowOffset)+1)
}

func appendCount(b []byte, n int) []byte {
	return binary.AppendUvarint(b, uint64(max(0, n))) //nolint:gosec // not negative
}

// DecodeRow decodes the result of EncodeRow. now is the time of encoding according to
// the local clock.
func DecodeRow(data []byte, now time.Time) (Row, error) {
	if len(data) > MaxRow {
		return Row{}, fmt.Errorf("%w of %d bytes: must be at most %d bytes", ErrRowFormat, len(data), MaxRow)
	}
	d := rowDecoder{Rest: data, now: now}
	if d.Byte() != rowFormat {
		return Row{}, fmt.Errorf("%w of %d bytes: unknown format", ErrRowFormat, len(data))
	}
	r := Row{Omitted: d.count()}
	for len(d.Rest) > 0 {
		e := d.entry()
		if d.Failed || e.Backend == "" || e.State > ForcedClosed {
			return Row{}, fmt.Errorf("%w of %d bytes: entry %d is truncated, or has no name or an unknown state", ErrRowFormat, len(data), len(r.Entries))
		}
		r.Entries = append(r.Entries, e)
	}
	if d.Failed {
		return Row{}, fmt.Errorf("%w of %d bytes: truncated", ErrRowFormat, len(data))
	}
	return r, nil
}

// rowDecoder reads values from an encoded Row.
type rowDecoder struct {
	binread.Reader
	now time.Time
}

func (d *rowDecoder) entry() (e Entry) {
	e.Backend = d.Text()
	flags := d.Byte()
	e.State, e.Disabled = State(flags&flagState), flags&flagDisabled != 0
	e.Share = share(e.State)
	e.Since, e.Until = d.readTime(-1), d.readTime(1)
	e.Failures, e.Attempts = d.count(), d.count()
	e.Cause = d.Text()
	if flags&flagFailure == 0 {
		return e
	}
	e.LastError = Failure{At: d.readTime(-1), Status: d.count(), Reason: Reason(d.Byte()), Detail: d.Text()}
	return e
}

// count reads a number, capped so that it fits an int32.
func (d *rowDecoder) count() int { return int(min(d.Uvarint(), 1<<31-1)) } //nolint:gosec // it fits

// readTime reads an offset and returns the time that far before now if sign is -1, or
// after now if sign is 1.
func (d *rowDecoder) readTime(sign int64) time.Time {
	v := d.Uvarint()
	if v == 0 {
		return time.Time{}
	}
	ms := int64(min(v-1, maxRowOffset)) //nolint:gosec // it fits
	return d.now.Add(time.Duration(sign*ms) * time.Millisecond)
}
