//go:build linux

package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/miekg/dns"

	"meridian/e2e/bench/rig"
)

// Rates during a flood, per second.
const (
	floodBudget  = 2500 // the default of dns.signaturesPerSecond for one core
	realNameRate = 2000
	newNameRate  = 97 // a prime, so that these queries do not keep step with the flood
)

// flood is a stream of UDP queries for random names.
type flood struct {
	multiple int  // of the signing budget
	cookies  bool // whether the queries have a valid server cookie
}

// floods returns the floods to measure. Clients with cookies have a second budget, so
// only the last flood is twice what they may use.
func floods() []flood { return []flood{{2, false}, {2, true}, {4, true}} }

func (f flood) String() string {
	cookies := "without cookies"
	if f.cookies {
		cookies = "with valid cookies"
	}
	return fmt.Sprintf("%d random names a second, %s", f.multiple*floodBudget, cookies)
}

// floodResult holds the replies to each kind of client. The last three ask for new
// nonexistent names.
type floodResult struct {
	flood, realNames, plain, cookie, tcp *tally
}

type floodClient struct {
	name string
	*tally
}

func (r *floodResult) clients() []floodClient {
	return []floodClient{
		{"the flood", r.flood},
		{"real names, UDP", r.realNames},
		{"new names, UDP", r.plain},
		{"new names, UDP with a cookie", r.cookie},
		{"new names, TCP", r.tcp},
	}
}

// measureFloods starts a node for each flood, so that its caches begin empty.
func (o *options) measureFloods(ctx context.Context, root string) error {
	if err := rig.Bind(o.ClientCPU); err != nil {
		return err
	}
	fmt.Printf("%s\n%v per flood, with a budget of %d signatures a second\n", rig.Machine(), o.Duration, floodBudget)
	var errs []error
	for i, f := range floods() {
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		servers, err := launchAll(filepath.Join(root, strconv.Itoa(i)), *o, []peer{meridianSigned(floodBudget)})
		if err != nil {
			return err
		}
		if err := errors.Join(f.measure(servers[0], o), stopAll(servers)); err != nil {
			errs = append(errs, fmt.Errorf("%v: %w", f, err))
		}
	}
	return errors.Join(errs...)
}

func (f flood) measure(s *server, o *options) error {
	if err := settle(s.Server); err != nil {
		return err
	}
	var result floodResult
	used, err := s.Charge(func() (err error) {
		result, err = f.run(s.Addr, o)
		return err
	})
	if err != nil {
		return err
	}
	fmt.Printf("\n### %v: %.0f %% of a core, %d MiB\n\n", f, 100*used.CPU.Seconds()/o.Duration.Seconds(), used.Memory>>20)
	result.print(os.Stdout)
	errs := []error{result.check()}
	for _, c := range result.clients() {
		errs = append(errs, s.verify(zone, c.kept))
	}
	return errors.Join(errs...)
}

// run sends the flood and the queries of the other clients concurrently.
func (f flood) run(to netip.AddrPort, o *options) (r floodResult, err error) {
	cookie, err := cookieOption(to)
	if err != nil {
		return r, fmt.Errorf("fetching a server cookie: %w", err)
	}
	random := newNames(nil)
	if f.cookies {
		random = newNames(cookie)
	}
	var schedules []*schedule
	for _, c := range []struct {
		result        **tally
		asked         []question
		rate, sockets int
	}{
		{&r.flood, random, f.multiple * floodBudget, o.sockets},
		{&r.realNames, realNames(), realNameRate, o.sockets},
		{&r.plain, newNames(nil), newNameRate, 1},
		{&r.cookie, newNames(cookie), newNameRate, 1},
	} {
		l, err := newLoad(netip.Addr{}, to, c.asked, c.sockets, maxWindow)
		if err != nil {
			return r, err
		}
		defer func() { _ = l.close() }() // the results are complete by then
		*c.result, schedules = l.tally, append(schedules, &schedule{load: l, rate: c.rate})
	}
	overTCP := make(chan *tally)
	go func() { overTCP <- askOverTCP(to, &newNames(nil)[0], o.Duration) }()
	err = pace(o.Duration, schedules...)
	r.tcp = <-overTCP
	return r, err
}

