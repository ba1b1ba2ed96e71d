//go:build linux

package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"meridian/e2e/bench/rig"
)

const (
	batch       = 16
	maxReply    = 4096
	maxWindow   = 256
	patience    = time.Second // after which a reply counts as missing
	maxPerRun   = 50_000_000  // queries, however long the run
	socketQueue = 4 << 20
)

// tally is the result of one run.
type tally struct {
	sent, answered, lost, scoped uint64
	wrong                        [verdicts]uint64
	elapsed                      time.Duration
	latency                      rig.Histogram
	kept                         [][]byte // a sample of the signed replies, to be verified after the run
}

// sampleInterval is the number of signed replies for each one that is verified.
const sampleInterval = 500

// count checks a reply and records the result.
func (t *tally) count(q *question, reply []byte, latency time.Duration) {
	v, scoped := judge(q, reply)
	if v == right && q.signed && t.wrong[right]%sampleInterval == 0 {
		t.kept = append(t.kept, slices.Clone(reply))
	}
	t.wrong[v]++
	t.answered++
	if scoped {
		t.scoped++
	}
	t.latency.Add(latency)
}

// bad returns the number of wrong and missing replies.
func (t *tally) bad() uint64 {
	return t.lost + t.wrong[malformed] + t.wrong[wrongRcode] + t.wrong[wrongAnswer] + t.wrong[unsigned] + t.wrong[truncated]
}

// slot is one outstanding query of a flow.
type slot struct {
	id      uint16
	pending bool
	q       *question
	at      time.Time
}

// flow is one socket with its outstanding queries. A query's id consists of its
// slot and a counter, so that a late reply is not mistaken for the next one.
type flow struct {
	conn    *net.UDPConn
	packets *ipv4.PacketConn
	slots   []slot
	free    []uint8
	in, out []ipv4.Message
	queued  int
	next    *int
	asked   []question
	tally   *tally
}

// load is a load generator with one thread that never sleeps, so that it adds
// the same to the round trips of every server.
type load struct {
	flows []*flow
	tally *tally
}

// newLoad opens sockets to a server, with at most window outstanding queries on
// each. If from is the zero Addr, the system chooses the local address. The
// caller closes it.
func newLoad(from netip.Addr, to netip.AddrPort, asked []question, sockets, window int) (*load, error) {
	l := &load{tally: &tally{}}
	next := new(int)
	var local *net.UDPAddr
	if from.IsValid() {
		local = net.UDPAddrFromAddrPort(netip.AddrPortFrom(from, 0))
	}
	for range sockets {
		conn, err := net.DialUDP("udp4", local, net.UDPAddrFromAddrPort(to))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("opening a socket to %s: %w", to, err), l.close())
		}
		_ = conn.SetReadBuffer(socketQueue) // the system may grant less
		l.flows = append(l.flows, newFlow(conn, window, asked, next, l.tally))
	}
	return l, nil
}

func newFlow(conn *net.UDPConn, window int, asked []question, next *int, t *tally) *flow {
	f := &flow{
		conn: conn, packets: ipv4.NewPacketConn(conn), slots: make([]slot, window),
		in: make([]ipv4.Message, batch), out: make([]ipv4.Message, batch), next: next, asked: asked, tally: t,
	}
	for i := range batch {
		f.in[i].Buffers = [][]byte{make([]byte, maxReply)}
		f.out[i].Buffers = [][]byte{make([]byte, 0, maxReply)}
	}
	for i := range window {
		f.free = append(f.free, uint8(i))
	}
	return f
}

func (l *load) close() error {
	var errs []error
	for _, f := range l.flows {
		errs = append(errs, f.conn.Close())
	}
	return errors.Join(errs...)
}

// closed keeps every window full for the duration d, then waits for the last
// replies.
func (l *load) closed(d time.Duration) (*tally, error) {
	start := time.Now()
	for end := start.Add(d); time.Now().Before(end) && l.tally.sent < maxPerRun; {
		for _, f := range l.flows {
			if err := f.turn(); err != nil {
				return l.tally, err
			}
		}
	}
	return l.tally, drain(start, l)
}

// paced sends rate queries per second at fixed times, however late the replies
// are. Latency counts from the scheduled time.
func (l *load) paced(d time.Duration, rate int) (*tally, error) {
	return l.tally, pace(d, &schedule{load: l, rate: rate})
}

// schedule is the state of a paced load.
type schedule struct {
	load  *load
	rate  int
	due   time.Time // of the next query
	turns int
}

// pace runs several paced loads concurrently in the calling thread.
func pace(d time.Duration, all ...*schedule) error {
	start := time.Now()
	var loads []*load
	for _, s := range all {
		s.due, loads = start, append(loads, s.load)
	}
	last := start.Add(d - 1)
	for slices.ContainsFunc(all, func(s *schedule) bool { return !s.due.After(last) }) {
		for _, s := range all {
			if err := s.turn(last); err != nil {
				return err
			}
		}
	}
	return drain(start, loads...)
}

