package stats

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/wire/grpcwire"
	"meridian/internal/scrape"
	"meridian/routing"
)

// collector exports the gateway's stats as metrics. To bound cardinality, label values
// are limited to outcomes, reasons, status classes, gRPC codes, and the plan's locations,
// profiles and APIs.
type collector struct {
	live *Recorder
	opts CollectorOptions

	requests, errors, aborted       scrape.Metric
	refused, relayed, reasons, grpc scrape.Metric
	seconds, late                   *prometheus.Desc
	scalars                         []scalarMetric

	// By location and API.
	apiRequests, received, sent scrape.Metric
	apiSeconds                  *prometheus.Desc

	// By profile and location.
	serviceRequests scrape.Metric
	serviceSeconds  *prometheus.Desc
}

// CollectorOptions are the parameters of Recorder.Collector.
type CollectorOptions struct {
	Location string
	Counts   func() Counts

	// The series of an API or a profile end when it no longer exists. Both functions may be nil.
	HasAPI     func(string) bool
	HasProfile func(routing.ProfileName) bool
}

// scalarMetric is a metric without labels.
type scalarMetric struct {
	metric scrape.Metric
	read   func(Counts) float64
}

// Collector returns the metrics of s and of o.Counts.
func (s *Recorder) Collector(o CollectorOptions) prometheus.Collector {
	m := &scrape.Collector{}
	c := &collector{
		live: s, opts: o,
		requests: m.Counter("meridian_gateway_requests_total", "Number of requests, by outcome.", "outcome"),
		errors:   m.Counter("meridian_gateway_request_errors_total", "Number of requests whose response had status 500 or above, or was interrupted by the gateway. Includes gRPC calls with an equivalent status.", "outcome"),
		aborted:  m.Counter("meridian_gateway_request_aborts_total", "Number of requests whose client disconnected before the end of the response.", "outcome"),
		seconds:  m.Desc("meridian_gateway_request_duration_seconds", "Time from the start of a request to the end of its response, excluding tunnels.", "outcome"),
		refused:  m.Counter("meridian_gateway_refused_requests_total", "Number of refused requests, by reason.", "reason"),
		relayed:  m.Counter("meridian_gateway_relayed_requests_total", "Number of requests relayed to another location, by the location that accepted them.", "location"),
		reasons:  m.Counter("meridian_gateway_relay_reasons_total", "Number of relayed requests, by the reason for relaying them.", "reason"),
		grpc:     m.Counter("meridian_gateway_grpc_calls_total", "Number of finished gRPC calls, by gRPC status code.", "code"),
		late:     m.Desc("meridian_gateway_late_request_age_seconds", "Time from when the location was last disabled to the arrival of each late request."),

		apiRequests: m.Counter("meridian_gateway_api_requests_total", "Number of requests, by the location that served them, API and status class.", "location", "api", "class"),
		apiSeconds:  m.Desc("meridian_gateway_api_request_duration_seconds", "Time from the start of a request to the end of its response, by location and API, excluding tunnels.", "location", "api"),
		received:    m.Counter("meridian_gateway_received_bytes_total", "Bytes received from clients in request bodies and tunnels.", "location", "api"),
		sent:        m.Counter("meridian_gateway_sent_bytes_total", "Bytes sent to clients in response bodies and tunnels.", "location", "api"),

		serviceRequests: m.Counter("meridian_service_requests_total",
			"Number of requests that clients sent to this gateway, wherever they were served, by status class and result.",
			"profile", "location", "class", "result"),
		serviceSeconds: m.Desc("meridian_service_request_duration_seconds",
			"Time from the start of a request to the end of its response, for requests with the result ok, excluding tunnels.",
			"profile", "location"),

		scalars: []scalarMetric{
			{m.Counter("meridian_gateway_late_requests_total", "Number of requests that arrived while the location or node was disabled."), func(c Counts) float64 { return float64(c.LateTotal) }},
			{m.Gauge("meridian_gateway_connections", "Number of open connections."), func(c Counts) float64 { return float64(c.Connections) }},
			{m.Counter("meridian_gateway_rejected_connections_total", "Number of connections rejected because the connection limit was reached."), func(c Counts) float64 { return float64(c.Rejected) }},
			{m.Counter("meridian_gateway_proxy_header_errors_total", "Number of connections closed because their PROXY protocol header was invalid, late or from an untrusted address."), func(c Counts) float64 { return float64(c.ProxyHeaderErrors) }},
			{m.Gauge("meridian_gateway_tunnels", "Number of open WebSockets and other upgraded connections."), func(c Counts) float64 { return float64(c.Tunnels) }},
			{m.Counter("meridian_gateway_tunnels_opened_total", "Number of WebSockets and other upgraded connections that have been opened."), func(c Counts) float64 { return float64(c.TunnelsEver) }},
			{m.Gauge("meridian_gateway_relays", "Number of in-flight requests that are being relayed to another node, including tunnels."), func(c Counts) float64 { return float64(c.Relays) }},
			{m.Counter("meridian_gateway_connection_closes_total", "Number of connections that the gateway closed to move clients elsewhere."), func(c Counts) float64 { return float64(c.Closes) }},
			{m.Gauge("meridian_gateway_in_flight_requests", "Number of in-flight requests, including tunnels."), func(c Counts) float64 { return float64(c.InFlight) }},
			{m.Counter("meridian_gateway_chatter_closed_connections_total", "Number of connections closed for sending too many control frames."), func(c Counts) float64 { return float64(c.ChatterClosed) }},
			{m.Counter("meridian_gateway_reset_closed_connections_total", "Number of HTTP/2 connections closed for resetting most of their requests."), func(c Counts) float64 { return float64(c.ResetsClosed) }},
			{m.Counter("meridian_gateway_access_log_dropped_total", "Number of access log lines dropped because the output could not keep up."), func(c Counts) float64 { return float64(c.LogDropped) }},
			{m.Counter("meridian_gateway_panics_total", "Number of requests that ended in a recovered panic."), func(c Counts) float64 { return float64(c.Panics) }},
		},
	}
	m.Read = c.collect
	return m
}

