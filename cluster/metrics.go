package cluster

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics holds the gossip metrics. Label values are limited to constants, record kinds and member
// IDs.
type metrics struct {
	refused        *prometheus.CounterVec // traffic rejected by the guard, by path and reason
	refusedRecords *prometheus.CounterVec // envelopes and records, by reason
	merged         *prometheus.CounterVec // records that changed something, by kind
	sent           *prometheus.CounterVec // messages in packets, by kind
	joins          *prometheus.CounterVec // attempts, by result
	sendErrors     prometheus.Counter
	collector      *gossipCollector
}

func counter(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
}

func newMetrics(g *gossip) *metrics {
	return &metrics{
		refused: counter("meridian_cluster_gossip_refused_total",
			"Gossip packets and streams rejected, by path and reason: label, key, plain, size, compressed, malformed, flood, broken.", "path", "reason"),
		refusedRecords: counter("meridian_cluster_records_refused_total", "Replicated records rejected, by reason.", "reason"),
		merged:         counter("meridian_cluster_records_merged_total", "New replicated records merged on this node, by kind.", "kind"),
		sent:           counter("meridian_cluster_messages_sent_total", "Gossip messages sent in packets, by type.", "type"),
		joins:          counter("meridian_cluster_joins_total", "Attempts to join a node that is not a live member, by result.", "result"),
		sendErrors: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "meridian_cluster_packet_errors_total", Help: "Packets that could not be sent.",
		}),
		collector: newGossipCollector(g),
	}
}

func (m *metrics) register(r prometheus.Registerer) error {
	if r == nil {
		return nil
	}
	return errors.Join(r.Register(m.refused), r.Register(m.refusedRecords), r.Register(m.merged),
		r.Register(m.sent), r.Register(m.joins), r.Register(m.sendErrors), r.Register(m.collector))
}

func (m *metrics) failedSend(err error) {
	if err != nil {
		m.sendErrors.Inc()
	}
}

func (m *metrics) joined(err error) {
	if err != nil {
		m.joins.WithLabelValues("failed").Inc()
		return
	}
	m.joins.WithLabelValues("ok").Inc()
}

// messageType returns the metric label for a memberlist message type.
func messageType(kind byte) string {
	switch kind {
	case wirePing, wireIndirectPing:
		return "ping"
	case wireAck, wireNack:
		return "ack"
	case wireSuspect:
		return "suspect"
	case wireAlive:
		return "alive"
	case wireDead:
		return "dead"
	}
	return "user"
}

// gossipCollector reads membership and queue metrics at scrape time.
type gossipCollector struct {
	g          *gossip
	members    *prometheus.Desc
	broken     *prometheus.Desc
	awareness  *prometheus.Desc
	suspicions *prometheus.Desc
	failures   *prometheus.Desc
	depth      *prometheus.Desc
	limit      *prometheus.Desc
	dropped    *prometheus.Desc
}

func newGossipCollector(g *gossip) *gossipCollector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, nil)
	}
	return &gossipCollector{
		g:          g,
		members:    desc("meridian_cluster_members", "Cluster members known to gossip, this node included, by state.", "state"),
		broken:     desc("meridian_cluster_packets_broken", "1 for each live member that UDP packets do not reach, by failure: unreachable, one_way.", "node", "how"),
		awareness:  desc("meridian_cluster_awareness", "Memberlist's health score for this node. 0 is healthy; higher values mean that the node responds slowly."),
		suspicions: desc("meridian_cluster_suspicions_total", "Members that became suspect."),
		failures:   desc("meridian_cluster_failures_total", "Members that failed without leaving."),
		depth:      desc("meridian_cluster_queue_depth", "Entries waiting in a gossip queue.", "queue"),
		limit:      desc("meridian_cluster_queue_limit", "Capacity of a gossip queue.", "queue"),
		dropped:    desc("meridian_cluster_queue_dropped_total", "Entries dropped from a gossip queue.", "queue"),
	}
}

