package simulation

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
)

const (
	transparentDuration = 2 * time.Minute // of the traffic
	transparentClients  = 20              // in each region, without the abusive ones
	replicationLag      = 3 * time.Second
	longPollTime        = 25 * time.Second
	// transparentWarmUp has only ordinary pages. A server whose first requests all fail counts as broken.
	transparentWarmUp = 10 * time.Second

	brokenProduct, badToken = "/products/1042", "Bearer malformed" // both fail in region 0

	// A request tells the application its index in transparentRun.requests, and how long it takes.
	indexHeader, delayHeader = "X-Request", "X-Delay"
)

// TestTransparent sends slow, stateful and abusive traffic to regions that work. Every request must be executed
// exactly once, in its client's region.
func TestTransparent(t *testing.T) {
	longtest.Mark(t)
	seeds := seedtest.Range(3, 4)
	if *simSeed > 0 || *simSeeds > 0 {
		seeds = worldSeeds()
	}
	buildMeridian(t)
	seedtest.Run(t, seeds, func(t *testing.T, seed uint64) {
		dir, run := memoryDir(t), newTransparentRun(seed)
		seedtest.SetGlobal(t, seed)
		clocktest.Bubble(t, func(t *testing.T) { run.run(t, dir) })
		if violations := run.violations(); len(violations) > 0 {
			first := strings.Join(violations[:min(len(violations), 10)], "\n")
			repeat := fmt.Sprintf(goTest+" -run TestTransparent -seed %d -logs", seed)
			t.Errorf("%v\n%d violations in %d requests:\n%s\nTo reproduce it, run: %s",
				run, len(violations), len(run.requests), first, repeat)
		}
		if *simLogs {
			t.Logf("%v\n%s", run, run.timeline())
		}
	})
}

// trafficKind is something that clients do.
type trafficKind struct {
	name    string
	rates   []float64 // visits a second in each region; the seed selects one
	isLocal bool      // it occurs only in region 0
	visit   func(*visitor)
}

// trafficKinds returns the kinds of traffic for a seed. The first is always present.
func trafficKinds(seed uint64) []trafficKind {
	export := trafficKind{"broken URL", []float64{0.3, 3}, true, (*visitor).export}
	product := trafficKind{"broken product", []float64{0.3, 2}, true, (*visitor).viewBrokenProduct}
	scanner := trafficKind{"scanner", []float64{0.3, 3}, true, (*visitor).scan}
	oneClient := trafficKind{"failing client", []float64{2, 10}, true, (*visitor).sendGarbage}
	threeClients := trafficKind{"three failing clients", []float64{6, 12}, true, (*visitor).sendBadTokens}
	faults := [][]trafficKind{
		{export, oneClient, product}, {product, oneClient, scanner}, {scanner, threeClients, export},
	}[seed%3]
	return []trafficKind{
		{"pages", []float64{1, 3, 8}, false, (*visitor).browse},
		{"sessions", []float64{0.1, 0.4}, false, (*visitor).shop},
		{"one-time links", []float64{0.1, 0.5}, false, (*visitor).signIn},
		{"read-back", []float64{0.2, 1}, false, (*visitor).order},
		{"slow pages", []float64{0.1, 0.5}, false, (*visitor).report},
		{"long polls", []float64{0.1, 0.5}, false, (*visitor).poll},
		faults[0],
		faults[1],
		{"slow client", []float64{1, 5}, true, (*visitor).scrape},
		{"lost payments", []float64{0.05, 0.2}, false, (*visitor).pay},
		faults[2],
	}
}

// trafficPeriod is the time in which a kind of traffic occurs.
type trafficPeriod struct {
	trafficKind
	rate     float64
	from, to time.Duration
}

// tracedRequest is what a client and the applications saw of one request.
type tracedRequest struct {
	at, delay    time.Duration
	client       netip.Addr
	target       string // the method and the URL
	home         int
	status, want int   // 0 if there was no response
	receivedIn   []int // regions
}

func (q *tracedRequest) String() string {
	return fmt.Sprintf("%v: %s from %v in region %d takes %v: received in %v, status %d, want %d",
		q.at.Round(time.Millisecond), q.target, q.client, q.home, q.delay.Round(time.Millisecond),
		q.receivedIn, q.status, q.want)
}

