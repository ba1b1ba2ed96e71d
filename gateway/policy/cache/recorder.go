package cache

import (
	"errors"
	"io"
	"net/http"
	"sync"

	"meridian/gateway/membudget"
)

// recorder copies a response body while it is being read. It gives up, without affecting
// the reader, if the body is too large or the memory budget has no room.
type recorder struct {
	io.ReadCloser
	resp   *http.Response
	length int64 // negative if unknown
	budget *membudget.Budget

	mu       sync.Mutex
	data     []byte // the encoded head, followed by the body so far
	received int64
	reserved int
	done     func(data []byte) // is called once, with nil if the copy is incomplete
}

// Read implements io.Reader. The response is stored before its last bytes are returned, so
// that the client's next request finds it.
func (r *recorder) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	switch {
	case !r.add(p[:n]):
		r.finish(false)
	case r.received == r.length, r.length < 0 && errors.Is(err, io.EOF):
		r.finish(len(r.resp.Trailer) == 0)
	case err != nil:
		r.finish(false)
	}
	return n, err
}

// Close implements io.Closer.
func (r *recorder) Close() error {
	r.finish(false)
	return r.ReadCloser.Close()
}

func (r *recorder) add(p []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.received += int64(len(p))
	if r.done == nil || r.received > MaxBody {
		return false
	}
	if size := len(r.data) + len(p); size > cap(r.data) {
		if r.length >= 0 {
			size += int(max(0, r.length-r.received))
		} else {
			size += size / 4
		}
		if size > membudget.Allowance {
			if !r.budget.TryReserve(size - r.reserved) {
				return false
			}
			r.reserved = size
		}
		r.data = append(make([]byte, 0, size), r.data...)
	}
	r.data = append(r.data, p...)
	return true
}

func (r *recorder) finish(complete bool) {
	r.mu.Lock()
	done, data, reserved := r.done, r.data, r.reserved
	r.done, r.data, r.reserved = nil, nil, 0
	r.mu.Unlock()
	if !complete {
		data = nil
	}
	if done != nil {
		done(data)
	}
	if reserved > 0 {
		r.budget.Release(reserved)
	}
}
