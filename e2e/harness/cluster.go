//go:build linux

package harness

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"meridian/admin/api"
	"meridian/internal/testing/hosttest"
)

// All regions use the same ports, each on its own address.
const (
	GossipPort  = 7946
	StreamsPort = 7947
	HTTPPort    = 8080
)

// Region is a node that is alone in its location.
type Region struct {
	*Node
	Name    string // of the node
	ID      string // of the location
	Display string
	Address netip.Addr
}

// Cluster is the regions of one service, with one name server and one gateway
// each.
type Cluster struct {
	Regions []*Region
	Secret  string // the gossip key, as its file has it
	Options ClusterOptions
}

// ClusterOptions configures a cluster. The zero value gives three regions on loopback, with the
// plan in the first one's file.
type ClusterOptions struct {
	Regions    int        // default 3
	PlanSource string     // default "file"
	Trust      string     // default "any"
	References string     // optional probe references, in YAML
	Allow      string     // optional backend network for the gateways to allow
	Backend    string     // URL; the default backend responds 200 to everything
	Extra      string     // lines at the end of the service document
	interval   int        // probe interval of the gateway profile in seconds; default 1
	Tolerated  int        // tolerated probe failures; default 2
	TTL        int        // TTL of the gateway profile in seconds; default 5
	Net        *Internet  // network of the regions, or nil for loopback
	First      netip.Addr // first loopback address of the regions; random by default
}

func (o ClusterOptions) withDefaults(t *testing.T) ClusterOptions {
	o.Regions, o.interval, o.Tolerated, o.TTL = cmp.Or(o.Regions, 3), cmp.Or(o.interval, 1), cmp.Or(o.Tolerated, 2), cmp.Or(o.TTL, 5)
	o.PlanSource, o.Trust, o.References = cmp.Or(o.PlanSource, "file"), cmp.Or(o.Trust, "any"), cmp.Or(o.References, "[]")
	if o.Net == nil && !o.First.IsValid() {
		o.First = ReserveAddresses(t)
	}
	if o.Backend == "" {
		o.Backend = "http://" + StartApp(t, o.Net)
	}
	return o
}

// reservationPort is bound on the first address of a loopback range to reserve that range.
const reservationPort = 7945

// ReserveAddresses reserves a range of loopback addresses across processes until the test ends, and returns
// the first.
func ReserveAddresses(t *testing.T) netip.Addr {
	t.Helper()
	for range 100 {
		first := netip.AddrFrom4([4]byte{127, byte(128 + mathrand.IntN(100)), byte(mathrand.IntN(256)), 1})
		if l, err := net.Listen("tcp", netip.AddrPortFrom(first, reservationPort).String()); err == nil {
			t.Cleanup(func() { _ = l.Close() })
			return first
		}
	}
	t.Fatal("no loopback address is to be had in 100 attempts")
	return netip.Addr{}
}

// Places are the locations, in the order of the regions.
func Places() []string {
	return []string{"West US 2", "West Europe", "Japan East", "Brazil South", "UK South"}
}

// LocationID is the id of a location by its name.
func LocationID(name string) string { return strings.ToLower(strings.ReplaceAll(name, " ", "")) }

// NewCluster writes the documents of a cluster; nothing is started.
func NewCluster(t *testing.T, o ClusterOptions) *Cluster {
	t.Helper()
	o = o.withDefaults(t)
	c := &Cluster{Secret: RandomHex(), Options: o}
	sealing := RandomHex()
	address := o.First
	for i, place := range Places()[:o.Regions] {
		r := &Region{Name: fmt.Sprintf("n%d", i+1), ID: LocationID(place), Display: place, Address: address}
		ns := hosttest.Namespace("")
		if o.Net != nil {
			ns, r.Address = o.Net.Attach(t, 1+i)
		} else {
			address = address.Next()
		}
		r.Node = &Node{NS: ns}
		c.Regions = append(c.Regions, r)
	}
	for _, r := range c.Regions {
		r.Node = NewNode(t, r.NS, c.NodeFile(r), c.Service())
		WritePrivate(t, r.Path("gossip.key"), c.Secret)
		WritePrivate(t, r.Path("secrets.key"), sealing)
	}
	return c
}

// StartCluster starts a cluster and waits until all regions serve one plan and
// know each other.
func StartCluster(t *testing.T, o ClusterOptions) *Cluster {
	t.Helper()
	c := NewCluster(t, o)
	c.Start(t)
	return c
}

func (c *Cluster) Start(t *testing.T) {
	t.Helper()
	for _, r := range c.Regions {
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)
}