// transparentRun is a world without faults, its traffic, and what was observed.
type transparentRun struct {
	world   world.World
	members int
	periods []trafficPeriod
	cluster *worldCluster
	start   time.Time // of the traffic

	mu       sync.Mutex
	requests []*tracedRequest
	warnings map[string]time.Duration // when a status first had each code of a move
	links    map[string]bool          // the paths of used links
	orders   map[string]storedOrder   // by path
}

type storedOrder struct {
	region int
	at     time.Time
}

func between(draw *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(draw.Int64N(int64(high-low)))
}

func newTransparentRun(seed uint64) *transparentRun {
	draw := rand.New(rand.NewPCG(seed, 0))
	network := oneOf(draw, world.Flat, world.Hairpin, world.NoHairpin, world.Peering, world.DualStack, world.IPv6Only)
	r := &transparentRun{
		world: gatewayWorld(oneOf(draw, 2, 2, 3), network), members: oneOf(draw, 1, 2, 3),
		warnings: map[string]time.Duration{}, links: map[string]bool{}, orders: map[string]storedOrder{},
	}
	r.world.Seed, r.world.Method = seed, oneOf(draw, world.Performance, world.Geographic)
	for i, kind := range trafficKinds(seed) {
		p := trafficPeriod{trafficKind: kind, rate: oneOf(draw, kind.rates...), to: transparentDuration}
		if i > 0 {
			p.from = max(transparentWarmUp, between(draw, 0, transparentDuration*2/3).Round(time.Second))
			p.to = min(p.to, p.from+between(draw, 30*time.Second, transparentDuration).Round(time.Second))
		}
		if i == 0 || oneOf(draw, false, true) {
			r.periods = append(r.periods, p)
		}
	}
	return r
}

func (r *transparentRun) String() string {
	w := r.world
	text := fmt.Sprintf("seed %d: %s, %d regions, %s, pools of %d", w.Seed, w.Method, w.Regions, w.Network, r.members)
	for _, p := range r.periods {
		text += fmt.Sprintf(", %s (%v/s, %v to %v)", p.name, p.rate, p.from, p.to)
	}
	return text
}

func (r *transparentRun) run(t *testing.T, dir string) {
	c := newWorldCluster(t, r.world, dir, worldService{members: r.members})
	defer c.stop()
	r.cluster = c
	for region, site := range c.net.sites {
		for member := range r.members {
			l, err := c.net.host(site.backend).Listen(fmt.Sprint(":", worldAppPort+member))
			c.check(err)
			c.tasks.Go(func() { _ = http.Serve(l, r.app(region)) })
		}
		c.start(region)
	}
	time.Sleep(worldSettling)
	r.start = time.Now()
	var visits sync.WaitGroup
	defer visits.Wait()
	for i, p := range r.periods {
		for region := range r.world.Regions {
			if draw := rand.New(rand.NewPCG(r.world.Seed, uint64(1+i+region<<8))); region == 0 || !p.isLocal {
				visits.Go(func() { r.sendVisitors(p, region, draw, &visits) })
			}
		}
	}
	for time.Since(r.start) < transparentDuration {
		time.Sleep(workloadStatusInterval)
		for _, s := range c.statuses() {
			r.recordMoves(s)
		}
	}
}

// recordMoves records the problems that say that requests are moved. A status may report that some requests fail.
func (r *transparentRun) recordMoves(s world.Status) {
	moves := []string{
		catalogue.MoveTrial, catalogue.MoveUndone, catalogue.LocationAvoided, catalogue.LocationReturning,
		catalogue.LoadShifted,
	}
	for _, p := range s.Problems {
		if r.warnings[p.Code] == 0 && slices.Contains(moves, p.Code) {
			r.warnings[p.Code] = time.Since(r.start)
		}
	}
}

// sendVisitors starts visits at random times.
func (r *transparentRun) sendVisitors(p trafficPeriod, region int, draw *rand.Rand, visits *sync.WaitGroup) {
	for at := p.from; ; {
		if at += time.Duration(draw.ExpFloat64() / p.rate * float64(time.Second)); at >= p.to {
			return
		}
		time.Sleep(at - time.Since(r.start))
		v := &visitor{run: r, region: region, client: 1 + draw.IntN(transparentClients), elapsed: at - p.from}
		v.draw = rand.New(rand.NewPCG(draw.Uint64(), 0))
		visits.Go(func() { p.visit(v) })
	}
}

