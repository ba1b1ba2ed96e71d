//go:build linux

package rig

import (
	"fmt"
	"time"
)

const (
	warmUp = 300 * time.Millisecond
	settle = time.Second // after which memory is measured
)

// Trial is one kind of load. Every server gets it once per round.
type Trial struct {
	Name        string // short, for flags
	Title       string // of its table
	Unit        string // what a response counts as
	Connections int
	Rate        int    // exchanges a second; 0: as many as connections and server allow
	Servers     string // limits the trial to these servers, separated by commas
	Exchange

	// MinDuration extends short rounds, for responses that take a large part of one.
	MinDuration time.Duration
}

// Sample is the result of one trial of one server in one round.
type Sample struct {
	Tally
	Cost time.Duration // CPU of the server per response
}

// Try runs one trial: a short warm-up, then the measured part.
func (s *Server) Try(t Trial, d time.Duration) (Sample, error) {
	l, err := s.warmLoad(t, min(warmUp, d/4))
	if err != nil {
		return Sample{}, err
	}
	defer l.Close()
	var out Sample
	used, err := chargeAll(s.route(t.Exchange), func() error {
		tally, err := l.Run(max(d, t.MinDuration), t.Rate)
		out.Tally = *tally
		return err
	})
	if out.Answered > 0 {
		out.Cost = used / time.Duration(out.Answered)
	}
	return out, err
}

// chargeAll calls work and returns the CPU time that the servers used meanwhile.
func chargeAll(servers []*Server, work func() error) (time.Duration, error) {
	if len(servers) == 0 {
		return 0, work()
	}
	var others time.Duration
	first, err := servers[0].Charge(func() (err error) {
		others, err = chargeAll(servers[1:], work)
		return err
	})
	return first.CPU + others, err
}

// warmLoad opens the connections of a trial and uses them for the duration d. The caller
// closes the result.
func (s *Server) warmLoad(t Trial, d time.Duration) (*Load, error) {
	l, err := NewLoad(s.addrFor(t.Exchange), t.Connections, t.Exchange)
	if err != nil {
		return nil, err
	}
	if _, err := l.Run(d, t.Rate); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// Answers waits until the server gives one right response.
func (s *Server) Answers(within time.Duration, x Exchange) error {
	return s.Await(within, "answer", func() error {
		l, err := askOnce(s, x)
		if err == nil {
			l.Close()
		}
		return err
	})
}

// askOnce makes one exchange on a new connection, which the caller closes.
func askOnce(s *Server, x Exchange) (*Load, error) {
	l, err := NewLoad(s.addrFor(x), 1, x)
	if err != nil {
		return nil, err
	}
	t, err := l.Run(time.Millisecond, 1000)
	if err == nil && (t.Answered != 1 || t.Wrong > 0) {
		err = fmt.Errorf("%d answers, %d wrong; want one", t.Answered, t.Wrong)
	}
	if err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// IdleMemory returns the memory in octets that a server needs for idle
// connections, each of which has had one response.
func (s *Server) IdleMemory(connections int, x Exchange) (uint64, error) {
	before, err := s.Usage()
	if err != nil {
		return 0, err
	}
	for range connections {
		l, err := askOnce(s, x)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", s.Name, err)
		}
		defer l.Close()
	}
	time.Sleep(settle)
	after, err := s.Usage()
	if err != nil {
		return 0, err
	}
	return after.Memory - min(before.Memory, after.Memory), nil
}
