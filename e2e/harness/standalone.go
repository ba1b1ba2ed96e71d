//go:build linux

package harness

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"
)

// Probe timing. The promised detection time is interval × (tolerated + 1) + timeout.
const (
	ProbeInterval     = time.Second
	ProbeTimeout      = time.Second
	ToleratedFailures = 1
	DetectionTime     = ProbeInterval*(ToleratedFailures+1) + ProbeTimeout
	DetectionMargin   = 1500 * time.Millisecond // allowance for a busy machine
)

const PlainNode = `
node: {name: n1, location: West US 2, dataDir: state}
dns: {listen: ["127.0.0.1:0"]}
resolver: {servers: ["127.0.0.1:1"]}
admin: {socket: admin.sock}
service: service.yaml
`

// ClosedAddress is an address at which nothing listens.
const ClosedAddress = "127.0.0.1:1"

// LoneService is a document whose profile web answers the address given; its
// targets refuse every probe.
func LoneService(address string) string {
	return fmt.Sprintf(`
name: contoso
zone: gtm.test
nameServers:
  - {name: ns1.gtm.test, addresses: [192.0.2.1]}
  - {name: ns2.gtm.test, addresses: [198.51.100.1]}
locations:
  - {name: West US 2, gateways: [{name: westus2-1, addresses: [127.0.9.99], port: 1}]}
profiles:
  - name: web
    trafficRoutingMethod: Priority
    endpoints:
      - {name: first, target: %s, alwaysServe: Enabled}
      - {name: second, target: 127.0.9.98}
  - name: probed
    trafficRoutingMethod: Weighted
    monitorConfig: {protocol: TCP, port: 1, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 0}
    endpoints: [{name: a, target: 127.0.9.97}, {name: b, target: 127.0.9.96}]
`, address)
}

// LoneNode returns a node file whose external dependencies are all unreachable.
func LoneNode(listen string) string {
	return fmt.Sprintf(`
node: {name: lone, location: West US 2, dataDir: state}
dns: {listen: [%q]}
probe: {references: [%q]}
resolver: {servers: [%q]}
admin: {socket: admin.sock}
service: service.yaml
`, listen, ClosedAddress, ClosedAddress)
}

// StartStandalone starts a standalone node on a unique address, which it keeps across restarts.
func StartStandalone(t *testing.T, address string) (*Node, netip.AddrPort) {
	t.Helper()
	own := netip.AddrFrom4([4]byte{127, byte(64 + rand.IntN(64)), byte(rand.IntN(256)), byte(1 + rand.IntN(254))})
	at := netip.AddrPortFrom(own, FixedPort)
	n := Serve(t, "", LoneNode(at.String()), LoneService(address))
	AwaitAnswer(t, ConvergeTime, at, "A web.gtm.test", address)
	return n, at
}
