//go:build linux

package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"time"

	"meridian/e2e/bench/rig"
)

// last ends a message after whose answer the backend closes the connection.
const last = '.'

// startTime is how long a server may take to give its first right answer.
const startTime = 20 * time.Second

func (o *options) trials() []rig.Trial {
	once, datagrams := kept(), kept()
	once.Once, once.Request[len(once.Request)-1] = true, last
	datagrams.Datagrams = true
	var chosen []rig.Trial
	for _, t := range []rig.Trial{
		{Name: "exchanges", Title: "100 bytes there and back", Unit: "exchange", Connections: 64, Exchange: kept()},
		{Name: "paced", Title: fmt.Sprintf("the same, %d a second", o.Rate), Unit: "exchange", Connections: 64, Rate: o.Rate, Exchange: kept()},
		{Name: "connections", Title: "a connection for 100 bytes there and back", Unit: "connection", Connections: 64, Exchange: once},
		{Name: "bulk", Title: "1 MB, half of it in each direction", Unit: "MB", Connections: 8, Exchange: echoed(500_000)},
		{Name: "datagrams", Title: "a UDP datagram of 100 bytes there and back", Unit: "exchange", Connections: 64, Exchange: datagrams},
	} {
		if rig.Chosen(o.only, t.Name) {
			chosen = append(chosen, t)
		}
	}
	return chosen
}

// kept is a short exchange on a connection that stays open.
func kept() rig.Exchange { return echoed(100) }

// echoed sends octets that differ everywhere, and wants them back.
func echoed(size int) rig.Exchange {
	message := make([]byte, size)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range message {
		message[i] = 'a' + byte(random.IntN(26))
	}
	return rig.Exchange{Request: message, Space: size + 1, Judge: func(received []byte) (complete, right bool) {
		return len(received) >= size, bytes.Equal(received, message)
	}}
}

// ready waits for one right answer by TCP, and by UDP if the server has that.
func ready(s *rig.Server) error {
	if err := s.Answers(startTime, kept()); err != nil || s.NoDatagrams {
		return err
	}
	datagrams := kept()
	datagrams.Datagrams = true
	return s.Answers(startTime, datagrams)
}
