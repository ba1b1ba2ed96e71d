//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"meridian/e2e/bench/rig"
)

const (
	switchRounds = 7                     // times each setting is changed and restored
	switchPause  = 60 * time.Millisecond // between two changes: the API allows 50 per second, and a node has work to do after each
	planRounds   = 3
)

// sized holds the measurements of one plan.
type sized struct {
	plan
	start    time.Duration // from the start of the process to the first right answer
	query    time.Duration // CPU per query answered
	switches map[string][]time.Duration
	renewed  []time.Duration // from a signal to reload to the first answer of the new plan
	memory   uint64
	bad      uint64
}

// measureSizes starts a node for each plan and prints the measurements.
func (o *options) measureSizes(ctx context.Context, root string) error {
	if err := rig.Bind(o.ClientCPU); err != nil {
		return err
	}
	var all []sized
	var errs []error
	for _, p := range plans() {
		if o.sizes != "all" && !rig.Chosen(o.sizes, p.String()) {
			continue
		}
		if ctx.Err() != nil {
			errs = append(errs, errors.New("interrupted"))
			break
		}
		got, err := o.measureSize(filepath.Join(root, p.String()), p)
		if err != nil {
			errs = append(errs, fmt.Errorf("%v: %w", p, err))
		}
		all = append(all, got)
	}
	fmt.Println(rig.Machine())
	printSizes(os.Stdout, all)
	return errors.Join(errs...)
}

// measureSize measures one plan in a process of its own.
func (o *options) measureSize(root string, p plan) (out sized, err error) {
	out = sized{plan: p, switches: map[string][]time.Duration{}}
	program := meridian()
	var began time.Time
	prepare := func(at rig.Place) ([]string, error) {
		defer func() { began = time.Now() }()
		return p.prepare(at)
	}
	ready := func(s *rig.Server) error {
		return s.Await(startTime, "answer", func() (err error) {
			out.start, err = await(s.Addr, p.first(0), began, time.Since(began)+time.Second)
			return err
		})
	}
	server, err := o.Launch(program.Program, root, prepare, ready)
	if err != nil || server == nil {
		return out, cmp.Or(err, errors.New("no meridian binary"))
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	return out, errors.Join(settle(server), out.load(server, o), out.toggle(server), out.renew(server))
}

func errIf(bad bool, text string) error {
	if bad {
		return errors.New(text)
	}
	return nil
}

// settle waits until a node has finished its work after the start.
func settle(s *rig.Server) error {
	const look, idle = 200 * time.Millisecond, 10 * time.Millisecond
	for range startTime / look {
		used, err := s.Charge(func() error { time.Sleep(look); return nil })
		if err != nil || used.CPU < idle {
			return err
		}
	}
	return errors.New("the node is never idle")
}

// load queries all names equally often.
func (x *sized) load(s *rig.Server, o *options) error {
	asked := x.questions(questionPool)
	var got *tally
	var used rig.Usage
	for _, d := range []time.Duration{warmUp, o.Duration} {
		l, err := newLoad(o.from, s.Addr, asked, o.sockets, o.window)
		if err != nil {
			return err
		}
		used, err = s.Charge(func() (err error) {
			got, err = l.closed(d)
			return err
		})
		if err = errors.Join(err, l.close()); err != nil {
			return err
		}
	}
	x.query, x.memory, x.bad = used.CPU/time.Duration(max(got.answered, 1)), used.Memory, got.bad()-got.lost
	return errIf(x.bad > 0, fmt.Sprintf("wrong answers: %v", got.wrong))
}

// toggle changes and restores each setting that disables the first choice of
// the first profile. It measures the time from the API call until the DNS
// answer changes.
func (x *sized) toggle(s *rig.Server) error {
	client := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(s.Dir, "admin.sock"))
	}}}
	defer client.CloseIdleConnections()
	for range switchRounds {
		for _, w := range x.toggles() {
			for _, step := range []struct {
				body string
				want question
			}{{w.off, w.want}, {w.on, x.first(0)}} {
				time.Sleep(switchPause)
				called := make(chan error, 1)
				began := time.Now()
				go func() { called <- patch(&client, w.path, step.body) }()
				took, err := await(s.Addr, step.want, began, startTime)
				if err = errors.Join(err, <-called); err != nil {
					return fmt.Errorf("%s %s: %w", w.path, step.body, err)
				}
				x.switches[w.name] = append(x.switches[w.name], took)
			}
		}
	}
	return nil
}

