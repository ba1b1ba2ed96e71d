//go:build linux

package dns

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"sync"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestBeacon has a browser in the western US start at West US 2, which is nearer, and
// move to West Europe, which is faster. Exploration is off, so only the beacon can
// measure West Europe. The resolver sends no client subnet, so the browser moves only
// if the beacon also shows who is behind that resolver.
//
// A resolver needs three client networks to move. Because Chromium is expensive to
// start, one browser travels through all of them. They and the resolver are in
// different blocks and areas, so none can inherit a route from the others.
func TestBeacon(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "chromium", "unbound", "mount")
	const resolver = inSaltLakeCity
	network := harness.NewInternet(t)
	site := startBeaconSite(t, network)
	c := startDelayedCluster(t, network, site.url, "explorationPercent: 0, beacon: true")
	c.startResolver(t, resolver)
	laptop := c.attachLaptop(t)

	for i, address := range []string{inBerkeley, inSeattle, inLosAngeles} {
		c.wantOnlySentTo(t, address, c.slow)
		c.wantOnlySentTo(t, resolver, c.slow)
		c.moveLaptop(t, laptop, address)
		if i == 0 {
			c.startBrowser(t, laptop, resolver)
		}
		if got := site.firstGateway(t, address); got != c.slow.Address {
			t.Fatalf("the first request from %s came through %s, want %s", address, got, c.slow.Address)
		}
		hosttest.Eventually(t, learnTime, address+" moving to West Europe", func() (bool, string) {
			return c.settledAt(t, address, "network", c.fast)
		})
		c.wantMeasuredDelays(t, learnedEntry(t, c.fast, address, "network"))
	}

	stub := &dnsHierarchy{ns: c.clients}
	hosttest.Eventually(t, learnTime, "the resolver following its clients", func() (bool, string) {
		if ok, seen := c.settledAt(t, resolver, "resolver", c.fast); !ok {
			return false, seen
		}
		got := stub.recursive(t, netip.AddrPortFrom(netip.MustParseAddr(resolver), 53), "A "+serviceHost, false)
		return sendsTo(got, c.fast), got.Text
	})
	c.wantMeasuredDelays(t, learnedEntry(t, c.slow, resolver, "resolver"))
	out := harness.ExitsWith(t, 0, c.fast.Address.String(), c.slow.Server(), "resolve", "contoso", "--resolver",
		resolver, "--explain")
	checkOutput(t, out, []string{`westeurope +[\d.]+ ms +measured: \d+ samples from 3 networks behind the resolvers in ` + regexp.QuoteMeta(networkOf(resolver))}, nil)

	// In a network that was never measured, only the resolver's route can help.
	c.wantOnlySentTo(t, inSanDiego, c.slow)
	c.moveLaptop(t, laptop, inSanDiego)
	if got := site.firstGateway(t, inSanDiego); got != c.fast.Address {
		t.Errorf("the first request from %s came through %s, want %s", inSanDiego, got, c.fast.Address)
	}
}

// beaconPage calls the API and includes the beacon again and again, in place of many
// page views. Unlike a reload, this continues after a failure while the network changes.
const beaconPage = `<!doctype html>
<title>Contoso</title>
<link rel="icon" href="data:,">
<script async src="/.meridian/beacon.js" data-interval="0"></script>
<script>
setInterval(() => {
  fetch("/orders", { cache: "no-store" }).catch(() => {});
  const script = document.createElement("script");
  script.src = "/.meridian/beacon.js";
  script.dataset.interval = 0;
  document.head.appendChild(script);
}, 1000);
</script>
`

// beaconSite is a backend that serves beaconPage at every path.
type beaconSite struct {
	url   string
	first sync.Map // by client address, the netip.Addr of the gateway of its first request
}

func startBeaconSite(t *testing.T, network *harness.Internet) *beaconSite {
	t.Helper()
	ns, address := network.Attach(t, harness.BackendHost)
	var listener net.Listener
	var err error
	ns.Inside(t, func() { listener, err = net.Listen("tcp", netip.AddrPortFrom(address, 0).String()) })
	if err != nil {
		t.Fatal(err)
	}
	site := &beaconSite{url: "http://" + listener.Addr().String()}
	server := httptest.NewUnstartedServer(site)
	server.Listener.Close()
	server.Listener = listener
	server.Start()
	t.Cleanup(server.Close)
	return site
}

