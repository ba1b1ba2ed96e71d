package cluster

import (
	"bytes"
	"context"
	"io"
	"log"
	"log/slog"
	"time"

	"github.com/hashicorp/memberlist"

	"meridian/internal/loglimit"
)

// Settings for memberlist. The timeouts are long enough for intercontinental links, while probes
// and gossip are as frequent as on a LAN. A failure is detected in 4 to 24 s, compared with 30 to
// 180 s for memberlist's WAN defaults.
const (
	probeInterval = time.Second
	// probeTimeout is how long memberlist waits for a reply to a UDP ping. It then retries over TCP
	// and through other nodes. The value is short so that those retries finish within
	// probeInterval, even with a round-trip time of 330 ms.
	probeTimeout  = 300 * time.Millisecond
	suspicionMult = 4
	suspicionMax  = 6 // ratio of the longest to the shortest suspicion timeout
	retransmit    = 8 // twice the default, so that a live node can refute a suspicion despite 20% packet loss
	gossipEvery   = 200 * time.Millisecond
	gossipTo      = 4 // number of nodes to gossip to in each interval
	exchangeEvery = 30 * time.Second
	streamTimeout = 5 * time.Second // allows several round trips and one retransmission

	// gossipToDead is how long memberlist keeps sending gossip to a dead member. A node that is
	// away for longer must rejoin.
	gossipToDead = 30 * time.Second

	// reclaimAfter is how long a node must have been dead before its name may be used from another
	// address. A clone of a running node is therefore rejected, but a rebuilt node can join
	// quickly.
	reclaimAfter = 5 * time.Second

	packetSize = 1400 // bytes, including memberlist's overhead
)

// configure builds memberlist's configuration. It disables compression and ignores the host's DNS
// settings.
func configure(o Options, d *delegate, t *transport, ring *KeyRing, log *slog.Logger) *memberlist.Config {
	c := memberlist.DefaultWANConfig()
	c.Name = string(o.Identity.ID())
	c.Label = o.Label
	c.Transport = t
	c.BindPort, c.AdvertisePort = int(t.advertise.Port()), int(t.advertise.Port())
	c.TCPTimeout = streamTimeout
	c.ProbeInterval, c.ProbeTimeout = probeInterval, probeTimeout
	c.SuspicionMaxTimeoutMult = suspicionMax
	c.SuspicionMult, c.RetransmitMult = suspicionMult, retransmit
	c.GossipInterval, c.GossipNodes = gossipEvery, gossipTo
	c.GossipToTheDeadTime, c.DeadNodeReclaimTime = gossipToDead, reclaimAfter
	c.PushPullInterval = exchangeEvery
	c.EnableCompression = false
	c.Keyring = ring.library
	c.UDPBufferSize = packetSize
	c.DNSConfigPath = ""
	c.Delegate, c.Events, c.Alive, c.Ping = d, d.members, d.members, d.members
	c.LogOutput, c.Logger = nil, libraryLog(log)
	return c
}

// delegate receives memberlist's callbacks. To avoid blocking, it only queues input and returns
// precomputed output.
type delegate struct {
	balancer string // this node's load balancer
	members  *members
	in       *receiveQueue
	out      *broadcastQueue
	state    func() []byte // returns the payload for memberlist's periodic state exchange (push/pull)
}

// NodeMeta implements memberlist.Delegate. It announces this node's load balancer, so that peers
// can connect before they have received the node's registration.
func (d *delegate) NodeMeta(int) []byte { return []byte(d.balancer) }

// NotifyMsg implements memberlist.Delegate.
func (d *delegate) NotifyMsg(b []byte) { d.in.put(bytes.Clone(b)) }

// GetBroadcasts implements memberlist.Delegate.
func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte { return d.out.next(overhead, limit) }

// LocalState implements memberlist.Delegate.
func (d *delegate) LocalState(bool) []byte { return d.state() }

// MergeRemoteState implements memberlist.Delegate.
func (d *delegate) MergeRemoteState(b []byte, _ bool) { d.in.put(bytes.Clone(b)) }

// libraryLog returns a logger for memberlist that forwards at most one line per second for each log
// level. Lines below the configured level are discarded.
// The lines name nodes by ID, which "meridian nodes -o json" shows.
func libraryLog(to *slog.Logger) *log.Logger {
	if !to.Enabled(context.Background(), slog.LevelError) {
		return log.New(io.Discard, "", 0)
	}
	return log.New(&logWriter{to: to, limiters: map[slog.Level]*loglimit.Limiter{
		slog.LevelDebug: {}, slog.LevelInfo: {}, slog.LevelWarn: {}, slog.LevelError: {},
	}}, "", 0)
}

// logWriter is the writer behind memberlist's log.
type logWriter struct {
	to       *slog.Logger
	limiters map[slog.Level]*loglimit.Limiter
}

func (l *logWriter) Write(b []byte) (int, error) {
	level, text := levelOf(b)
	if !l.to.Enabled(context.Background(), level) {
		return len(b), nil
	}
	if skipped, ok := l.limiters[level].Allow(1, time.Second); ok {
		l.to.LogAttrs(context.Background(), level, "memberlist message", slog.String("text", text), slog.Int("lines_skipped", skipped))
	}
	return len(b), nil
}

// levelOf parses a line such as "[WARN] memberlist: text". Errors become warnings, because they are
// usually caused by the remote node.
func levelOf(b []byte) (slog.Level, string) {
	mark, text, found := bytes.Cut(bytes.TrimSpace(b), []byte("] "))
	if !found {
		return slog.LevelDebug, string(b)
	}
	text = bytes.TrimPrefix(text, []byte("memberlist: "))
	switch string(mark) {
	case "[INFO":
		return slog.LevelInfo, string(text)
	case "[WARN", "[ERR", "[ERROR":
		return slog.LevelWarn, string(text)
	}
	return slog.LevelDebug, string(text)
}
