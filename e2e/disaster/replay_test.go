//go:build linux

package disaster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/testing/hosttest"
)

const (
	replayedAnswers = 10_000 // at least
	queriesPerRound = 5      // to each name server
)

// replayProfiles use the other routing methods.
const replayProfiles = `
profiles:
  - name: standby
    trafficRoutingMethod: Priority
    endpoints: [{name: ap, location: ap-northeast-1}, {name: eu, location: eu-west-1}, {name: us, location: us-east-1}]
  - name: split
    trafficRoutingMethod: Weighted
    endpoints: [{name: ap, location: ap-northeast-1, weight: 1}, {name: eu, location: eu-west-1, weight: 2}, {name: us, location: us-east-1, weight: 3}]
  - name: nearby
    trafficRoutingMethod: Geographic
    endpoints: [{name: eu, location: eu-west-1, geoMapping: [GEO-EU]}, {name: us, location: us-east-1, geoMapping: [WORLD]}]
  - name: many
    trafficRoutingMethod: MultiValue
    endpoints:
      - {name: a, target: 198.51.100.1, alwaysServe: Enabled}
      - {name: b, target: 198.51.100.2, alwaysServe: Enabled}
      - {name: c, target: 198.51.100.3, alwaysServe: Enabled}
`

// receivedAnswer is a name server's answer to a real query.
type receivedAnswer struct {
	node           *node
	sent, received time.Time
	text           string
}

// queryRound holds the answers of all name servers to one question.
type queryRound struct {
	question api.ResolveRequest
	answers  []receivedAnswer
}

type replayTrial struct {
	*cluster
	mu     sync.Mutex
	rounds []queryRound
	count  int
}

// checkReplay records real answers during several changes, restarts all nodes, and compares the
// answers with those of `resolve --at`.
func checkReplay(t *testing.T) {
	tr := &replayTrial{cluster: startCluster(t, setup{nodes: []int{1, 1, 1}})}
	us, eu, ap := tr.nodes[0], tr.nodes[1], tr.nodes[2]
	tr.replaceInPlan(t, "\nprofiles:\n", "\ngeo: {learnInterval: 1s, explorationPercent: 20}\n"+replayProfiles)
	tr.await(t, "the new profiles", "standby", us, ap.address, tr.nodes...)
	ctx, stop := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer stop()
	asking.Go(func() { every(ctx, 40*time.Millisecond, func() { tr.askAll(ctx) }) })
	tr.await(t, "routing by distance", "www", us, us.address, tr.nodes...)
	tr.collect(t)

	hosttest.Write(t, tr.dir, "samples.csv", "client,location,ms\n"+strings.Repeat(fmt.Sprintf("%s,us-east-1,400\n%[1]s,eu-west-1,300\n", us.region.client), 16))
	us.run(t, "latency", "import", tr.dir+"/samples.csv")
	tr.await(t, "routing by learned latency", "www", us, eu.address, tr.nodes...)
	learnedAt := tr.collect(t)

	enable := disabled().inject(t, tr.cluster, eu.region)
	disabledAt := tr.collect(t)
	enable()

	ap.region.affected = true
	heal := partition().inject(t, tr.cluster, ap.region)
	tr.await(t, "the failover", "standby", us, eu.address, us, eu)
	tr.replaceInPlan(t, "198.51.100.1,", "198.51.100.4,")
	tr.await(t, "the plan change", "many", us, "198.51.100.4", us, eu)
	partitionedAt := tr.collect(t)
	heal()
	tr.await(t, "the end of the partition", "many", us, "198.51.100.4", ap)
	tr.collect(t)
	stop()
	asking.Wait()

	tr.restartAll(t)
	for _, tt := range []struct {
		at         time.Time
		name, want string
	}{
		{learnedAt, "www", "by learned latency, this client preferred euwest1"},
		{disabledAt, "www", "maintenance"},
		{partitionedAt, "standby", "euwest1-1, useast1-1: answering"},
		{partitionedAt, "standby", " is down"},
	} {
		got := ap.run(t, "resolve", tt.name, "--client", us.region.client, "--explain", "--at", tt.at.Format(time.RFC3339Nano))
		if !strings.Contains(got, tt.want) {
			t.Errorf("got\n%s\nwant it to contain %q", got, tt.want)
		}
	}
	tr.compare(t)
}

