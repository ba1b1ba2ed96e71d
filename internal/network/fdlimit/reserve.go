package fdlimit

import (
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// pollInterval is how often Accept checks for a connection while there are no file descriptors.
const pollInterval = 50 * time.Millisecond

// Reserve holds file descriptors for one listener, so that it can accept connections after the rest of
// the process has used all the others. It is safe for concurrent use.
type Reserve struct {
	mu    sync.Mutex
	size  int
	files []*os.File
}

// NewReserve reserves up to size file descriptors. The caller must close it.
func NewReserve(size int) *Reserve {
	r := &Reserve{size: size}
	r.Refill()
	return r
}

// Accept is like l.Accept, but uses a reserved descriptor if there is no other. Call Refill after
// closing the connection.
func (r *Reserve) Accept(l net.Listener) (net.Conn, error) {
	for {
		conn, err := l.Accept()
		if !isExhaustion(err) {
			return conn, err
		}
		// Accept fails even if no client is waiting, and a descriptor that is freed too early is lost.
		if !awaitClient(l, pollInterval) {
			r.Refill()
		} else if !r.release() {
			return nil, err
		}
	}
}

func (r *Reserve) release() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.files) == 0 {
		return false
	}
	_ = r.files[0].Close() // nothing was written
	r.files = r.files[1:]
	return true
}

// Refill replaces the descriptors that have been used, as far as there are free ones.
func (r *Reserve) Refill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.files) < r.size {
		f, err := os.Open(os.DevNull)
		if err != nil {
			return
		}
		r.files = append(r.files, f)
	}
}

// Close frees the descriptors.
func (r *Reserve) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range r.files {
		_ = f.Close() // nothing was written
	}
	r.size, r.files = 0, nil
}

// Exhausted reports whether the process cannot open another file.
func Exhausted() bool {
	f, err := os.Open(os.DevNull)
	if err == nil {
		_ = f.Close() // nothing was written
	}
	return isExhaustion(err)
}

func isExhaustion(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
