package clientrules

import (
	"bytes"
	"io"
	"time"
)

// streamDelay is how long a response of unknown length may take for its first minSize bytes. A slower one is
// taken for a stream.
const streamDelay = 50 * time.Millisecond

// peekedBody is a body whose beginning has been read, or is still being read.
type peekedBody struct {
	body    io.ReadCloser
	head    bytes.Buffer
	err     error           // that follows head
	pending chan readResult // nil unless a read of body is in progress
}

type readResult struct {
	data []byte
	err  error
}

// peek returns the same body, and whether minSize bytes of it have arrived in time.
func peek(body io.ReadCloser) (_ io.ReadCloser, isLong bool) {
	b, deadline := &peekedBody{body: body}, time.After(streamDelay)
	for b.head.Len() < minSize && b.err == nil {
		result := make(chan readResult, 1)
		go func() {
			data := make([]byte, 4*minSize)
			n, err := body.Read(data)
			result <- readResult{data[:n], err}
		}()
		select {
		case r := <-result:
			b.add(r)
		case <-deadline:
			b.pending = result
			return b, false
		}
	}
	return b, b.head.Len() >= minSize
}

func (b *peekedBody) add(r readResult) {
	b.head.Write(r.data)
	b.err, b.pending = r.err, nil
}

// Read implements io.Reader.
func (b *peekedBody) Read(p []byte) (int, error) {
	if b.head.Len() == 0 && b.pending != nil {
		b.add(<-b.pending)
	}
	switch {
	case b.head.Len() > 0:
		return b.head.Read(p)
	case b.err != nil:
		return 0, b.err
	}
	return b.body.Read(p)
}

// Close implements io.Closer. A read can still be pending only if the client has left, which also ends that read.
func (b *peekedBody) Close() error {
	if b.pending != nil {
		b.add(<-b.pending)
	}
	return b.body.Close()
}