func (r *transparentRun) violations() (all []string) {
	for _, code := range slices.Sorted(maps.Keys(r.warnings)) {
		all = append(all, fmt.Sprintf("%v: status reports %s", r.warnings[code], code))
	}
	for _, q := range r.requests {
		if !slices.Equal(q.receivedIn, []int{q.home}) || q.status != q.want {
			all = append(all, q.String())
		}
	}
	return all
}

func (r *transparentRun) timeline() string {
	var text strings.Builder
	for _, q := range r.requests {
		fmt.Fprintln(&text, q)
	}
	return text.String()
}

// app returns the application of a region. The members of a pool share their state.
func (r *transparentRun) app(region int) http.HandlerFunc {
	return func(w http.ResponseWriter, request *http.Request) {
		index, err := strconv.Atoi(request.Header.Get(indexHeader))
		if err != nil {
			return // a probe
		}
		_, _ = io.Copy(io.Discard, request.Body)
		r.mu.Lock()
		r.requests[index].receivedIn = append(r.requests[index].receivedIn, region)
		status := r.execute(region, w.Header(), request)
		r.mu.Unlock()
		delay, _ := time.ParseDuration(request.Header.Get(delayHeader))
		if !backoff.Sleep(request.Context().Done(), delay) || status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(status)
	}
}

// execute returns the status of the response, or 0 to close the connection. The caller holds mu.
func (r *transparentRun) execute(region int, header http.Header, request *http.Request) int {
	path, session := request.URL.Path, fmt.Sprint("session=", region)
	order, isStored := r.orders[path]
	switch cookie := request.Header.Get("Cookie"); {
	case cookie != "" && cookie != session:
		return http.StatusUnauthorized
	case path == "/login":
		header.Set("Set-Cookie", session)
	case strings.HasPrefix(path, "/links/"):
		if r.links[path] {
			return http.StatusGone
		}
		r.links[path] = true
	case strings.HasPrefix(path, "/orders/") && request.Method == http.MethodPut:
		r.orders[path] = storedOrder{region, time.Now()}
	case isStored && order.region != region && time.Since(order.at) < replicationLag:
		return http.StatusNotFound
	case (path == "/export" || path == brokenProduct) && region == 0, request.URL.Query().Get("page") == "-1":
		return http.StatusInternalServerError
	case request.Header.Get("Authorization") == badToken && region == 0:
		return http.StatusInternalServerError
	case strings.HasSuffix(path, ".php"):
		return http.StatusNotFound
	case path == "/payments":
		return 0
	}
	return http.StatusOK
}

// visitor is one visit of a client. It never repeats a request.
type visitor struct {
	run            *transparentRun
	region, client int // client 0 is the abusive one
	draw           *rand.Rand
	cookie, token  string
	elapsed        time.Duration // since this kind of traffic began
}

func (v *visitor) quick() time.Duration {
	return between(v.draw, 5*time.Millisecond, 60*time.Millisecond)
}

func (v *visitor) slow() time.Duration { return between(v.draw, 1500*time.Millisecond, 8*time.Second) }

// sometimesSlow returns a delay that is slow for one request in five.
func (v *visitor) sometimesSlow() time.Duration {
	if v.draw.IntN(5) == 0 {
		return v.slow()
	}
	return v.quick()
}

func (v *visitor) page() string {
	return oneOf(v.draw, "GET /", "GET /news", "GET /search", fmt.Sprint("GET /products/", v.draw.IntN(1000)))
}

func (v *visitor) browse() { v.send(v.page(), v.quick(), http.StatusOK) }
func (v *visitor) report() { v.send("GET /reports", v.slow(), http.StatusOK) }
func (v *visitor) export() { v.send("GET /export", v.quick(), http.StatusInternalServerError) }
func (v *visitor) pay()    { v.send("POST /payments", v.quick(), http.StatusBadGateway) }