// realNames returns queries with the DO bit for static and steered names.
func realNames() (out []question) {
	steered := questions(signedRole(), zone, questionPool, 1)
	// Two static names follow each steered one, so that sampleInterval picks both kinds.
	for i, q := range questions(role{name: "static", signed: true}, zone, questionPool, 1) {
		if i%2 == 0 {
			out = append(out, steered[i])
		}
		out = append(out, q)
	}
	return out
}

// newNames returns a query with the given EDNS options and a name that never repeats.
func newNames(options []byte) []question {
	q := question{wire: appendQuery(nil, uniqueLabel+"."+zone, options), rcode: rcodeNameError, unique: true}
	q.requireSignatures()
	return []question{q}
}

// cookieOption returns an EDNS option with a cookie that the server has issued.
func cookieOption(to netip.AddrPort) ([]byte, error) {
	const clientCookie = "0123456789abcdef"
	query := new(dns.Msg).SetQuestion(zone+".", dns.TypeSOA).SetEdns0(payloadSize, false)
	query.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_COOKIE{Code: dns.EDNS0COOKIE, Cookie: clientCookie}}
	reply, err := dns.Exchange(query, to.String())
	if err != nil {
		return nil, err
	}
	if opt := reply.IsEdns0(); opt != nil {
		for _, option := range opt.Option {
			if c, ok := option.(*dns.EDNS0_COOKIE); ok && len(c.Cookie) > len(clientCookie) {
				cookie, err := hex.DecodeString(c.Cookie)
				return slices.Concat([]byte{0, optionCookie, 0, byte(len(cookie))}, cookie), err
			}
		}
	}
	return nil, errors.New("the reply has none")
}

// askOverTCP sends up to newNameRate queries a second, each on a new connection.
func askOverTCP(to netip.AddrPort, q *question, d time.Duration) *tally {
	t, ticker := &tally{}, time.NewTicker(time.Second/newNameRate)
	defer ticker.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-ticker.C {
		start := time.Now()
		t.sent++
		if reply, err := exchangeTCP(to, q.appendTo(nil)); err != nil {
			t.lost++
		} else {
			t.count(q, reply, time.Since(start))
		}
	}
	return t
}

func exchangeTCP(to netip.AddrPort, query []byte) ([]byte, error) {
	conn, err := dns.DialTimeout("tcp", to.String(), patience)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(patience)) // never fails on an open socket
	if _, err := conn.Write(query); err != nil {
		return nil, err
	}
	return conn.ReadMsgHeader(nil)
}

// incorrect returns the number of replies that are neither right nor truncated.
func (c floodClient) incorrect() uint64 { return c.bad() - c.lost - c.wrong[truncated] }

// check requires complete, signed answers to 99.9 % of the queries for real names,
// and no wrong reply to any client. It also fails if over 2 % of the flood is missing,
// because the server may then not have received it at the stated rate.
func (r *floodResult) check() error {
	answered := r.realNames.wrong[right]
	errs := []error{
		errIf(answered*1000 < r.realNames.sent*999, fmt.Sprintf("only %d of %d queries for real names were answered", answered, r.realNames.sent)),
		errIf(r.flood.lost*50 > r.flood.sent, fmt.Sprintf("%d of %d replies to the flood are missing", r.flood.lost, r.flood.sent)),
	}
	for _, c := range r.clients() {
		errs = append(errs, errIf(c.incorrect() > 0, fmt.Sprintf("%s: %d wrong replies", c.name, c.incorrect())))
	}
	return errors.Join(errs...)
}

func (r *floodResult) print(w io.Writer) {
	fmt.Fprint(w, "| client | queries | complete and signed | truncated | missing | wrong | p50 ms | p99 ms |\n|---|---:|---:|---:|---:|---:|---:|---:|\n")
	for _, c := range r.clients() {
		fmt.Fprintf(w, "| %s | %d | %.3f %% | %d | %d | %d | %.2f | %.2f |\n", c.name, c.sent, 100*float64(c.wrong[right])/float64(max(c.sent, 1)),
			c.wrong[truncated], c.lost, c.incorrect(), millis(c.latency.Quantile(0.5)), millis(c.latency.Quantile(0.99)))
	}
}
