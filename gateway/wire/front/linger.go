package front

import "time"

// Lingering ends after lingerTime or lingerBytes, or when the client pauses for lingerPause.
const (
	lingerTime  = 30 * time.Second
	lingerPause = time.Second
	lingerBytes = 1 << 30
)

// linger half-closes the connection, and discards the rest of a request body that was refused.
// Closing it would send a reset, and a client that reads only after it has sent its whole body
// would never see the response.
func (c *conn) linger() {
	_ = closeWrite(c.nc)
	_ = closeWrite(c.accepted)
	scratch, start := make([]byte, 16<<10), time.Now()
	for total := 0; total < lingerBytes; {
		if age := time.Since(start); age > lingerTime || age > lingerPause && c.server.draining.Load() {
			return
		}
		_ = c.accepted.SetReadDeadline(time.Now().Add(lingerPause)) // if the connection is closed, Read fails
		n, err := c.accepted.Read(scratch)
		if err != nil {
			return
		}
		total += n
	}
}

// CloseWrite half-closes the connection. Unless it has been hijacked, the caller is net/http,
// which is about to close it with a request body unread.
func (c *replayConn) CloseWrite() error {
	if c.hijacked.Load() {
		return closeWrite(c.Conn)
	}
	c.origin.linger()
	return nil
}

func (c *replayConn) markHijacked() { c.hijacked.Store(true) }
