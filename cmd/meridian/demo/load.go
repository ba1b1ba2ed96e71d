package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/backoff"
	"meridian/routing"
)

// Each gateway gets two clients, each of which sends a request every loadEvery. One
// reuses its connection, and the other opens a new one each time. All clients together
// stay below the threshold for scaling out, because a new gateway would change the answers.
const (
	loadEvery      = 60 * time.Millisecond
	requestTimeout = 5 * time.Second
	loadBody       = 64 << 10 // bytes to read from a response
)

// loadCounts counts HTTP requests by outcome.
type loadCounts struct {
	sent, relayed, failed uint64
	last                  error // the last failure
}

// String returns the counts in one line.
func (c loadCounts) String() string {
	text := fmt.Sprintf("%d requests from clients that never repeat their DNS lookup: %d failed, %d served locally, %d relayed to another location",
		c.sent, c.failed, c.sent-c.failed-c.relayed, c.relayed)
	if c.last != nil {
		text += fmt.Sprintf(" (last failure: %v)", c.last)
	}
	return text
}

// traffic is a set of clients that send at a steady rate until they are stopped. C
// counts the outcomes.
type traffic[C any] struct {
	quit chan struct{}
	done sync.WaitGroup

	mu  sync.Mutex
	all C
}

func newTraffic[C any]() *traffic[C] { return &traffic[C]{quit: make(chan struct{})} }

// run starts a client that calls send at the given interval, and calls end after it has
// stopped.
func (t *traffic[C]) run(every time.Duration, send func(i int) (count func(*C)), end func()) {
	t.done.Go(func() {
		defer end()
		i := 0
		for range backoff.Ticks(t.quit, every) {
			count := send(i)
			i++
			t.mu.Lock()
			count(&t.all)
			t.mu.Unlock()
		}
	})
}

// counts returns the counts so far.
func (t *traffic[C]) counts() C {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.all
}

// stop ends the traffic and returns its counts.
func (t *traffic[C]) stop() C {
	close(t.quit)
	t.done.Wait()
	return t.all
}

// newLoad starts HTTP clients that keep sending requests to the same gateways,
// regardless of DNS.
func newLoad(sites []*site) *traffic[loadCounts] {
	t := newTraffic[loadCounts]()
	for _, s := range sites {
		for _, fresh := range []bool{false, true} {
			client := &http.Client{Transport: &http.Transport{DisableKeepAlives: fresh}, Timeout: requestTimeout}
			t.run(loadEvery, func(int) func(*loadCounts) {
				a := sendRequest(client, s.gateway)
				return func(c *loadCounts) { c.record(s, a) }
			}, client.CloseIdleConnections)
		}
	}
	return t
}

// requestResult is the location that served a request, or the error.
type requestResult struct {
	location string
	err      error
}

// sendRequest sends one request for the sample API to a gateway.
func sendRequest(c *http.Client, gateway string) requestResult {
	req, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+gateway+"/orders", http.NoBody)
	if err != nil {
		return requestResult{err: err}
	}
	req.Host = serviceName + "." + zoneName[:len(zoneName)-1]
	resp, err := c.Do(req)
	if err != nil {
		return requestResult{err: err}
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, loadBody))
	var served sampleResponse
	switch err = errors.Join(err, resp.Body.Close()); {
	case err != nil:
	case resp.StatusCode != http.StatusOK:
		err = fmt.Errorf("%s responded %s", gateway, resp.Status)
	default:
		err = json.Unmarshal(body, &served)
	}
	return requestResult{served.Location, err}
}

// record counts a request that was sent to s.
func (c *loadCounts) record(s *site, a requestResult) {
	c.sent++
	switch {
	case a.err != nil:
		c.failed++
		c.last = a.err
	case a.location != s.Display:
		c.relayed++
	}
}

// add adds the counts of another load.
func (c *loadCounts) add(o loadCounts) {
	c.sent, c.relayed, c.failed, c.last = c.sent+o.sent, c.relayed+o.relayed, c.failed+o.failed, errors.Join(c.last, o.last)
}

// check returns an error unless every request succeeded and some were relayed away from
// the disabled location.
func (c loadCounts) check() error {
	var faults []error
	if c.sent == 0 {
		faults = append(faults, errors.New("no request was sent"))
	}
	if c.failed > 0 {
		faults = append(faults, fmt.Errorf("some requests failed: %s", c))
	}
	if c.relayed == 0 {
		faults = append(faults, fmt.Errorf("no request was relayed: %s", c))
	}
	return errors.Join(faults...)
}

// The background DNS load sends one query to each server every trickleEvery. One in
// every overTCP queries uses TCP.
const (
	trickleEvery = 10 * time.Millisecond
	overTCP      = 16
)

// profileNames lists the profiles that clients query.
func profileNames() []routing.ProfileName {
	return []routing.ProfileName{serviceName, "performance", "priority", "weighted", "geographic", "multivalue", "subnet", "nested"}
}

// Outcomes of a query.
const (
	answered = iota
	nxdomain
	servfail
	otherError
	noAddress
	noReply
	outcomes
)

// queryCounts counts DNS queries by outcome.
type queryCounts [outcomes]uint64

func (c *queryCounts) record(a answer, err error) {
	switch {
	case err != nil:
		c[noReply]++
	case a.Rcode == dns.RcodeNameError:
		c[nxdomain]++
	case a.Rcode == dns.RcodeServerFailure:
		c[servfail]++
	case a.Rcode != dns.RcodeSuccess:
		c[otherError]++
	case len(a.Addrs) == 0:
		c[noAddress]++
	default:
		c[answered]++
	}
}

func (c queryCounts) total() (n uint64) {
	for _, part := range c {
		n += part
	}
	return n
}

// String returns the counts in one line.
func (c queryCounts) String() string {
	return fmt.Sprintf("%d queries (one in %d over TCP): %d answered, %d NXDOMAIN, %d SERVFAIL, %d other errors, %d empty, %d unanswered",
		c.total(), overTCP, c[answered], c[nxdomain], c[servfail], c[otherError], c[noAddress], c[noReply])
}

// check returns an error unless every query was answered with an address.
func (c queryCounts) check() error {
	if c.total() == 0 {
		return errors.New("no query was sent")
	}
	if c[answered] != c.total() {
		return fmt.Errorf("some queries were not answered with an address: %s", c)
	}
	return nil
}

// minus returns the counts since an earlier reading.
func (c queryCounts) minus(before queryCounts) queryCounts {
	for i := range c {
		c[i] -= before[i]
	}
	return c
}

// newTrickle starts a light DNS load that cycles through all profiles and sample
// clients.
func newTrickle(sites []*site) *traffic[queryCounts] {
	t := newTraffic[queryCounts]()
	names, clients := profileNames(), sampleClients()
	for _, s := range sites {
		t.run(trickleEvery, func(i int) func(*queryCounts) {
			network := "udp"
			if i%overTCP == 0 {
				network = "tcp"
			}
			a, err := s.queryOver(network, question{name: profileName(names[i%len(names)]), client: clients[i%len(clients)].Net})
			return func(c *queryCounts) { c.record(a, err) }
		}, func() {})
	}
	return t
}