// Describe implements prometheus.Collector.
func (v *gossipCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{v.members, v.broken, v.awareness, v.suspicions, v.failures, v.depth, v.limit, v.dropped} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (v *gossipCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, n int, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(n), labels...)
	}
	count := func(d *prometheus.Desc, n int, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	states := map[MemberState]int{Alive: 0, Suspect: 0, Dead: 0, Left: 0}
	registered := map[NodeID]bool{}
	for _, p := range v.g.o.Roster() {
		registered[p.ID] = true
	}
	for _, m := range v.g.members.list() {
		if m.State.Live() || registered[m.ID] { // skip dead members that have been removed from the cluster
			states[m.State]++
		}
		if m.UDP == udpUnreachable || m.UDP == udpOneWay {
			gauge(v.broken, 1, string(m.ID), m.UDP)
		}
	}
	for state, n := range states {
		gauge(v.members, n, string(state))
	}
	gauge(v.awareness, v.g.awareness())
	suspicions, failures := v.g.members.counts()
	count(v.suspicions, suspicions)
	count(v.failures, failures)
	for _, q := range v.g.queues() {
		gauge(v.depth, q.depth, q.name)
		gauge(v.limit, q.limit, q.name)
		count(v.dropped, q.dropped, q.name)
	}
}

// queueStats holds the metrics of one queue.
type queueStats struct {
	name                  string
	depth, limit, dropped int
}

func (g *gossip) queues() []queueStats {
	in, lost := g.in.depth()
	out, late := g.out.depth()
	post, undelivered := g.streamQueues.depth()
	return []queueStats{
		{"inbox", in, maxReceived, lost},
		{"outbox", out, maxBroadcasts, late},
		{"courier_bytes", post, sendQueueBytes, undelivered},
	}
}

// streamMetrics are the metrics of peer streams. All labels are constants.
type streamMetrics struct {
	calls   *prometheus.CounterVec // outgoing calls, by result
	seconds prometheus.Histogram   // duration of outgoing calls that got a response
	served  *prometheus.CounterVec // incoming calls, by result
	refused *prometheus.CounterVec // connections, by reason
	dialled *prometheus.CounterVec // connections, by protocol
	relays  prometheus.GaugeFunc
}

func newStreamMetrics(openRelays func() int) *streamMetrics {
	return &streamMetrics{
		calls: counter("meridian_cluster_calls_total",
			"Calls made to other nodes, by result: ok, refused (the remote handler returned an error), failed.", "result"),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "meridian_cluster_call_duration_seconds", Help: "Duration of calls to other nodes.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}),
		served: counter("meridian_cluster_calls_served_total",
			"Calls from other nodes handled by this node, by result: ok, or the kind of error.", "result"),
		refused: counter("meridian_cluster_streams_refused_total",
			"Peer connections rejected or closed, by reason: crowded, untrusted, handshake, malformed, busy, unserved.", "reason"),
		dialled: counter("meridian_cluster_streams_dialled_total",
			"Peer connections opened by this node, by protocol.", "protocol"),
		relays: prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "meridian_cluster_relay_connections", Help: "Open relay connections from other nodes.",
		}, func() float64 { return float64(openRelays()) }),
	}
}

func (m *streamMetrics) register(r prometheus.Registerer) error {
	if r == nil {
		return nil
	}
	return errors.Join(
		r.Register(m.calls), r.Register(m.seconds), r.Register(m.served),
		r.Register(m.refused), r.Register(m.dialled), r.Register(m.relays),
	)
}

func (m *streamMetrics) refuse(reason string) { m.refused.WithLabelValues(reason).Inc() }

// offered takes the result of relays.offer and, if the relay connection was refused, counts the
// refusal.
func (m *streamMetrics) offered(greeting byte) {
	switch greeting {
	case greetBusy:
		m.refuse("busy")
	case greetUnserved:
		m.refuse("unserved")
	}
}
