package client

import (
	"context"
	"io"
	"net/http"
	"time"
)

// Backup downloads a backup and passes it to read. The client's timeout limits each wait for
// data, rather than the whole transfer.
func (c *Client) Backup(ctx context.Context, read func(io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(c.timeout, func() { cancel(context.DeadlineExceeded) })
	defer idle.Stop()
	resp, err := c.do(ctx, call{method: http.MethodPost, path: "/v1/backup", header: http.Header{"Accept": {"*/*"}}})
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // read only
	return read(&timedReader{resp.Body, idle, c.timeout})
}

// timedReader runs a timer during each read.
type timedReader struct {
	from  io.Reader
	timer *time.Timer
	limit time.Duration
}

func (r *timedReader) Read(p []byte) (int, error) {
	r.timer.Reset(r.limit)
	defer r.timer.Stop()
	return r.from.Read(p)
}
