package querylog

import (
	"bytes"

	dnstap "github.com/dnstap/golang-dnstap"
	framestream "github.com/farsightsec/golang-framestream"
	"google.golang.org/protobuf/proto"

	"meridian/dnsserver"
)

// encoder converts entries to data frames. It ignores errors, because it writes to memory
// and sets all required fields.
type encoder struct {
	truncation *truncation // nil if addresses are logged in full
	envelope   dnstap.Dnstap
	payload    []byte
	frames     bytes.Buffer
	stream     *framestream.Writer // writes to frames
}

func newEncoder(o Options) *encoder {
	c := &encoder{envelope: dnstap.Dnstap{
		Type: dnstap.Dnstap_MESSAGE.Enum(), Identity: []byte(o.Node), Version: []byte("meridian " + o.Version),
	}}
	c.stream, _ = framestream.NewWriter(&c.frames, nil)
	if o.Config.Truncate {
		c.truncation = &truncation{o.Config.IPv4Bits, o.Config.IPv6Bits}
	}
	return c
}

// encode returns about chunkSize bytes of frames, for the first n entries. They are valid
// until the next call.
func (c *encoder) encode(entries []entry) (frames []byte, n int) {
	c.frames.Reset()
	for ; n < len(entries) && c.frames.Len() < chunkSize; n++ {
		c.addEntry(entries[n])
	}
	return c.frames.Bytes(), n
}

func (c *encoder) addEntry(e entry) {
	client := e.Client.Addr().Unmap()
	if t := c.truncation; t != nil {
		client, e.Query, e.Reply = t.address(client), t.message(e.Query), t.message(e.Reply)
	}
	family, protocol := dnstap.SocketFamily_INET, dnstap.SocketProtocol_UDP
	if client.Is6() {
		family = dnstap.SocketFamily_INET6
	}
	if e.Transport == dnsserver.TCP {
		protocol = dnstap.SocketProtocol_TCP
	}
	m := &dnstap.Message{
		Type: dnstap.Message_AUTH_QUERY.Enum(), SocketFamily: &family, SocketProtocol: &protocol,
		QueryAddress: client.AsSlice(), QueryPort: new(uint32(e.Client.Port())), QueryMessage: e.Query,
		QueryTimeSec: new(uint64(e.Received.Unix())), QueryTimeNsec: new(uint32(e.Received.Nanosecond())),
	}
	c.addMessage(m)
	if len(e.Reply) > 0 {
		m.Type, m.QueryMessage, m.ResponseMessage = dnstap.Message_AUTH_RESPONSE.Enum(), nil, e.Reply
		m.ResponseTimeSec, m.ResponseTimeNsec = new(uint64(e.answered.Unix())), new(uint32(e.answered.Nanosecond()))
		c.addMessage(m)
	}
}

func (c *encoder) addMessage(m *dnstap.Message) {
	c.envelope.Message = m
	c.payload, _ = proto.MarshalOptions{}.MarshalAppend(c.payload[:0], &c.envelope)
	_, _ = c.stream.WriteFrame(c.payload)
	_ = c.stream.Flush()
}

// startFrame and stopFrame return the control frames that enclose a stream.
func startFrame() []byte { return controlFrame(framestream.CONTROL_START, dnstap.FSContentType) }
func stopFrame() []byte  { return controlFrame(framestream.CONTROL_STOP) }

func controlFrame(kind uint32, contentTypes ...[]byte) []byte {
	var b bytes.Buffer
	_ = (&framestream.ControlFrame{ControlType: kind, ContentTypes: contentTypes}).Encode(&b)
	return b.Bytes()
}
