package zonecompare

import (
	"context"
	"net"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// pendingQuery is a connection on which a query has been sent. It replaces dns.Client and
// dns.Transfer, which fail on AMTRELAY records with the D bit (see dnswire.Unpack).
type pendingQuery struct {
	dns.Conn
	id uint16
}

// send sends a query on a new connection, which the caller must close.
func (s *Server) send(ctx context.Context, network string, query *dns.Msg) (*pendingQuery, error) {
	conn, err := (&net.Dialer{Timeout: queryTimeout}).DialContext(ctx, network, s.Address)
	if err != nil {
		return nil, err
	}
	q := &pendingQuery{Conn: dns.Conn{Conn: conn, UDPSize: udpSize}, id: query.Id}
	if err := q.WriteMsg(query); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return q, nil
}

// receive returns the next message with the query's ID. If its records are malformed, the error is
// returned together with the header.
func (q *pendingQuery) receive(timeout time.Duration) (*dns.Msg, error) {
	_ = q.SetReadDeadline(time.Now().Add(timeout)) // if this fails, so does the read
	for {
		var header dns.Header
		wire, err := q.ReadMsgHeader(&header)
		if err != nil {
			return nil, err
		}
		if header.Id == q.id {
			m := new(dns.Msg)
			return m, dnswire.Unpack(m, wire)
		}
	}
}
