package backend

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
)

// PostgresTLS is the SSLRequest message with which a PostgreSQL client requests TLS: a
// 32-bit length followed by a 32-bit code. See
// https://www.postgresql.org/docs/current/protocol-flow.html.
const PostgresTLS uint64 = 8<<32 | 80877103

// RequestPostgresTLS sends an SSLRequest to the PostgreSQL server on c and checks that the
// server agrees to TLS.
func RequestPostgresTLS(ctx context.Context, c net.Conn) error {
	defer interruptOnCancel(ctx, c)()
	var answer [1]byte
	_, err := c.Write(binary.BigEndian.AppendUint64(nil, PostgresTLS))
	if err == nil {
		_, err = io.ReadFull(c, answer[:])
	}
	if err != nil {
		return fmt.Errorf("requesting TLS from PostgreSQL: %w", err)
	}
	if answer[0] != 'S' {
		return fmt.Errorf("requesting TLS from PostgreSQL: the server replied %q instead of 'S'", answer[0])
	}
	return nil
}
