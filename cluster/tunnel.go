package cluster

import (
	"context"
	"maps"
	"net"
	"time"

	"meridian/internal/backoff"
)

const (
	// tunnelHeartbeat is the interval between keep-alive bytes on a gossip tunnel. TCP alone cannot
	// detect a dead peer, because a proxying load balancer keeps acknowledging data.
	tunnelHeartbeat = 500 * time.Millisecond
	tunnelSilence   = 2 * time.Second

	tunnelIdle  = time.Minute // idle time after which a tunnel is closed
	tunnelRetry = time.Second // pause after a tunnel could not be opened

	tunnelFailureAge = time.Minute // how long a failure to open a tunnel is reported
)

// tunnelFailure is a failed attempt to open a tunnel.
type tunnelFailure struct {
	err error
	at  time.Time
}

func (f tunnelFailure) expired() bool { return time.Since(f.at) > tunnelFailureAge }

// LoadBalancerError returns the error of the latest attempt to send gossip through a load
// balancer. It returns nil if that attempt succeeded or was not recent.
func (c *Cluster) LoadBalancerError(balancer string) error {
	r := c.streams.router
	r.mu.Lock()
	defer r.mu.Unlock()
	if f := r.failed[balancer]; !f.expired() {
		return f.err
	}
	return nil
}

// recordTunnel stores the result of an attempt to open a tunnel.
func (r *router) recordTunnel(balancer string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.failed, func(name string, f tunnelFailure) bool { return name == balancer || f.expired() })
	if err != nil {
		r.failed[balancer] = tunnelFailure{err, time.Now()}
	}
}

// packetTunnel carries gossip packets over TCP to the nodes behind one load balancer.
type packetTunnel struct {
	frames chan []byte
	cancel context.CancelFunc
}

// sendPacket queues a packet for a node behind a load balancer, and opens a tunnel if there
// is none. Like UDP, it drops packets rather than block.
func (r *router) sendPacket(balancer string, to NodeID, packet []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	t := r.tunnels[balancer]
	if t == nil {
		ctx, cancel := context.WithCancel(context.Background())
		t = &packetTunnel{frames: make(chan []byte, packetQueue), cancel: cancel}
		r.tunnels[balancer] = t
		r.running.Go(func() { r.runTunnel(ctx, balancer, t) })
	}
	select {
	case t.frames <- packetFrame(to, packet):
	default:
	}
}

func (r *router) runTunnel(ctx context.Context, balancer string, t *packetTunnel) {
	defer func() {
		t.cancel()
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.tunnels, balancer)
	}()
	conn, err := r.dialBalancer(ctx, balancer, forwardRequest{service: forwardPackets})
	r.recordTunnel(balancer, err)
	if err != nil {
		if skipped, ok := r.failures.Allow(1, 10*time.Second); ok && ctx.Err() == nil {
			r.log.Warn("cluster load balancer unreachable", "address", balancer, "error", err, "lines_skipped", skipped)
		}
		backoff.Sleep(ctx.Done(), tunnelRetry)
		return
	}
	defer conn.Close()
	OnRetire(conn, t.cancel)
	r.running.Go(func() {
		awaitSilence(conn)
		discardOnClose(conn)
		conn.Close() // interrupts a blocked write
		t.cancel()
	})
	t.write(ctx, conn)
}

// write sends the queued frames until the tunnel fails, is idle or is canceled.
func (t *packetTunnel) write(ctx context.Context, conn net.Conn) {
	idle := time.NewTimer(tunnelIdle)
	defer idle.Stop()
	for {
		select {
		case frame := <-t.frames:
			_ = conn.SetWriteDeadline(time.Now().Add(tunnelSilence)) // if this fails, so does the write
			if _, err := conn.Write(frame); err != nil {
				return
			}
			idle.Reset(tunnelIdle)
		case <-idle.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// awaitSilence discards the keep-alive bytes of a tunnel. It returns when none has arrived for the
// duration tunnelSilence, or when the connection fails.
func awaitSilence(conn net.Conn) {
	var b [16]byte
	for conn.SetReadDeadline(time.Now().Add(tunnelSilence)) == nil {
		if _, err := conn.Read(b[:]); err != nil {
			return
		}
	}
}
