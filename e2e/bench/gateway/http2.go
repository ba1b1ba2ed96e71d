//go:build linux

package main

import (
	"bufio"
	"bytes"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"meridian/e2e/bench/rig"
)

const (
	frameHeaderSize = 9
	receiveWindow   = 1 << 30 // of a connection, in bytes
)

// overHTTP2 returns an exchange without a request body as HTTP/2 over TLS, with the given
// number of concurrent streams on each connection.
func (c *certificate) overHTTP2(plain rig.Exchange, streams int) rig.Exchange {
	fields := headerFields(plain.Request)
	return rig.Exchange{TLS: true, Streams: streams, NewSession: func(raw net.Conn) (rig.Session, error) {
		conn, err := c.handshake(raw, "h2")
		if err != nil {
			return nil, err
		}
		return newHTTP2Session(conn, fields, streams)
	}}
}

// headerFields converts an HTTP/1.1 request. As in browsers, each cookie gets its own field.
func headerFields(request []byte) []hpack.HeaderField {
	lines := strings.Split(strings.TrimSpace(string(request)), "\r\n")
	first := strings.Fields(lines[0])
	fields := []hpack.HeaderField{
		{Name: ":method", Value: first[0]}, {Name: ":scheme", Value: "https"}, {Name: ":path", Value: first[1]},
	}
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ": ")
		switch name = strings.ToLower(name); name {
		case "host":
			fields = append(fields, hpack.HeaderField{Name: ":authority", Value: value})
		case "cookie":
			for cookie := range strings.SplitSeq(value, "; ") {
				fields = append(fields, hpack.HeaderField{Name: name, Value: cookie})
			}
		default:
			fields = append(fields, hpack.HeaderField{Name: name, Value: value})
		}
	}
	return fields
}

// http2Session is a minimal HTTP/2 client that never blocks on a read.
type http2Session struct {
	in       *bufio.Reader
	framer   *http2.Framer
	encoder  *hpack.Encoder
	decoder  *hpack.Decoder
	block    bytes.Buffer // the encoder's output
	status   string       // in the header block that was decoded last
	streams  []http2Stream
	nextID   uint32
	lastID   uint32 // of the streams that the proxy processes, which GOAWAY lowers
	consumed uint32 // bytes received since the last WINDOW_UPDATE
	request  []hpack.HeaderField
	want     []byte
}

type http2Stream struct {
	id     uint32 // 0 if no request is outstanding
	status string
	body   []byte
}

func newHTTP2Session(conn net.Conn, request []hpack.HeaderField, streams int) (*http2Session, error) {
	s := &http2Session{
		in: bufio.NewReaderSize(conn, 64<<10), streams: make([]http2Stream, streams), nextID: 1,
		lastID: math.MaxUint32, request: request, want: answerBody(),
	}
	s.framer, s.encoder = http2.NewFramer(conn, s.in), hpack.NewEncoder(&s.block)
	s.framer.SetReuseFrames()
	s.decoder = hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		if f.Name == ":status" {
			s.status = f.Value
		}
	})
	if _, err := conn.Write([]byte(http2.ClientPreface)); err != nil {
		return nil, err
	}
	if err := s.framer.WriteSettings(http2.Setting{ID: http2.SettingEnablePush}); err != nil {
		return nil, err
	}
	return s, s.framer.WriteWindowUpdate(0, receiveWindow)
}

// Send implements rig.Session.
func (s *http2Session) Send(stream int) error {
	s.block.Reset()
	for _, f := range s.request {
		_ = s.encoder.WriteField(f) // writing to a buffer cannot fail
	}
	id := s.nextID
	s.nextID += 2
	s.streams[stream] = http2Stream{id: id, body: s.streams[stream].body[:0]}
	if id > s.lastID {
		return nil // the request waits for the next connection
	}
	return s.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: s.block.Bytes(), EndStream: true, EndHeaders: true})
}

// Receive implements rig.Session.
func (s *http2Session) Receive(done func(stream int, right bool)) error {
	for {
		frame, err := s.readFrame()
		if err != nil {
			return err
		}
		if frame.Header().StreamID == 0 {
			err = s.onConnectionFrame(frame)
		} else {
			err = s.onStreamFrame(frame, done)
		}
		if err != nil {
			return err
		}
		if s.drained() {
			return rig.ErrReconnect
		}
	}
}

// drained reports whether the proxy has sent GOAWAY and all responses that it still owed.
func (s *http2Session) drained() bool {
	owed := func(st http2Stream) bool { return st.id != 0 && st.id <= s.lastID }
	return s.lastID != math.MaxUint32 && !slices.ContainsFunc(s.streams, owed)
}

// readFrame consumes a frame only when all of it has arrived.
func (s *http2Session) readFrame() (http2.Frame, error) {
	h, err := s.in.Peek(frameHeaderSize)
	if err != nil {
		return nil, err
	}
	if _, err := s.in.Peek(frameHeaderSize + (int(h[0])<<16 | int(h[1])<<8 | int(h[2]))); err != nil {
		return nil, err
	}
	return s.framer.ReadFrame()
}

func (s *http2Session) onConnectionFrame(frame http2.Frame) error {
	switch f := frame.(type) {
	case *http2.SettingsFrame:
		if size, ok := f.Value(http2.SettingHeaderTableSize); ok {
			s.encoder.SetMaxDynamicTableSize(size)
		}
		if !f.IsAck() {
			return s.framer.WriteSettingsAck()
		}
	case *http2.PingFrame:
		return s.framer.WritePing(true, f.Data)
	case *http2.GoAwayFrame:
		if f.ErrCode != http2.ErrCodeNo {
			return fmt.Errorf("the proxy sent GOAWAY with code %v", f.ErrCode)
		}
		s.lastID = f.LastStreamID
	}
	return nil
}

func (s *http2Session) onStreamFrame(frame http2.Frame, done func(stream int, right bool)) (err error) {
	i := slices.IndexFunc(s.streams, func(st http2Stream) bool { return st.id == frame.Header().StreamID })
	if i < 0 {
		return nil
	}
	stream, ended := &s.streams[i], false
	switch f := frame.(type) {
	case *http2.HeadersFrame:
		if _, err = s.decoder.Write(f.HeaderBlockFragment()); err == nil {
			err = s.decoder.Close()
		}
		stream.status, ended = s.status, f.StreamEnded()
	case *http2.DataFrame:
		stream.body, ended = append(stream.body, f.Data()...), f.StreamEnded()
		if s.consumed += f.Length; s.consumed > receiveWindow/2 {
			err, s.consumed = s.framer.WriteWindowUpdate(0, s.consumed), 0
		}
	case *http2.RSTStreamFrame:
		stream.status, ended = "", true
	}
	if ended {
		stream.id = 0
		done(i, stream.status == "200" && bytes.Equal(stream.body, s.want))
	}
	return err
}