func patch(c *http.Client, path, body string) error {
	r, err := http.NewRequest(http.MethodPatch, "http://localhost"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	reply, err := c.Do(r)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(reply.Body)
	return errors.Join(err, reply.Body.Close(), errIf(reply.StatusCode != http.StatusOK, reply.Status+": "+string(text)))
}

// renew makes the node load a plan with one more record.
func (x *sized) renew(s *rig.Server) error {
	for i := range planRounds {
		if err := s.Write("service.yaml", x.service(i+1)); err != nil {
			return err
		}
		began := time.Now()
		if err := syscall.Kill(s.PID(), syscall.SIGHUP); err != nil {
			return err
		}
		took, err := await(s.Addr, ask(renewedName(i+1), staticAddr(i+1)), began, startTime)
		if err != nil {
			return err
		}
		x.renewed = append(x.renewed, took)
	}
	return nil
}

// await repeats a query until the answer is right, and returns the time since
// began.
func await(to netip.AddrPort, q question, began time.Time, most time.Duration) (time.Duration, error) {
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }() // an error does no harm here
	reply, last := make([]byte, maxReply), malformed
	for time.Since(began) < most {
		_ = conn.SetReadDeadline(time.Now().Add(retryQuery)) // never fails on an open socket
		if _, err = conn.Write(q.wire); err == nil {
			var n int
			if n, err = conn.Read(reply); err == nil {
				if last, _ = judge(&q, reply[:n]); last == right {
					return time.Since(began), nil
				}
			}
		}
		time.Sleep(pollPause)
	}
	return 0, fmt.Errorf("no right answer within %v: %w", most, errors.Join(err, errors.New(last.String())))
}

const (
	retryQuery = 250 * time.Millisecond // how long to wait for an answer before the query is repeated
	pollPause  = 200 * time.Microsecond // between two queries, so that the node has its core for its work
)

func printSizes(w io.Writer, all []sized) {
	tw := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0)
	fmt.Fprint(tw, "\n| names\t| profiles\t| locations\t| CPU µs/query\t| start ms\t| new plan ms")
	for _, t := range (plan{}).toggles() {
		fmt.Fprintf(tw, "\t| %s ms", t.name)
	}
	fmt.Fprint(tw, "\t| MiB\t|\n|---:\t|---:\t|---:\t|---:\t|---:\t|---:")
	for range (plan{}).toggles() {
		fmt.Fprint(tw, "\t|---:")
	}
	fmt.Fprint(tw, "\t|---:\t|\n")
	for i := range all {
		x := &all[i]
		fmt.Fprintf(tw, "| %d\t| %d\t| %d\t| %s\t| %.0f\t| %s", x.names, x.profiles(), x.locations, micros(x.query), millis(x.start), spreadMillis(x.renewed, "%.0f"))
		for _, t := range x.toggles() {
			fmt.Fprintf(tw, "\t| %s", spreadMillis(x.switches[t.name], "%.1f"))
		}
		fmt.Fprintf(tw, "\t| %.0f\t|\n", float64(x.memory)/(1<<20))
	}
	_ = tw.Flush() // an error is reported by the writer below it
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// spreadMillis formats the median and, in brackets, the maximum.
func spreadMillis(all []time.Duration, format string) string {
	s := rig.SpreadOf(all, func(d time.Duration) time.Duration { return d })
	return fmt.Sprintf(format+" ("+format+")", millis(s.Middle), millis(s.Most))
}
