//go:build linux

// Command gateway measures what a request through a gateway costs Meridian and
// its peers, side by side in one run.
//
// Every proxy gets the same two backends, one core, and the same requests. By default these
// are GET requests with six headers over 64 kept connections, with responses of 1 KiB. Load
// generator and backends have the other core. The rounds are interleaved (A B C A B C …),
// so that other load on the machine affects all of them alike, and the result
// is a ratio. Each response is parsed and compared: a wrong or missing one is
// counted and makes the run fail. Latency counts from the time at which a
// request was due, however late the one before it was.
//
// The workloads are http, https (HTTP/1.1 over TLS) and h2 (HTTP/2 over TLS, with
// 8 streams on each of 8 connections). Each runs saturated, and at a fixed rate
// under the same name with the suffix -paced. All proxies use the same ECDSA
// certificate and TLS 1.3 with AES-128-GCM, and plain HTTP/1.1 to the backends.
// Handshakes are not measured. The workloads backend-tls12 and backend-tls13 are
// like http, but with TLS to the backends, and run only Meridian and nginx. The workloads
// compress and forward-auth run Meridian, nginx and Caddy, each with its default gzip level.
//
// The other workloads differ from http in the ways that real traffic does:
//
//   - slow: the backend takes 50 ms. 200 requests are in flight, which gives up to 4,000 a second
//     and fits in every proxy's pool of idle connections. A round lasts at least 300 ms.
//   - browser and browser-h2: like slow, but over TLS with HTTP/1.1 or HTTP/2, and with a browser's
//     20 headers, including 2 kB of cookies.
//   - chunked: the backend sends its response in one write, as a single chunk.
//   - post: the request has a body of 1 KiB, which the backend checks.
//   - backend-h2: the backends use TLS and offer both HTTP/2 and HTTP/1.1. Each proxy uses its
//     default, which is HTTP/1.1 for nginx and HAProxy.
//   - cache: a browser's request for a cached response, without TLS. A miss counts as wrong.
//   - download: four concurrent responses of 10 MB, over HTTP/1.1 with TLS.
//   - relay: the request goes to a disabled location's node, which relays it. The cost is that of
//     both nodes, which share the core. If http runs too, the report ends with their ratio.
//
// Meridian runs with the files that "meridian init --local" writes for two locations and a pool of
// two backends. The benchmark changes their ports and the connection limit, serves plain HTTP
// instead of redirecting it, and adds a metrics address and the APIs of some workloads. The second
// location stays disabled, so that steering cannot move requests away from the measured node.
//
// With -before, a second build of Meridian takes part. Ratios are taken within each
// round (rig.PairedRatio). System calls and allocations per request are counted in a
// separate, untimed pass (rig.Counts).
//
// With -protected, it measures only Meridian, saturated over HTTP/1.1. It compares the
// plain API with one that checks a subscription key, an RS256 token and a rate limit.
//
//	this program ─► roles: backend, control (httputil.ReverseProxy); peers: their programs
//	rig.Load (closed or paced) ─► proxy ─► backend ─► proxy ─► load: judge, histogram
//	/proc and CPU clocks before and after ─► µs per request, memory of idle connections ─► rig.Report
//
// It sends to loopback addresses only, to processes that it has started itself,
// and ends them by their ids. Of this module it imports e2e/bench/rig only.
package main