func (v *visitor) shop() {
	v.send("POST /login", v.quick(), http.StatusOK)
	for range 4 {
		time.Sleep(between(v.draw, 0, 3*time.Second))
		v.send(oneOf(v.draw, "GET /basket", "GET /account", "POST /basket"), v.sometimesSlow(), http.StatusOK)
	}
}

func (v *visitor) signIn() {
	v.send(fmt.Sprint("GET /links/", v.draw.Uint64()), v.sometimesSlow(), http.StatusOK)
}

func (v *visitor) order() {
	path := fmt.Sprint("/orders/", v.draw.Uint64())
	v.send("PUT "+path, v.quick(), http.StatusOK)
	v.send("GET "+path, v.quick(), http.StatusOK)
}

func (v *visitor) poll() {
	v.send("GET /events", min(between(v.draw, 0, 2*longPollTime), longPollTime), http.StatusOK)
}

func (v *visitor) sendGarbage() {
	v.client = 0
	v.send(v.page()+"?page=-1", v.quick(), http.StatusInternalServerError)
}

func (v *visitor) scan() {
	v.client = 0
	v.send("GET /"+oneOf(v.draw, "admin", "login", "setup", "shell")+".php", v.quick(), http.StatusNotFound)
}

func (v *visitor) viewBrokenProduct() {
	v.send("GET "+brokenProduct, v.quick(), http.StatusInternalServerError)
}

// sendBadTokens has three clients that begin ten seconds apart. If they began together, or before any other
// client has been served, their first requests could not be told from an outage.
func (v *visitor) sendBadTokens() {
	n := 1 + v.draw.IntN(3)
	if v.client, v.token = transparentClients+n, badToken; v.elapsed >= time.Duration(n)*10*time.Second {
		v.send(v.page(), v.quick(), http.StatusInternalServerError)
	}
}

func (v *visitor) scrape() {
	v.client = 0
	v.send(v.page()+"?page=9999", v.slow(), http.StatusOK)
}

// address gives each client its own IPv4 address or IPv6 /64 in the network of its region.
func (v *visitor) address() netip.Addr {
	families := v.run.world.Families()
	b := v.run.cluster.net.sites[v.region].client[families[v.client%len(families)]].AsSlice()
	b[min(len(b)-1, 7)] += byte(v.client)
	address, _ := netip.AddrFromSlice(b)
	return address
}

// send records a request and its result. delay is the time that the application takes.
func (v *visitor) send(target string, delay time.Duration, want int) {
	r := v.run
	q := &tracedRequest{
		at: time.Since(r.start), delay: delay, client: v.address(), target: target, home: v.region, want: want,
	}
	r.mu.Lock()
	index := len(r.requests)
	r.requests = append(r.requests, q)
	r.mu.Unlock()

	head := fmt.Sprintf("%s HTTP/1.1\r\nHost: %s\r\n%s: %d\r\n%s: %v\r\n",
		target, worldName, indexHeader, index, delayHeader, delay)
	if v.cookie != "" {
		head += "Cookie: " + v.cookie + "\r\n"
	}
	if v.token != "" {
		head += "Authorization: " + v.token + "\r\n"
	}
	rest := "\r\n"
	if !strings.HasPrefix(target, http.MethodGet) {
		rest = fmt.Sprintf("Idempotency-Key: %d\r\nContent-Length: 2\r\n\r\n{}", index)
	}
	q.status = v.exchange(q.client, head+rest)
}

// exchange sends a request to the gateway that DNS names, and returns the status, or 0 without a response.
func (v *visitor) exchange(from netip.Addr, request string) int {
	c, question := v.run.cluster, "A "
	if from.Is6() {
		question = "AAAA "
	}
	query, _ := dnstest.Query(question + worldName + ".")
	nameServer := c.serving(v.draw.IntN(c.world.Regions)).Serve.DNS.Server()
	addresses, _, _ := dnstest.Addresses(nameServer.Respond(query, from))
	if len(addresses) == 0 {
		return 0
	}
	conn, err := c.net.host(from).Dial(context.Background(), netip.AddrPortFrom(addresses[0], worldGatewayPort).String())
	if err != nil {
		return 0
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(conn, request)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if cookie := response.Header.Get("Set-Cookie"); cookie != "" {
		v.cookie = cookie
	}
	return response.StatusCode
}