func (s *beaconSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.first.LoadOrStore(r.Header.Get("X-Forwarded-For"), netip.MustParseAddrPort(r.RemoteAddr).Addr())
	w.Header().Set("Content-Type", "text/html")
	fmt.Fprint(w, beaconPage)
}

// firstGateway waits for a request from a client, and returns the address of the
// gateway that its first one came through.
func (s *beaconSite) firstGateway(t *testing.T, client string) (gateway netip.Addr) {
	t.Helper()
	hosttest.Eventually(t, 2*harness.StartTime, "a request from "+client, func() (bool, string) {
		found, _ := s.first.Load(client)
		gateway, _ = found.(netip.Addr)
		return gateway.IsValid(), "no request"
	})
	return gateway
}

// attachLaptop creates a host whose router is the clients' namespace. It has no
// address until moveLaptop gives it one.
func (c *delayedCluster) attachLaptop(t *testing.T) hosttest.Namespace {
	t.Helper()
	laptop := hosttest.NewNamespace(t)
	hosttest.Run(t, c.clients.Command("sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")...)
	c.clients.IP(t, "link add lan type veth peer name eth0 netns %s", laptop)
	c.clients.IP(t, "link set lan up")
	// An IPv6 link-local address would appear later and abort Chromium's first request.
	laptop.IP(t, "link set eth0 addrgenmode none")
	laptop.IP(t, "link set eth0 up")
	return laptop
}

// moveLaptop replaces the laptop's address. Chromium notices that, closes its
// connections and empties its DNS cache.
func (c *delayedCluster) moveLaptop(t *testing.T, laptop hosttest.Namespace, address string) {
	t.Helper()
	router := netip.MustParseAddr(address).Prev()
	c.clients.IP(t, "address add %s/24 dev lan", router)
	laptop.IP(t, "address flush dev eth0")
	laptop.IP(t, "address add %s/24 dev eth0", address)
	laptop.IP(t, "route add default via %s", router)
}

// startResolver starts unbound among the clients. It sends no client subnet, and
// refuses all names outside our zone.
func (c *delayedCluster) startResolver(t *testing.T, address string) {
	t.Helper()
	c.clients.IP(t, "address add %s dev lo", address)
	dir := hosttest.Folder(t)
	hosttest.Write(t, dir, "unbound.conf", fmt.Sprintf(`server:
  interface: %[1]s
  outgoing-interface: %[1]s
  access-control: 0.0.0.0/0 allow
  username: ""
  chroot: ""
  directory: %[2]q
  use-syslog: no
  verbosity: 1
  module-config: iterator
  do-ip6: no
  qname-minimisation: yes
  use-caps-for-id: yes
  local-zone: "." refuse
  local-zone: "gtm.test." transparent
stub-zone:
  name: gtm.test
  stub-addr: %[3]s@%[5]d
  stub-addr: %[4]s@%[5]d
`, address, dir, c.slow.Address, c.fast.Address, harness.FixedPort))
	hosttest.Start(t, nil, c.clients.Command("unbound", "-d", "-p", "-c", dir+"/unbound.conf")...).Says(t,
		harness.StartTime, "start of service")
}

// startBrowser opens a page of the service in Chromium, with a new profile.
func (c *delayedCluster) startBrowser(t *testing.T, ns hosttest.Namespace, resolver string) {
	t.Helper()
	block, _ := pem.Decode(c.certificate)
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	keyHash := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	dir := hosttest.Folder(t)
	hosttest.Write(t, dir, "resolv.conf", "nameserver "+resolver+"\n")
	// `ip netns exec` gives the command a mount namespace of its own.
	hosttest.Start(t, []string{"HOME=" + dir, "TMPDIR=" + dir}, ns.Command(
		"sh", "-c", `mount --bind "$HOME/resolv.conf" /etc/resolv.conf && exec chromium "$@"`, "sh",
		"--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--no-proxy-server", "--user-data-dir="+dir+"/profile",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-extensions",
		"--ignore-certificate-errors-spki-list="+base64.StdEncoding.EncodeToString(keyHash[:]),
		"https://"+serviceHost,
	)...)
}
