//go:build linux

package disaster

import (
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/testing/hosttest"
)

// servedAgainLimit is the time in which a client with the documented settings must leave a dark region.
const servedAgainLimit = 25 * time.Second

// maxClientRows limits the rows that run at the same time, because each starts two browsers.
const maxClientRows = 3

// clientRow is a fault in the first of two regions, as the real clients near it see it.
type clientRow struct {
	name        string
	planned     bool // no request may fail; otherwise servedAgainLimit applies
	preferHTTP1 bool // the listeners have preferHttp1

	// run returns the time at which the fault began, once the measurement is over.
	run func(*testing.T, *cluster) (start time.Time)
}

func (r clientRow) title() string { return r.name }

func clientRows() []clientRow {
	return []clientRow{
		{name: "rolling-restart", planned: true, run: restartInTurn},
		{name: "dark", run: darkenWithFreshAnswer},
		{name: "dark-preferHttp1", preferHTTP1: true, run: darkenWithFreshAnswer},
		{name: "disable", planned: true, run: disableAndEnable},
		{name: "drain-drill", planned: true, run: drainDrill},
	}
}

// clientResult holds the figures of a row for each client.
type clientResult struct {
	row     clientRow
	effects []clientEffect
}

func runClientTrial(t *testing.T, r clientRow) *clientResult {
	c := startCluster(t, setup{name: "gateways-2", nodes: []int{1, 1}, noRoute: true, preferHTTP1: r.preferHTTP1})
	c.awaitHealthy(t)
	clients := c.startRealClients(t, c.regions[0], realClients())
	start := r.run(t, c)
	end, res := time.Now(), &clientResult{row: r}
	for _, client := range clients {
		e := client.effectBetween(t, start, end)
		res.effects = append(res.effects, e)
		// With preferHttp1, Go's default client needs no pings.
		mustRecover := client.documented || r.preferHTTP1 && client.name == goDefault
		switch {
		case r.planned && len(e.failed) > 0:
			t.Errorf("%s: requests failed: %s", client.name, e.failed.describe(start))
		case mustRecover && e.servedAgain > servedAgainLimit:
			t.Errorf("%s: served again after %s, want at most %v; failed requests: %s",
				client.name, seconds(e.servedAgain), servedAgainLimit, e.failed.describe(start))
		}
	}
	return res
}

// setPreferHTTP1 adds preferHttp1 to the TLS listeners in the node files.
func (c *cluster) setPreferHTTP1(t *testing.T) {
	const line = "      tls: true\n"
	for _, r := range c.regions {
		for _, n := range r.nodes {
			file := hosttest.Read(t, c.dirOf(n)+"/node.yaml")
			hosttest.Write(t, c.dirOf(n), "node.yaml", strings.ReplaceAll(file, line, line+"      preferHttp1: true\n"))
		}
	}
}

// moveTime returns how long clients may take to follow a changed answer. Gateways recycle connections
// within two TTLs, and browsers cache an address for another minute.
func (c *cluster) moveTime() time.Duration {
	if testing.Short() {
		return 2*c.ttl + quietTime
	}
	return 2*c.ttl + time.Minute
}

func disableAndEnable(t *testing.T, c *cluster) time.Time {
	start := time.Now()
	enable := disabled().inject(t, c, c.regions[0])
	<-time.After(c.moveTime())
	enable()
	<-time.After(c.moveTime())
	return start
}

func drainDrill(t *testing.T, c *cluster) time.Time {
	start := time.Now()
	c.nodes[0].run(t, "drill", "start", c.regions[0].name, "--mode", "drain", "--for", "10m", "--reason", "rehearsal")
	<-time.After(c.moveTime())
	c.nodes[0].run(t, "drill", "abort", "--reason", "finished")
	<-time.After(c.moveTime())
	return start
}

// restartInTurn restarts each node as soon as the cluster is healthy, so the clients have to move twice.
func restartInTurn(t *testing.T, c *cluster) time.Time {
	start := time.Now()
	for _, n := range c.nodes {
		n.Signal(t, syscall.SIGTERM)
		took := hosttest.Eventually(t, 2*startTime, "stopping "+n.address, func() (bool, string) {
			return !n.Alive(), hosttest.Tail(n.Log.String())
		})
		t.Logf("node %s stopped in %s, %s after the start", n.address, seconds(took), seconds(time.Since(start)))
		c.startNode(t, n)
		c.awaitHealthy(t)
	}
	<-time.After(c.moveTime())
	return start
}

// darkenWithFreshAnswer times the fault so that the resolver renews its answer just before the region
// leaves DNS. That is the worst case, because the resolver then keeps the dead address for a whole TTL.
func darkenWithFreshAnswer(t *testing.T, c *cluster) time.Time {
	const renewalAfter = 4 // seconds
	home, previous := c.regions[0], uint32(0)
	hosttest.Eventually(t, startTime, "waiting for the cached answer to age", func() (bool, string) {
		answer, err := c.cachedAnswer(t, home)
		if err != nil {
			return false, err.Error()
		}
		// Unbound serves an answer for another second after its TTL has reached 0.
		reached := previous == renewalAfter && answer.Hdr.Ttl == renewalAfter-1
		previous = answer.Hdr.Ttl
		return reached, answer.String()
	})
	start := time.Now()
	dark().inject(t, c, home)
	took := hosttest.Eventually(t, startTime, "leaving the resolver's cache", func() (bool, string) {
		answer, err := c.cachedAnswer(t, home)
		return err == nil && answer.A.String() != home.nodes[0].address, fmt.Sprint(answer, err)
	})
	t.Logf("the resolver returned another region after %s", seconds(took))
	duration := 3 * time.Minute
	if testing.Short() {
		duration = servedAgainLimit + quietTime
	}
	<-time.After(time.Until(start.Add(duration)))
	return start
}

// cachedAnswer returns the service's first address record at a region's resolver, with its remaining TTL.
func (c *cluster) cachedAnswer(t *testing.T, home *region) (*dns.A, error) {
	conn, err := c.dial(t.Context(), "udp", home.client, net.JoinHostPort(home.client, "53"))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	query := new(dns.Msg).SetQuestion(c.host+".", dns.TypeA)
	reply, _, err := (&dns.Client{Timeout: time.Second}).ExchangeWithConn(query, &dns.Conn{Conn: conn})
	if err != nil {
		return nil, err
	}
	for _, record := range reply.Answer {
		if a, ok := record.(*dns.A); ok {
			return a, nil
		}
	}
	return nil, errNoAddress
}

// clientTable has a line for each client and a column for each row.
func clientTable(outcomes []outcome[clientResult]) string {
	var text strings.Builder
	text.WriteString("| client |")
	for _, o := range outcomes {
		fmt.Fprintf(&text, " %s |", o.result.row.name)
	}
	text.WriteString("\n|---|" + strings.Repeat("--:|", len(outcomes)) + "\n")
	for i, client := range realClients() {
		fmt.Fprintf(&text, "| %s |", client.name)
		for _, o := range outcomes {
			e := o.result.effects[i]
			cell := fmt.Sprintf("%d of %d", len(e.failed), e.sent)
			if len(e.failed) > 0 {
				cell += " (" + seconds(e.servedAgain) + ")"
			}
			fmt.Fprintf(&text, " %s |", o.label(cell))
		}
		text.WriteString("\n")
	}
	return text.String()
}
