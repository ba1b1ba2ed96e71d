package stats

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/wire/grpcwire"
	"meridian/routing"
)

// collector exports the gateway's stats as metrics. To bound cardinality, label values
// are limited to outcomes, reasons, status classes, gRPC codes, and the plan's locations,
// profiles and APIs.
type collector struct {
	live     *Recorder
	opts     CollectorOptions
	requests *prometheus.Desc
	errors   *prometheus.Desc
	aborted  *prometheus.Desc
	seconds  *prometheus.Desc
	refused  *prometheus.Desc
	relayed  *prometheus.Desc
	reasons  *prometheus.Desc
	late     *prometheus.Desc
	grpc     *prometheus.Desc
	scalars  []scalarMetric

	// By location and API.
	apiRequests, apiSeconds, received, sent *prometheus.Desc

	// By profile and location.
	serviceRequests, serviceSeconds *prometheus.Desc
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
	desc *prometheus.Desc
	kind prometheus.ValueType
	read func(Counts) float64
}

// Collector returns the metrics of s and of o.Counts.
func (s *Recorder) Collector(o CollectorOptions) prometheus.Collector {
	api := []string{"location", "api"}
	return &collector{
		live: s, opts: o,
		requests: prometheus.NewDesc("meridian_gateway_requests_total", "Number of requests, by outcome.", []string{"outcome"}, nil),
		errors:   prometheus.NewDesc("meridian_gateway_request_errors_total", "Number of requests whose response had status 500 or above, or was interrupted by the gateway. Includes gRPC calls with an equivalent status.", []string{"outcome"}, nil),
		aborted:  prometheus.NewDesc("meridian_gateway_request_aborts_total", "Number of requests whose client disconnected before the end of the response.", []string{"outcome"}, nil),
		seconds:  prometheus.NewDesc("meridian_gateway_request_duration_seconds", "Time from the start of a request to the end of its response, excluding tunnels.", []string{"outcome"}, nil),
		refused:  prometheus.NewDesc("meridian_gateway_refused_requests_total", "Number of refused requests, by reason.", []string{"reason"}, nil),
		relayed:  prometheus.NewDesc("meridian_gateway_relayed_requests_total", "Number of requests relayed to another location, by the location that accepted them.", []string{"location"}, nil),
		reasons:  prometheus.NewDesc("meridian_gateway_relay_reasons_total", "Number of relayed requests, by the reason for relaying them.", []string{"reason"}, nil),
		grpc:     prometheus.NewDesc("meridian_gateway_grpc_calls_total", "Number of finished gRPC calls, by gRPC status code.", []string{"code"}, nil),
		late:     prometheus.NewDesc("meridian_gateway_late_request_age_seconds", "Time from when the location was last disabled to the arrival of each late request.", nil, nil),

		apiRequests: prometheus.NewDesc("meridian_gateway_api_requests_total", "Number of requests, by the location that served them, API and status class.", append(api[:2:2], "class"), nil),
		apiSeconds:  prometheus.NewDesc("meridian_gateway_api_request_duration_seconds", "Time from the start of a request to the end of its response, by location and API, excluding tunnels.", api, nil),
		received:    prometheus.NewDesc("meridian_gateway_received_bytes_total", "Bytes received from clients in request bodies and tunnels.", api, nil),
		sent:        prometheus.NewDesc("meridian_gateway_sent_bytes_total", "Bytes sent to clients in response bodies and tunnels.", api, nil),

		serviceRequests: prometheus.NewDesc("meridian_service_requests_total",
			"Number of requests that clients sent to this gateway, wherever they were served, by status class and result.",
			[]string{"profile", "location", "class", "result"}, nil),
		serviceSeconds: prometheus.NewDesc("meridian_service_request_duration_seconds",
			"Time from the start of a request to the end of its response, for requests with the result ok, excluding tunnels.",
			[]string{"profile", "location"}, nil),

		scalars: []scalarMetric{
			{prometheus.NewDesc("meridian_gateway_late_requests_total", "Number of requests that arrived while the location or node was disabled.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.LateTotal) }},
			{prometheus.NewDesc("meridian_gateway_connections", "Number of open connections.", nil, nil), prometheus.GaugeValue, func(c Counts) float64 { return float64(c.Connections) }},
			{prometheus.NewDesc("meridian_gateway_rejected_connections_total", "Number of connections rejected because the connection limit was reached.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.Rejected) }},
			{prometheus.NewDesc("meridian_gateway_proxy_header_errors_total", "Number of connections closed because their PROXY protocol header was invalid, late or from an untrusted address.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.ProxyHeaderErrors) }},
			{prometheus.NewDesc("meridian_gateway_tunnels", "Number of open WebSockets and other upgraded connections.", nil, nil), prometheus.GaugeValue, func(c Counts) float64 { return float64(c.Tunnels) }},
			{prometheus.NewDesc("meridian_gateway_tunnels_opened_total", "Number of WebSockets and other upgraded connections that have been opened.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.TunnelsEver) }},
			{prometheus.NewDesc("meridian_gateway_relays", "Number of in-flight requests that are being relayed to another node, including tunnels.", nil, nil), prometheus.GaugeValue, func(c Counts) float64 { return float64(c.Relays) }},
			{prometheus.NewDesc("meridian_gateway_connection_closes_total", "Number of connections that the gateway closed to move clients elsewhere.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.Closes) }},
			{prometheus.NewDesc("meridian_gateway_in_flight_requests", "Number of in-flight requests, including tunnels.", nil, nil), prometheus.GaugeValue, func(c Counts) float64 { return float64(c.InFlight) }},
			{prometheus.NewDesc("meridian_gateway_chatter_closed_connections_total", "Number of connections closed for sending too many control frames.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.ChatterClosed) }},
			{prometheus.NewDesc("meridian_gateway_reset_closed_connections_total", "Number of HTTP/2 connections closed for resetting most of their requests.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.ResetsClosed) }},
			{prometheus.NewDesc("meridian_gateway_access_log_dropped_total", "Number of access log lines dropped because the output could not keep up.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.LogDropped) }},
			{prometheus.NewDesc("meridian_gateway_panics_total", "Number of requests that ended in a recovered panic.", nil, nil), prometheus.CounterValue, func(c Counts) float64 { return float64(c.Panics) }},
		},
	}
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		c.requests, c.errors, c.aborted, c.seconds, c.refused, c.relayed, c.reasons, c.late, c.grpc,
		c.apiRequests, c.apiSeconds, c.received, c.sent, c.serviceRequests, c.serviceSeconds,
	} {
		out <- d
	}
	for _, n := range c.scalars {
		out <- n.desc
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(out chan<- prometheus.Metric) {
	now := c.opts.Counts()
	counter := func(d *prometheus.Desc, n uint64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	for name, o := range now.Outcomes {
		counter(c.requests, o.Requests, string(name))
		counter(c.errors, o.Errors, string(name))
		counter(c.aborted, o.Aborted, string(name))
		out <- c.live.outcomes[name].exported.metric(c.seconds, string(name))
	}
	for reason, n := range now.Refused {
		counter(c.refused, n, reason)
	}
	for location, n := range now.RelayedTo {
		counter(c.relayed, n, string(location))
	}
	for why, n := range snapshotOf(&c.live.relayReasons) {
		counter(c.reasons, n, why)
	}
	for code := range grpcwire.NumCodes {
		if n := c.live.GRPCCalls[code].Load(); n > 0 {
			counter(c.grpc, n, code.String())
		}
	}
	if p := c.live.Late.current.Load(); p != nil {
		out <- constHistogram(c.late, now.Late.Ages, p.ages.micros.Load())
	}
	if apis := c.live.apis.prune(c.opts.HasAPI); apis != nil {
		for k, a := range *apis {
			for i := range a.classes {
				if n := a.classes[i].Load(); n > 0 {
					counter(c.apiRequests, n, k.location, k.api, className(i))
				}
			}
			counter(c.received, a.in.Load(), k.location, k.api)
			counter(c.sent, a.out.Load(), k.location, k.api)
			out <- a.latency.metric(c.apiSeconds, k.location, k.api)
		}
	}
	for _, n := range c.scalars {
		out <- prometheus.MustNewConstMetric(n.desc, n.kind, n.read(now))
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