// turn sends the queries that are due, except those after last, and reads replies.
func (s *schedule) turn(last time.Time) (err error) {
	now := time.Now()
	if now.After(last) {
		now = last
	}
	if !now.Before(s.due) {
		f := s.load.flows[s.turns%len(s.load.flows)]
		if s.due, err = f.post(s.due, now, time.Second/time.Duration(s.rate)); err != nil {
			return err
		}
		s.turns++
	}
	return s.load.receive()
}

// drain waits for the outstanding replies.
func drain(start time.Time, loads ...*load) error {
	elapsed := time.Since(start)
	waiting := func(l *load) bool { return l.waiting() > 0 }
	for end := time.Now().Add(2 * patience); time.Now().Before(end) && slices.ContainsFunc(loads, waiting); {
		for _, l := range loads {
			if err := l.receive(); err != nil {
				return err
			}
		}
	}
	for _, l := range loads {
		l.tally.elapsed = elapsed
		l.tally.lost += uint64(l.waiting())
	}
	return nil
}

func (l *load) waiting() (n int) {
	for _, f := range l.flows {
		n += len(f.slots) - len(f.free)
	}
	return n
}

func (l *load) receive() error {
	for _, f := range l.flows {
		if err := f.receive(); err != nil {
			return err
		}
	}
	return nil
}

// turn reads the replies that have arrived and sends as many queries as there
// are free slots, up to one batch.
func (f *flow) turn() error {
	if err := f.receive(); err != nil {
		return err
	}
	now := time.Now()
	for range min(batch, len(f.free)) {
		f.queue(now)
	}
	return f.flush()
}

// post sends the queries that are due, one per interval and at most one batch,
// and returns when the next one is due.
func (f *flow) post(due, now time.Time, interval time.Duration) (next time.Time, err error) {
	for ; !due.After(now) && f.queued < batch; due = due.Add(interval) {
		if len(f.free) == 0 {
			f.tally.sent++
			f.tally.lost++
			continue
		}
		f.queue(due)
	}
	return due, f.flush()
}

// queue puts the next question into a free slot and into the batch.
func (f *flow) queue(at time.Time) {
	i := f.free[len(f.free)-1]
	f.free = f.free[:len(f.free)-1]
	s := &f.slots[i]
	s.id, s.pending, s.at = (s.id+maxWindow)&^(maxWindow-1)|uint16(i), true, at
	s.q = &f.asked[*f.next%len(f.asked)]
	*f.next++
	b := s.q.appendTo(f.out[f.queued].Buffers[0][:0])
	binary.BigEndian.PutUint16(b, s.id)
	f.out[f.queued].Buffers[0] = b
	f.queued++
}

// flush sends the batch.
func (f *flow) flush() error {
	for sent := 0; sent < f.queued; {
		n, err := f.packets.WriteBatch(f.out[sent:f.queued], 0)
		if err != nil && !errors.Is(err, syscall.ECONNREFUSED) {
			return fmt.Errorf("sending queries: %w", err)
		}
		sent += max(n, 0)
		f.tally.sent += uint64(max(n, 0))
	}
	f.queued = 0
	return nil
}

// receive reads the replies that have arrived, without blocking.
func (f *flow) receive() error {
	n, err := f.packets.ReadBatch(f.in, unix.MSG_DONTWAIT)
	switch {
	case errors.Is(err, syscall.EAGAIN):
		f.expire(time.Now())
		return nil
	case err != nil:
		return fmt.Errorf("reading replies: %w", err)
	}
	now := time.Now()
	for i := range n {
		f.take(f.in[i].Buffers[0][:f.in[i].N], now)
	}
	return nil
}

// take checks a reply and frees its slot.
func (f *flow) take(reply []byte, now time.Time) {
	if len(reply) < headerSize {
		f.tally.wrong[malformed]++
		return
	}
	id := binary.BigEndian.Uint16(reply)
	i := int(id % maxWindow)
	if i >= len(f.slots) || !f.slots[i].pending || f.slots[i].id != id {
		return // already counted as lost
	}
	s := &f.slots[i]
	f.tally.count(s.q, reply, now.Sub(s.at))
	s.pending = false
	f.free = append(f.free, uint8(i))
}

// expire counts the queries whose reply has not arrived in time.
func (f *flow) expire(now time.Time) {
	for i := range f.slots {
		if s := &f.slots[i]; s.pending && now.Sub(s.at) > patience {
			s.pending = false
			f.tally.lost++
			f.free = append(f.free, uint8(i))
		}
	}
}
