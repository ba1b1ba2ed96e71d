package querylog

import (
	"context"
	"fmt"
	"net"
	"time"

	dnstap "github.com/dnstap/golang-dnstap"
	framestream "github.com/farsightsec/golang-framestream"
)

// socketTimeout limits connecting, the handshake and each write.
const socketTimeout = 5 * time.Second

// socket is a bidirectional Frame Streams connection to a reader.
// Readers do not acknowledge frames, so those that are still unread when the connection breaks count as written.
type socket struct {
	network, address string

	conn   net.Conn      // nil while disconnected
	closed chan struct{} // closed after conn is
}

func (s *socket) open(ctx context.Context) error {
	if s.conn != nil {
		select {
		case <-s.closed:
			s.conn = nil
		default:
			return nil
		}
	}
	conn, err := (&net.Dialer{Timeout: socketTimeout}).DialContext(ctx, s.network, s.address)
	if err != nil {
		return err
	}
	release := context.AfterFunc(ctx, func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(socketTimeout))
	if _, err := dnstap.NewWriter(conn, &dnstap.WriterOptions{Bidirectional: true}); err != nil {
		release()
		conn.Close()
		return fmt.Errorf("dnstap handshake with %s: %w", s.address, err)
	}
	_ = conn.SetDeadline(time.Time{})
	s.conn, s.closed = conn, make(chan struct{})
	// Waiting for the final frame also detects that the reader has exited. Otherwise, the
	// next write over TCP would succeed, and its entries would not be counted as lost.
	go func() {
		defer close(s.closed)
		_ = new(framestream.ControlFrame).DecodeEscape(conn)
		release()
		conn.Close()
	}()
	return nil
}

func (s *socket) write(frames []byte) error {
	_ = s.conn.SetWriteDeadline(time.Now().Add(socketTimeout))
	_, err := s.conn.Write(frames)
	if err != nil { // the stream may end inside a frame
		s.conn.Close()
		<-s.closed
	}
	return err
}

func (s *socket) close() {
	if s.conn != nil && s.write(stopFrame()) == nil {
		<-s.closed
	}
}
