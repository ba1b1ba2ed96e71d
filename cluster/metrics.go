package cluster

import (
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
)

// metrics holds the gossip metrics. Label values are limited to constants, record kinds and member
// IDs.
type metrics struct {
	scrape.Collector
	refused        *prometheus.CounterVec // traffic rejected by the guard, by path and reason
	refusedRecords *prometheus.CounterVec // envelopes and records, by reason
	merged         *prometheus.CounterVec // records that changed something, by kind
	sent           *prometheus.CounterVec // messages in packets, by kind
	joins          *prometheus.CounterVec // attempts, by result
	sendErrors     prometheus.Counter
}

func newMetrics(g *gossip) *metrics {
	m := &metrics{}
	m.refused = m.CounterVec("meridian_cluster_gossip_refused_total",
		"Gossip packets and streams rejected, by path and reason: "+
			"label, key, plain, size, compressed, malformed, flood, broken.", "path", "reason")
	m.refusedRecords = m.CounterVec("meridian_cluster_records_refused_total",
		"Replicated records rejected, by reason.", "reason")
	m.merged = m.CounterVec("meridian_cluster_records_merged_total",
		"New replicated records merged on this node, by kind.", "kind")
	m.sent = m.CounterVec("meridian_cluster_messages_sent_total", "Gossip messages sent in packets, by type.", "type")
	m.joins = m.CounterVec("meridian_cluster_joins_total",
		"Attempts to join a node that is not a live member, by result.", "result")
	m.sendErrors = m.CounterVec("meridian_cluster_packet_errors_total", "Packets that could not be sent.").WithLabelValues()
	m.Read = g.stateMetrics(&m.Collector)
	return m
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

// stateMetrics declares the metrics of members and queues, and returns the function that reads them.
func (g *gossip) stateMetrics(c *scrape.Collector) func(chan<- prometheus.Metric) {
	members := c.Gauge("meridian_cluster_members", "Cluster members known to gossip, this node included, by state.", "state")
	broken := c.Gauge("meridian_cluster_packets_broken",
		"1 for each live member that UDP packets do not reach, by failure: unreachable, one_way.", "node", "how")
	awareness := c.Gauge("meridian_cluster_awareness",
		"Memberlist's health score for this node. 0 is healthy; higher values mean that the node responds slowly.")
	suspicions := c.Counter("meridian_cluster_suspicions_total", "Members that became suspect.")
	failures := c.Counter("meridian_cluster_failures_total", "Members that failed without leaving.")
	depth := c.Gauge("meridian_cluster_queue_depth", "Entries waiting in a gossip queue.", "queue")
	limit := c.Gauge("meridian_cluster_queue_limit", "Capacity of a gossip queue.", "queue")
	dropped := c.Counter("meridian_cluster_queue_dropped_total", "Entries dropped from a gossip queue.", "queue")
	return func(ch chan<- prometheus.Metric) {
		states := map[MemberState]float64{Alive: 0, Suspect: 0, Dead: 0, Left: 0}
		registered := map[NodeID]bool{}
		for _, p := range g.o.Roster() {
			registered[p.ID] = true
		}
		for _, m := range g.members.list() {
			if m.State.Live() || registered[m.ID] { // skip dead members that have been removed from the cluster
				states[m.State]++
			}
			if m.UDP == udpUnreachable || m.UDP == udpOneWay {
				ch <- broken(1, string(m.ID), m.UDP)
			}
		}
		for state, n := range states {
			ch <- members(n, string(state))
		}
		suspected, failed := g.members.counts()
		ch <- suspicions(float64(suspected))
		ch <- failures(float64(failed))
		ch <- awareness(float64(g.awareness()))
		queue := func(name string, capacity float64, read func() (int, int)) {
			waiting, lost := read()
			ch <- depth(float64(waiting), name)
			ch <- limit(capacity, name)
			ch <- dropped(float64(lost), name)
		}
		queue("inbox", maxReceived, g.in.depth)
		queue("outbox", maxBroadcasts, g.out.depth)
		queue("courier_bytes", sendQueueBytes, g.streamQueues.depth)
	}
}

// streamMetrics are the metrics of peer streams. All labels are constants.
type streamMetrics struct {
	scrape.Collector
	calls   *prometheus.CounterVec // outgoing calls, by result
	seconds prometheus.Histogram   // duration of outgoing calls that got a response
	served  *prometheus.CounterVec // incoming calls, by result
	refused *prometheus.CounterVec // connections, by reason
	dialled *prometheus.CounterVec // connections, by protocol
}

func newStreamMetrics(openRelays func() int) *streamMetrics {
	m := &streamMetrics{}
	m.calls = m.CounterVec("meridian_cluster_calls_total",
		"Calls made to other nodes, by result: ok, refused (the remote handler returned an error), failed.", "result")
	m.seconds = m.Histogram("meridian_cluster_call_duration_seconds", "Duration of calls to other nodes.",
		.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10)
	m.served = m.CounterVec("meridian_cluster_calls_served_total",
		"Calls from other nodes handled by this node, by result: ok, or the kind of error.", "result")
	m.refused = m.CounterVec("meridian_cluster_streams_refused_total",
		"Peer connections rejected or closed, by reason: crowded, untrusted, handshake, malformed, busy, unserved.", "reason")
	m.dialled = m.CounterVec("meridian_cluster_streams_dialled_total",
		"Peer connections opened by this node, by protocol.", "protocol")
	relays := m.Gauge("meridian_cluster_relay_connections", "Open relay connections from other nodes.")
	m.Read = func(ch chan<- prometheus.Metric) { ch <- relays(float64(openRelays())) }
	return m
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
