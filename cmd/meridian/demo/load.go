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

	"meridian/routing"
)

// Size of the load: two clients at each gateway, one that keeps its connection
// and one that makes a new one for each request, with a request each loadEvery.
const (
	loadEvery    = 20 * time.Millisecond
	loadPatience = 5 * time.Second
	loadBody     = 64 << 10 // octets read of an answer
)

// loadCounts counts the requests of a load by outcome.
type loadCounts struct {
	sent, relayed, failed uint64
	last                  error // the last failure
}

// String returns the counts in one line.
func (c loadCounts) String() string {
	text := fmt.Sprintf("%d requests of clients that never ask DNS again: %d failed, %d served where they arrived, %d relayed to another location",
		c.sent, c.failed, c.sent-c.failed-c.relayed, c.relayed)
	if c.last != nil {
		text += fmt.Sprintf(" (the last failure: %v)", c.last)
	}
	return text
}

// traffic is a set of clients that send at a steady pace until they are
// stopped, with counts of the outcomes.
type traffic[C any] struct {
	quit chan struct{}
	done sync.WaitGroup

	mu  sync.Mutex
	all C
}

func newTraffic[C any]() *traffic[C] { return &traffic[C]{quit: make(chan struct{})} }

// run starts one more client that sends at an interval; end is called after it
// has stopped.
func (t *traffic[C]) run(every time.Duration, send func(i int) (count func(*C)), end func()) {
	t.done.Go(func() {
		defer end()
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		for i := 0; ; i++ {
			select {
			case <-ticker.C:
			case <-t.quit:
				return
			}
			count := send(i)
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

// newLoad sends requests to the gateways of locations, with HTTP clients that
// stay with their gateway.
func newLoad(sites []*site) *traffic[loadCounts] {
	t := newTraffic[loadCounts]()
	for _, s := range sites {
		for _, fresh := range []bool{false, true} {
			client := &http.Client{Transport: &http.Transport{DisableKeepAlives: fresh}, Timeout: loadPatience}
			t.run(loadEvery, func(int) func(*loadCounts) {
				a := sendOrder(client, s.gateway)
				return func(c *loadCounts) { c.take(s, a) }
			}, client.CloseIdleConnections)
		}
	}
	return t
}

// arrival is where a request was served, or its error.
type arrival struct {
	location string
	err      error
}

// sendOrder sends one request for the service to a gateway.
func sendOrder(c *http.Client, gateway string) arrival {
	req, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+gateway+"/orders", http.NoBody)
	if err != nil {
		return arrival{err: err}
	}
	req.Host = serviceName + "." + zoneName[:len(zoneName)-1]
	resp, err := c.Do(req)
	if err != nil {
		return arrival{err: err}
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, loadBody))
	var served sample
	switch err = errors.Join(err, resp.Body.Close()); {
	case err != nil:
	case resp.StatusCode != http.StatusOK:
		err = fmt.Errorf("%s answered %s", gateway, resp.Status)
	default:
		err = json.Unmarshal(body, &served)
	}
	return arrival{served.Location, err}
}

// take counts a request that was sent to a location.
func (c *loadCounts) take(s *site, a arrival) {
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

// broken returns which promise was not kept: every request is answered, and
// those that arrive at a disabled location are relayed.
func (c loadCounts) broken() error {
	var faults []error
	if c.sent == 0 {
		faults = append(faults, errors.New("no request was sent"))
	}
	if c.failed > 0 {
		faults = append(faults, fmt.Errorf("no request fails: %s", c))
	}
	if c.relayed == 0 {
		faults = append(faults, fmt.Errorf("late clients are relayed: %s", c))
	}
	return errors.Join(faults...)
}

// Size of the trickle: at every server one query each trickleEvery, one in
// overTCP of them over TCP.
const (
	trickleEvery = 10 * time.Millisecond
	overTCP      = 16
)

// profileNames lists the names of the demo that clients query.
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

// queryCounts counts the queries of a trickle by outcome.
type queryCounts [outcomes]uint64

func (c *queryCounts) take(a answer, err error) {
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

func (c queryCounts) asked() (n uint64) {
	for _, part := range c {
		n += part
	}
	return n
}

// String returns the counts in one line.
func (c queryCounts) String() string {
	return fmt.Sprintf("%d queries (one in %d over TCP): %d answered, %d NXDOMAIN, %d SERVFAIL, %d other errors, %d empty, %d without reply",
		c.asked(), overTCP, c[answered], c[nxdomain], c[servfail], c[otherError], c[noAddress], c[noReply])
}

// broken returns an error if a query was answered without an address.
func (c queryCounts) broken() error {
	if c.asked() == 0 {
		return errors.New("no query was asked")
	}
	if c[answered] != c.asked() {
		return fmt.Errorf("every query is answered with an address: %s", c)
	}
	return nil
}

// less returns the counts since an earlier reading.
func (c queryCounts) less(before queryCounts) queryCounts {
	for i := range c {
		c[i] -= before[i]
	}
	return c
}

// newTrickle queries all names at the servers, with the networks of all sample
// clients.
func newTrickle(sites []*site) (*traffic[queryCounts], error) {
	t := newTraffic[queryCounts]()
	names, clients := profileNames(), sampleClients()
	for _, s := range sites {
		l, err := dial(s.dns)
		if err != nil {
			t.stop()
			return nil, err
		}
		t.run(trickleEvery, func(i int) func(*queryCounts) {
			ask := l.ask
			if i%overTCP == 0 {
				ask = l.askTCP
			}
			a, err := ask(question{name: profileName(names[i%len(names)]), client: clients[i%len(clients)].Net})
			return func(c *queryCounts) { c.take(a, err) }
		}, l.close)
	}
	return t, nil
}
