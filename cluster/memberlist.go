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

// Timings of membership: timeouts that a link around the world meets, intervals
// of a local network, so that a failure is seen in 4 to 24 s and not in 30 to
// 180 as with memberlist's own values for wide areas.
const (
	probeInterval = time.Second
	// probeTimeout is when a node is also probed through other nodes and by a
	// stream. It is given up only after probeInterval. The rest of that interval
	// is enough for the two round trips of a stream, and for the other nodes to
	// report that they got no response either, where regions are 330 ms apart.
	probeTimeout  = 300 * time.Millisecond
	suspicionMult = 4
	suspicionMax  = 6 // times that, at most
	retransmit    = 8 // twice memberlist's own: a refutation must get through a fifth of loss
	gossipEvery   = 200 * time.Millisecond
	gossipTo      = 4 // nodes
	exchangeEvery = 30 * time.Second
	streamTimeout = 5 * time.Second // of a connection; several round trips and a loss

	// gossipToDead is how long dead members still get gossip, and are kept. A node
	// that is away for longer comes back by rejoining.
	gossipToDead = 30 * time.Second

	// reclaimAfter is how long a node must have been dead before another address
	// may use its name: long enough that a copy of a running node is refused,
	// short enough that a rebuilt node need not wait.
	reclaimAfter = 5 * time.Second

	packetSize = 1400 // bytes, with all of memberlist's own around them
)

// configure makes memberlist's configuration. It has no compression,
// and does not depend on the machine.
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

// delegate receives memberlist's callbacks. It only puts data into queues, and
// returns data that was prepared.
type delegate struct {
	balancer string // this node's load balancer
	members  *members
	in       *receiveQueue
	out      *broadcastQueue
	state    func() []byte // for an exchange of states
}

// NodeMeta implements memberlist.Delegate. The load balancer is announced along with the
// address, because it is needed to reach a node before its registration has arrived.
func (d *delegate) NodeMeta(int) []byte { return []byte(d.balancer) }

// NotifyMsg is memberlist.Delegate's.
func (d *delegate) NotifyMsg(b []byte) { d.in.put(bytes.Clone(b)) }

// GetBroadcasts is memberlist.Delegate's.
func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte { return d.out.next(overhead, limit) }

// LocalState is memberlist.Delegate's.
func (d *delegate) LocalState(bool) []byte { return d.state() }

// MergeRemoteState is memberlist.Delegate's.
func (d *delegate) MergeRemoteState(b []byte, _ bool) { d.in.put(bytes.Clone(b)) }

// libraryLog forwards memberlist's log, at most one line a second of each
// level. Lines below the log level are not even formatted.
func libraryLog(to *slog.Logger) *log.Logger {
	if !to.Enabled(context.Background(), slog.LevelError) {
		return log.New(io.Discard, "", 0)
	}
	return log.New(&lines{to: to, spare: map[slog.Level]*loglimit.Limiter{
		slog.LevelDebug: {}, slog.LevelInfo: {}, slog.LevelWarn: {}, slog.LevelError: {},
	}}, "", 0)
}

// lines is the writer behind memberlist's log.
type lines struct {
	to    *slog.Logger
	spare map[slog.Level]*loglimit.Limiter
}

func (l *lines) Write(b []byte) (int, error) {
	level, text := levelOf(b)
	if !l.to.Enabled(context.Background(), level) {
		return len(b), nil
	}
	if skipped, ok := l.spare[level].Allow(1, time.Second); ok {
		l.to.LogAttrs(context.Background(), level, "memberlist message", slog.String("text", text), slog.Int("lines_skipped", skipped))
	}
	return len(b), nil
}

// levelOf reads a line of the form "[WARN] memberlist: text". What memberlist
// logs as an error is mostly one of the other side.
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