// replaceInPlan replaces pairs of strings in the primary's service document.
func (tr *replayTrial) replaceInPlan(t *testing.T, pairs ...string) {
	tr.document = strings.NewReplacer(pairs...).Replace(tr.document)
	hosttest.Write(t, tr.dirOf(tr.nodes[0]), "service.yaml", tr.document)
}

// await waits until name servers return an address to the clients near a node.
func (tr *replayTrial) await(t *testing.T, what, name string, near *node, address string, servers ...*node) {
	for _, n := range servers {
		hosttest.Eventually(t, startTime, what, func() (bool, string) {
			got := tr.query(t.Context(), n, api.ResolveRequest{Name: name, Resolver: netip.MustParseAddr(near.region.client)})
			return len(got) > 0 && strings.Contains(got[0].text, address), fmt.Sprint(got)
		})
	}
}

// collect waits for a fifth of the required answers, and returns a time shortly before its end.
func (tr *replayTrial) collect(t *testing.T) time.Time {
	count := func() int {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		return tr.count
	}
	want := count() + replayedAnswers/5
	hosttest.Eventually(t, startTime, "collecting answers", func() (bool, string) { return count() >= want, fmt.Sprint(count()) })
	return time.Now().Add(-time.Second)
}

// askAll sends a random question to all name servers.
func (tr *replayTrial) askAll(ctx context.Context) {
	names := []string{"www", "www", "standby", "split", "nearby", "many"}
	q := api.ResolveRequest{Name: names[rand.N(len(names))], Type: "A", Resolver: netip.MustParseAddr(tr.regions[rand.N(len(tr.regions))].client)}
	if rand.N(2) == 0 {
		address := netip.MustParseAddr(places()[rand.N(len(places()))].client).As4()
		address[2] += byte(rand.N(2) * rand.N(200))
		q.Client = netip.PrefixFrom(netip.AddrFrom4(address), 24).Masked()
	}
	round := queryRound{question: q}
	for _, n := range tr.nodes {
		round.answers = append(round.answers, tr.query(ctx, n, q)...)
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.rounds, tr.count = append(tr.rounds, round), tr.count+len(round.answers)
}

// query asks a name server several times, and stops at the first timeout.
func (tr *replayTrial) query(ctx context.Context, n *node, q api.ResolveRequest) (out []receivedAnswer) {
	conn, err := tr.dial(ctx, "udp", q.Resolver.String(), n.address+":53")
	if err != nil {
		return nil
	}
	defer conn.Close()
	for range queriesPerRound {
		msg := new(dns.Msg).SetQuestion(q.Name+".gtm.example.com.", dns.TypeA).SetEdns0(1232, false)
		if q.Client.IsValid() {
			msg.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: 24, Address: q.Client.Addr().AsSlice()}}
		}
		sent := time.Now()
		reply, _, err := (&dns.Client{Timeout: time.Second}).ExchangeWithConnContext(ctx, msg, &dns.Conn{Conn: conn})
		if err != nil || reply.Truncated {
			break
		}
		var records []api.Record
		for _, r := range reply.Answer {
			records = append(records, api.Record{TTL: r.Header().Ttl, Data: dns.Field(r, 1)})
		}
		out = append(out, receivedAnswer{n, sent, time.Now(), answerText(dns.RcodeToString[reply.Rcode], records)})
	}
	return out
}