func RandomHex() string {
	b := make([]byte, 32)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// WritePrivate writes a file that only its owner may read.
func WritePrivate(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// NodeFile is the node file of a region.
func (c *Cluster) NodeFile(r *Region) string {
	var join []string
	for _, other := range c.Regions {
		join = append(join, fmt.Sprintf("%q", netip.AddrPortFrom(other.Address, GossipPort)))
	}
	o := &c.Options
	return fmt.Sprintf(`
node: {name: %[1]s, location: %[2]s, dataDir: state, secretsKeyFile: secrets.key}
dns: {listen: ["%[3]s:5300"], rateLimit: {enabled: false}}
gateway: {listen: [{address: "%[3]s:8080"}], advertise: [%[3]s], peer: "%[3]s:7947", backend: %[4]q, backends: {allow: [%[9]s]}, lateRequestTimeout: 0s}
probe: {references: %[5]s}
resolver: {servers: ["127.0.0.1:1"]}
admin: {socket: admin.sock}
cluster: {bind: "%[3]s:7946", join: [%[6]s], keyFile: gossip.key, trust: %[7]s}
planSource: %[8]s
service: service.yaml
`, r.Name, r.Display, r.Address, o.Backend, o.References, strings.Join(join, ", "), o.Trust, o.PlanSource, o.Allow)
}

// Service is the service document of all regions.
func (c *Cluster) Service() string {
	o := &c.Options
	var b strings.Builder
	fmt.Fprintf(&b, `
name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [%s]}, {name: ns2.gtm.test, addresses: [%s]}]
locations:
`, c.Regions[0].Address, c.Regions[1].Address)
	for i, r := range c.Regions {
		fmt.Fprintf(&b, "  - {name: %s, primary: %t}\n", r.Display, i == 0)
	}
	fmt.Fprintf(&b, `
profiles:
  - name: contoso
    trafficRoutingMethod: Performance
    ttl: %d
    monitorConfig: {intervalInSeconds: %d, timeoutInSeconds: 1, toleratedNumberOfFailures: %d}
`, o.TTL, o.interval, o.Tolerated)
	return b.String() + o.Extra
}

// Settled waits until the regions serve the same committed plan, see each other as members, and
// resolve each other's names.
func (c *Cluster) Settled(t *testing.T, regions ...*Region) {
	t.Helper()
	for _, r := range regions {
		hosttest.Eventually(t, 2*StartTime, r.Name+" having settled", func() (bool, string) { return r.sees(t, regions) })
	}
}

// sees reports whether a region serves a committed plan and sees the other regions.
func (r *Region) sees(t *testing.T, regions []*Region) (bool, string) {
	t.Helper()
	plan, err := r.API.Plan(t.Context())
	if err != nil {
		return false, err.Error()
	}
	cl, err := r.API.Cluster(t.Context())
	if err != nil {
		return false, err.Error()
	}
	alive := map[string]bool{}
	for _, m := range cl.Members {
		alive[m.Name] = m.State == "alive"
	}
	for _, other := range regions {
		if !alive[other.Name] && other != r {
			return false, fmt.Sprintf("%s does not see %s: %+v", r.Name, other.Name, cl.Members)
		}
		if got, err := r.Regional(other.ID); err != nil || got != other.Address {
			return false, fmt.Sprintf("%s answers %v, %v for %s", r.Name, got, err, other.ID)
		}
	}
	return !plan.Provisional && plan.Version.Term > 0, fmt.Sprintf("%+v", plan)
}

// At returns the address of the region's name server.
func (r *Region) At() netip.AddrPort { return netip.AddrPortFrom(r.Address, FixedPort) }

// Regional resolves a location's regional name at this region. An enabled location resolves to its
// own address.
func (r *Region) Regional(location string) (netip.Addr, error) {
	return r.FirstAddress("A contoso-" + location + "-01.regional.gtm.test")
}

// FirstAddress returns the first address of an answer.
func (r *Region) FirstAddress(line string) (netip.Addr, error) {
	got, err := r.Ask(line)
	if err != nil {
		return netip.Addr{}, err
	}
	all := got.Answers()
	if len(all) == 0 {
		return netip.Addr{}, fmt.Errorf("no address: %s", got.Text)
	}
	return netip.ParseAddr(all[0])
}

// Ask queries the region's name server from the region's namespace.
func (r *Region) Ask(line string) (got Reply, err error) {
	if r.NS == "" {
		return Ask(r.At(), line)
	}
	visited := make(chan error, 1)
	go func() {
		visited <- r.NS.Visit(func() { got, err = Ask(r.At(), line) })
	}()
	if failed := <-visited; failed != nil {
		return got, failed
	}
	return got, err
}

// SetDisabled disables or enables a location from this region. Only the safety check for the last location
// applies.
func (r *Region) SetDisabled(t *testing.T, location string, off bool) (api.Change, error) {
	t.Helper()
	return r.API.PatchLocation(t.Context(), location, api.LocationPatch{DisableGateway: &off}, api.ChangeOptions{
		Reason: "test", Timeout: 5 * time.Second, Bypass: []string{"degraded", "relay"},
	})
}

// MustSetDisabled calls SetDisabled and fails the test on an error.
func (r *Region) MustSetDisabled(t *testing.T, location string, off bool) api.Change {
	t.Helper()
	c, err := r.SetDisabled(t, location, off)
	if err != nil {
		t.Fatalf("switching %s at %s to %t: %v", location, r.Name, off, err)
	}
	return c
}

// AwaitApplied waits until the given number of regions have applied a change, and returns its state.
// The original request may return earlier, because it treats a region as unreachable after two
// seconds.
func (r *Region) AwaitApplied(t *testing.T, c api.Change, regions int) api.Change {
	t.Helper()
	if c.Noop {
		t.Fatalf("%s at %s is %s already", c.Object, r.Name, c.Value)
	}
	hosttest.Eventually(t, StartTime, fmt.Sprintf("change of %s at %s being in service at %d", c.Object, r.Name, regions), func() (bool, string) {
		got, err := r.API.Change(t.Context(), c.ID, api.ChangeOptions{Wait: api.WaitNone})
		if err != nil {
			return false, err.Error()
		}
		c = got
		return len(c.Applied) >= regions, fmt.Sprintf("%+v", c)
	})
	return c
}

// AwaitDisabled waits until the regions report a location as disabled, or as enabled if off is false.
func AwaitDisabled(t *testing.T, within time.Duration, location string, off bool, regions ...*Region) time.Duration {
	t.Helper()
	begin := time.Now()
	for _, r := range regions {
		hosttest.Eventually(t, within-time.Since(begin), fmt.Sprintf("%s saying %t of %s", r.Name, off, location), func() (bool, string) {
			l, err := r.API.Location(t.Context(), location)
			return err == nil && l.DisableGateway == off, fmt.Sprintf("%v %+v", err, l.Settings)
		})
	}
	return time.Since(begin)
}

// StartApp starts a backend that echoes request bodies, and WebSocket messages at /echo.
func StartApp(t *testing.T, inside *Internet) string {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle("/echo", websocket.Handler(Echo))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		body := make([]byte, 4096)
		n, _ := r.Body.Read(body) // the client detects a short read
		w.Header().Set("Backend-Saw", r.Host)
		_, _ = w.Write(body[:n]) // the client may have gone
	})
	s := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)}
	var ns hosttest.Namespace
	address := netip.MustParseAddr("127.0.0.1")
	if inside != nil {
		ns, address = inside.Attach(t, BackendHost)
	}
	var listener net.Listener
	ns.Inside(t, func() {
		var err error
		if listener, err = net.Listen("tcp", netip.AddrPortFrom(address, 0).String()); err != nil {
			t.Error(err)
		}
	})
	if listener == nil {
		t.FailNow()
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = s.Serve(listener) // until Close
	}()
	t.Cleanup(func() {
		_ = s.Close()
		<-done
	})
	return listener.Addr().String()
}

func Echo(ws *websocket.Conn) {
	buf := make([]byte, 1024)
	for {
		n, err := ws.Read(buf)
		if err != nil {
			return
		}
		if _, err := ws.Write(buf[:n]); err != nil {
			return
		}
	}
}

// End stops the region, so that its disk can be unmounted.
func (r *Region) End() {
	if r.Process != nil {
		r.Kill()
	}
}

// CutOff reports whether a region answers as an isolated node, with a TTL of at most 10 s and
// extended error 3.
func (r *Region) CutOff() (off bool, seen string) {
	got, err := r.Ask("A contoso.gtm.test")
	if err != nil {
		return false, err.Error()
	}
	stale := strings.Contains(got.Text, "ede=3")
	for line := range strings.Lines(got.Text) {
		f := strings.Fields(line)
		if len(f) > 5 && f[0] == "answer" {
			ttl, err := strconv.Atoi(f[2])
			return err == nil && ttl <= 10 && stale, got.Text
		}
	}
	return false, got.Text
}
