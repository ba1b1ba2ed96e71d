//go:build linux

package disaster

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"time"
)

// Paths at which the application uses the database of its region.
const (
	insertPath   = "/insert"
	readablePath = "/readable" // a health check that passes on a replica
	writablePath = "/writable" // a health check that fails on a replica
)

// orderID identifies the row that a request inserts.
func (s sample) orderID() string { return strconv.FormatInt(s.sent.UnixNano(), 10) }

// connections limits concurrent inserts, as an application's pool does. Otherwise PostgreSQL starts a process
// for each request that a switchover has held, and completes none of them for seconds on a busy machine.
var connections = make(chan struct{}, 8)

// serveInsert is like serveWrite, but stores an order. Some requests do so late, and would
// fail if the database were stopped before the region has drained.
func serveInsert(w http.ResponseWriter, r *http.Request) {
	defer logWrite()()
	body, _ := io.ReadAll(r.Body)
	if rand.N(4) == 0 {
		<-time.After(rand.N(longestWrite))
	}
	id, _ := strconv.ParseInt(r.URL.Query().Get("id"), 10, 64)
	connections <- struct{}{}
	defer func() { <-connections }()
	if err := execute(fmt.Sprintf("INSERT INTO orders VALUES (%d)", id)); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Write(body)
}

func serveQuery(statement string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := execute(statement); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

// execute runs a statement on the local PostgreSQL server, which must not ask for a password.
// It speaks the simple query protocol, because starting psql for each request takes too much CPU.
func execute(statement string) error {
	conn, err := net.Dial("tcp", "127.0.0.1:5432")
	if err != nil {
		return err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(requestTimeout))
	send := func(kind, body string) {
		conn.Write(append(binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body))), body...))
	}
	const protocolVersion = "\x00\x03\x00\x00"
	send("", protocolVersion+"user\x00postgres\x00\x00")
	defer send("X", "")
	replies := bufio.NewReader(conn)
	if err := awaitReadyForQuery(replies); err != nil {
		return err
	}
	send("Q", statement+"\x00")
	return awaitReadyForQuery(replies)
}

func awaitReadyForQuery(replies io.Reader) error {
	for {
		var header struct {
			Kind   byte
			Length uint32 // includes itself
		}
		if err := binary.Read(replies, binary.BigEndian, &header); err != nil {
			return err
		}
		body, err := io.ReadAll(io.LimitReader(replies, int64(header.Length)-4))
		if err != nil || header.Kind == 'Z' {
			return err
		}
		if header.Kind == 'E' {
			return fmt.Errorf("database error %q", body)
		}
	}
}
