package l4

import (
	"encoding/binary"
	"errors"

	"meridian/gateway/backend"
)

// A PostgreSQL client requests encryption with a message that consists of a length and
// a code, and the server replies with a single byte. See
// https://www.postgresql.org/docs/current/protocol-flow.html.
const (
	postgresTLS             = backend.PostgresTLS
	postgresKerberos uint64 = 8<<32 | 80877104 // GSSENCRequest
	postgresLength          = 8
)

// negotiatePostgres accepts a PostgreSQL request for TLS, declines one for GSS
// encryption, and returns the next byte from the client. Any other message is left in
// the buffer for the backend.
func (c *connection) negotiatePostgres() (byte, error) {
	for {
		request, err := c.buffered.Peek(postgresLength)
		if err != nil {
			return 0, &refusal{ReasonHandshake, err}
		}
		reply := byte('S')
		switch binary.BigEndian.Uint64(request) {
		case postgresTLS:
		case postgresKerberos:
			reply = 'N'
		default:
			return request[0], nil
		}
		if c.buffered.Buffered() > postgresLength {
			// Data sent before our reply would be mistaken for part of the encrypted stream.
			return 0, &refusal{ReasonHandshake, errors.New("the client sent unencrypted data after requesting encryption")}
		}
		_, _ = c.buffered.Discard(postgresLength) // cannot fail, because the bytes are buffered
		if _, err := c.client.Write([]byte{reply}); err != nil {
			return 0, &refusal{ReasonClientReset, err}
		}
		kind, err := c.peekByte()
		if err != nil || reply == 'S' {
			c.clientInfo.Postgres = reply == 'S'
			return kind, err
		}
	}
}
