package simulation

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/world"
	"meridian/node"
)

const (
	worldRequestTimeout = 3 * time.Second
	worldLookupInterval = 2 * time.Second
)

// worldClients stands for all clients of a world. The clients of one region and family use many resolvers, which
// ask every name server that they can reach. Each address in any answer is therefore in use until its TTL ends.
type worldClients struct {
	cluster *worldCluster
	queries map[world.Family][]byte
	cached  map[world.Client]map[netip.Addr]time.Time // when each address expires

	requests sync.WaitGroup
	mu       sync.Mutex // guards samples
	samples  []world.Sample
}

func newWorldClients(c *worldCluster) *worldClients {
	query := func(kind string) []byte { return must[[]byte](c.t)(dnstest.Query(kind + " " + worldName + ".")) }
	clients := &worldClients{
		cluster: c, queries: map[world.Family][]byte{world.IPv4: query("A"), world.IPv6: query("AAAA")},
	}
	clients.forget()
	return clients
}

// forget replaces the clients with new ones, whose caches are empty.
func (cs *worldClients) forget() {
	cs.cached = map[world.Client]map[netip.Addr]time.Time{}
	for _, c := range cs.cluster.world.Clients() {
		cs.cached[c] = map[netip.Addr]time.Time{}
	}
}

// pass lets time pass while the clients resolve the name.
func (cs *worldClients) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		cs.resolve()
		time.Sleep(min(worldLookupInterval, time.Until(end)))
		synctest.Wait()
	}
}

// resolve makes each client ask each name server over each family.
func (cs *worldClients) resolve() {
	w := cs.cluster.world
	for _, c := range w.Clients() {
		for server := range w.Regions {
			for _, over := range w.Families() {
				cs.ask(c, server, over)
			}
		}
	}
}

// resolveThoroughly resolves the name often enough to meet every address if answers are random. Geographic
// spreads the clients of a failed location over the others.
func (cs *worldClients) resolveThoroughly() {
	cs.resolve()
	if w := cs.cluster.world; w.Method == world.Weighted || w.Method == world.Geographic && w.Regions > 2 {
		for range 30 {
			cs.resolve()
		}
	}
}

// ask sends one query if the network lets it pass, and caches the answer.
func (cs *worldClients) ask(c world.Client, server int, over world.Family) {
	network, n := cs.cluster.net, cs.cluster.serving(server)
	from := netip.AddrPortFrom(network.sites[c.Region].client[over], 0)
	to := netip.AddrPortFrom(network.sites[server].public[over], worldDNSPort)
	if n == nil || !cs.cluster.world.NodesHave(over) || !network.allows(from, to) {
		return
	}
	addresses, ttl, final := dnstest.Addresses(n.Serve.DNS.Server().Respond(cs.queries[c.Family], from.Addr()))
	if final && len(addresses) == 0 {
		addresses, ttl = []netip.Addr{{}}, worldTTL // resolvers cache an empty answer too
	}
	for _, address := range addresses {
		cs.cached[c][address] = time.Now().Add(ttl)
	}
}

// request starts one request from each client to each address that it has cached.
func (cs *worldClients) request(phaseStart time.Time) {
	at := time.Since(phaseStart)
	for _, c := range cs.cluster.world.Clients() {
		maps.DeleteFunc(cs.cached[c], func(_ netip.Addr, expiry time.Time) bool { return expiry.Before(time.Now()) })
		addresses := slices.SortedFunc(maps.Keys(cs.cached[c]), netip.Addr.Compare)
		if len(addresses) == 0 {
			addresses = []netip.Addr{{}}
		}
		for _, address := range addresses {
			cs.requests.Go(func() {
				s := world.Sample{At: at, Client: c, Location: world.Nowhere}
				if address.IsValid() {
					s.Location, s.OK = cs.cluster.net.regions[address], cs.cluster.get(c, address, "Host: "+worldName)
				}
				cs.mu.Lock()
				defer cs.mu.Unlock()
				cs.samples = append(cs.samples, s)
			})
		}
	}
}

// get sends a request on a new connection, and reports whether it succeeded.
func (c *worldCluster) get(client world.Client, address netip.Addr, headers string) bool {
	from, port := c.net.host(c.net.sites[client.Region].client[client.Family]), uint16(worldAppPort)
	if c.world.Gateways {
		port = worldGatewayPort
	}
	deadline := time.Now().Add(worldRequestTimeout)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	conn, err := from.Dial(ctx, netip.AddrPortFrom(address, port).String())
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(deadline)
	_, _ = io.WriteString(conn, "GET /x HTTP/1.1\r\n"+headers+"\r\n\r\n")
	response := make([]byte, 512)
	n, _ := conn.Read(response)
	return bytes.HasPrefix(response[:n], []byte("HTTP/1.1 200 "))
}

// results waits for the requests in progress, and returns the results since the last call.
func (cs *worldClients) results() []world.Sample {
	cs.requests.Wait()
	samples := cs.samples
	cs.samples = nil
	slices.SortStableFunc(samples, func(a, b world.Sample) int { return int(a.At - b.At) })
	return samples
}

// visit returns the results of new clients.
func (cs *worldClients) visit(phaseStart time.Time) []world.Sample {
	cs.forget()
	cs.resolveThoroughly()
	cs.request(phaseStart)
	return cs.results()
}

// timeMove watches for the first answer that no longer has the location of the first fault, from a name
// server outside of it. The function that it returns stops that, and gives the time since start, or 0.
func (cs *worldClients) timeMove(start time.Time) (stop func() time.Duration) {
	w := cs.cluster.world
	broken, servers := w.Faults[0].Region, []*node.Node{}
	for region := range w.Regions {
		if n := cs.cluster.serving(region); n != nil && region != broken {
			servers = append(servers, n)
		}
	}
	// returns counts the combinations of name server and family that can return the location to its own clients.
	returns := func() (count int) {
		for _, n := range servers {
			for _, f := range w.Families() {
				kind, _ := dnswire.ParseType(map[world.Family]string{world.IPv4: "A", world.IPv6: "AAAA"}[f])
				question := dnsserver.Question{Name: worldName + ".", Type: kind, Resolver: cs.cluster.net.sites[broken].client[f]}
				chances, _ := n.State.Publisher.Load().View.Odds(question)
				if slices.ContainsFunc(chances, func(c dnsserver.Chance) bool { return cs.hasRegion(c.Reply, broken) }) {
					count++
				}
			}
		}
		return count
	}
	ctx, cancel := context.WithCancel(context.Background())
	before, moved := returns(), make(chan time.Duration, 1)
	go func() {
		defer close(moved)
		for ; ctx.Err() == nil; time.Sleep(time.Second / 2) {
			if returns() < before {
				moved <- time.Since(start)
				return
			}
		}
	}()
	return func() time.Duration {
		cancel()
		return <-moved
	}
}

func (cs *worldClients) hasRegion(reply dnsserver.Reply, region int) bool {
	return slices.ContainsFunc(reply.Answers, func(r dnsserver.ReplyRecord) bool {
		address, err := netip.ParseAddr(r.Data)
		return err == nil && cs.cluster.net.regions[address] == region
	})
}