func (c *collector) collect(out chan<- prometheus.Metric) {
	now := c.opts.Counts()
	for name, o := range now.Outcomes {
		out <- c.requests(float64(o.Requests), string(name))
		out <- c.errors(float64(o.Errors), string(name))
		out <- c.aborted(float64(o.Aborted), string(name))
		out <- c.live.outcomes[name].exported.metric(c.seconds, string(name))
	}
	for reason, n := range now.Refused {
		out <- c.refused(float64(n), reason)
	}
	for location, n := range now.RelayedTo {
		out <- c.relayed(float64(n), string(location))
	}
	for why, n := range snapshotOf(&c.live.relayReasons) {
		out <- c.reasons(float64(n), why)
	}
	for code := range grpcwire.NumCodes {
		if n := c.live.GRPCCalls[code].Load(); n > 0 {
			out <- c.grpc(float64(n), code.String())
		}
	}
	if p := c.live.Late.current.Load(); p != nil {
		out <- constHistogram(c.late, now.Late.Ages, p.ages.micros.Load())
	}
	if apis := c.live.apis.prune(c.opts.HasAPI); apis != nil {
		for k, a := range *apis {
			for i := range a.classes {
				if n := a.classes[i].Load(); n > 0 {
					out <- c.apiRequests(float64(n), k.location, k.api, className(i))
				}
			}
			out <- c.received(float64(a.in.Load()), k.location, k.api)
			out <- c.sent(float64(a.out.Load()), k.location, k.api)
			out <- a.latency.metric(c.apiSeconds, k.location, k.api)
		}
	}
	for _, n := range c.scalars {
		out <- n.metric(n.read(now))
	}
	c.collectServices(out)
}

func (c *collector) collectServices(out chan<- prometheus.Metric) {
	for name, p := range c.live.profiles.all {
		if name == "" || c.opts.HasProfile == nil || c.opts.HasProfile(name) { // "" has the hosts of no profile
			p.responses.collect(out, c.serviceRequests, c.serviceSeconds, string(name), c.opts.Location)
		}
	}
}

// constHistogram converts h to a Prometheus histogram with a bound at every second
// power of two from 256 µs to 19 hours. These coincide with bucket bounds of h, so the
// conversion is exact.
func constHistogram(d *prometheus.Desc, h Histogram, micros uint64) prometheus.Metric {
	bounds := map[float64]uint64{}
	seen, next := uint64(0), 0
	for bit := 8; bit < topBit; bit += 2 {
		bound := time.Duration(1<<bit) * time.Microsecond
		for ; next < len(h.Buckets) && BucketStart(next) < bound; next++ {
			seen += h.Buckets[next]
		}
		bounds[bound.Seconds()] = seen
	}
	return prometheus.MustNewConstHistogram(d, h.Count(), float64(micros)/1e6, bounds)
}