func answerText(rcode string, records []api.Record) string {
	var parts []string
	for _, r := range records {
		parts = append(parts, fmt.Sprintf("%s/%ds", r.Data, r.TTL))
	}
	slices.Sort(parts)
	return fmt.Sprint(rcode, parts)
}

// restartAll kills and restarts the nodes. One also loses its disk, so it has to get the history and
// the earlier plans from the others.
func (tr *replayTrial) restartAll(t *testing.T) {
	now := time.Now()
	tr.awaitHistory(t, now)
	tr.wipe(t, tr.nodes[2])
	tr.nodes[0].Kill()
	tr.nodes[1].Kill()
	for _, n := range tr.nodes {
		tr.startNode(t, n)
	}
	tr.awaitHistory(t, now)
}

// awaitHistory waits until every node can replay the answers of all name servers at a time.
func (tr *replayTrial) awaitHistory(t *testing.T, at time.Time) {
	q := api.ResolveRequest{Name: "www", At: at}
	for _, n := range tr.nodes {
		admin := n.admin(t)
		hosttest.Eventually(t, startTime, "copying the history", func() (bool, string) {
			got, err := admin.Resolve(t.Context(), q)
			answering := 0
			for _, g := range got.Groups {
				if g.Status == api.ServerAnswering {
					answering += len(g.Nodes)
				}
			}
			return answering == len(tr.nodes) && got.Notes == nil, fmt.Sprint(got, err)
		})
	}
}

// replay returns the possible answers of each name server.
func (tr *replayTrial) replay(t *testing.T, admin *client.Client, q api.ResolveRequest, at time.Time) map[*node][]string {
	q.At = at
	result, err := admin.Resolve(t.Context(), q)
	if err != nil {
		t.Fatalf("replaying %+v: %v", q, err)
	}
	out := map[*node][]string{}
	for _, g := range result.Groups {
		usual, total := 0, 0.0
		for _, p := range g.Possible {
			if total += p.Probability; !p.Explored {
				usual++
			}
			for _, n := range tr.nodes {
				if slices.Contains(g.Nodes, strings.ReplaceAll(n.region.name, "-", "")+"-1") {
					out[n] = append(out[n], answerText(p.Rcode, p.Answers))
				}
			}
		}
		// Without a client subnet, any method can be random while a recovered location warms up.
		if deterministic := q.Client.IsValid() && q.Name != "many"; deterministic && usual != 1 || total < 0.999999 || total > 1.000001 {
			t.Fatalf("replaying %+v: got the wrong number of answers, or probabilities that do not add up to 1: %+v", q, g)
		}
	}
	return out
}

// compare checks every answer. One may differ only if the replay has it within a second.
func (tr *replayTrial) compare(t *testing.T) {
	var admins []*client.Client
	for _, n := range tr.nodes {
		admins = append(admins, n.admin(t))
	}
	var only, nearChange int
	for i, round := range tr.rounds {
		admin := admins[i%len(admins)]
		var possible map[*node][]string
		for _, a := range round.answers {
			if !slices.Contains(possible[a.node], a.text) { // a round takes a few milliseconds, so one replay usually covers it
				possible = tr.replay(t, admin, round.question, a.sent)
			}
			if slices.Contains(possible[a.node], a.text) {
				if len(possible[a.node]) == 1 {
					only++
				}
				continue
			}
			nearChange++
			for at := a.sent.Add(-time.Second); !slices.Contains(tr.replay(t, admin, round.question, at)[a.node], a.text); {
				if at = at.Add(50 * time.Millisecond); at.After(a.received.Add(time.Second)) {
					t.Fatalf("%s answered %+v with %s at %s, but the replay has %v", a.node.address, round.question, a.text, a.sent, possible[a.node])
				}
			}
		}
	}
	t.Logf("%d answers agree: %d were the only possible one, and %d matched only within a second", tr.count, only, nearChange)
	if only < tr.count/2 {
		t.Errorf("got a single possible answer for %d of %d queries, want most", only, tr.count)
	}
}
