package notify

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"meridian/configs"
	"meridian/internal/backoff"
)

// A sender without a majority is either the last survivor or cut off. A survivor reaches its receivers and
// pages immediately. A node that was cut off reaches them only when its network returns, and this file keeps
// it from then delivering what it believed about the other locations.

const (
	// slowConnect is the time after which a connection may have been waiting for the network to return.
	slowConnect = 2 * time.Second
	// contactDelay is how long other nodes may take to report once the network has returned.
	contactDelay = 15 * time.Second
	// recoveryDelay is how long health checks may take to recover after that.
	recoveryDelay = 45 * time.Second
)

var errReconnected = errors.New("the receiver has just become reachable")

// ownView returns the OwnView of a new message.
func (n *Notifier) ownView() string {
	if n.opts.LacksMajority() {
		return string(n.opts.Location)
	}
	return ""
}

// blamesOthers reports whether a notice of m announces a failure that a cut-off sender would wrongly see.
func (m *Message) blamesOthers(n Notice) bool {
	return m.OwnView != "" && n.State == begun && n.Location != m.OwnView
}

// postOwnView is like post, but waits for contactDelay if the receiver has just become reachable. That
// happens before other nodes report, so the connection is the only sign that the network has returned.
// The transport does not reuse connections.
func (n *Notifier) postOwnView(ctx context.Context, to *configs.Notification, id string, body []byte) (string, error) {
	_, failing := n.record().Failing[to.Name]
	start := time.Now()
	attempt, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	var wait atomic.Int64
	trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
		if failing || time.Since(start) >= slowConnect {
			wait.Store(int64(contactDelay - n.reachableFor(to.Name)))
		}
		if wait.Load() > 0 {
			abort(errReconnected)
			c.Conn.Close() // cancelling alone does not keep the request from being written
		}
	}}
	response, err := n.post(httptrace.WithClientTrace(attempt, trace), to, id, body)
	if !errors.Is(context.Cause(attempt), errReconnected) {
		return response, err
	}
	if !backoff.Sleep(ctx.Done(), time.Duration(wait.Load())) {
		return "", ctx.Err()
	}
	return n.post(ctx, to, id, body)
}

// reachability is a run of successful connections to a receiver.
type reachability struct{ first, last time.Time }

// reachableFor records a connection to a receiver, and returns for how long connections have succeeded.
// It outlives a delivery, so that one which is restarted does not wait again.
func (n *Notifier) reachableFor(receiver string) time.Duration {
	n.jobsMu.Lock()
	defer n.jobsMu.Unlock()
	r, now := n.reachable[receiver], time.Now()
	if now.Sub(r.last) > 2*contactDelay {
		r.first = now
	}
	n.reachable[receiver] = reachability{r.first, now}
	return now.Sub(r.first)
}

// reviewOwnViews checks the messages that were queued without a majority, once the sender has one. It
// discards the failures that have ended, and confirms those that outlast recoveryDelay. It returns the
// receivers that must wait.
func (n *Notifier) reviewOwnViews(all []configs.Notification) (held map[string]bool) {
	isDoubtful := func(m Message) bool { return slices.ContainsFunc(m.Notices, m.blamesOthers) }
	state := n.senderState()
	if !slices.ContainsFunc(state.Queue, isDoubtful) {
		n.rejoined = time.Time{}
		return nil
	}
	if n.opts.LacksMajority() {
		return nil
	}
	if n.rejoined.IsZero() {
		n.rejoined = time.Now()
	}
	held = map[string]bool{}
	var others []configs.Notification
	for i := range all {
		if m := state.next(all[i].Name); m != nil && slices.ContainsFunc(m.part(&all[i]), m.blamesOthers) {
			held[all[i].Name] = true
		} else {
			others = append(others, all[i])
		}
	}
	n.cancelExcept(others)
	if time.Since(n.rejoined) >= recoveryDelay || !state.hasOpenOwnView() {
		n.update((*record).settleOwnViews)
	}
	return held
}

// isOpen reports whether the problem of a notice is unresolved.
func (m *record) isOpen(n Notice) bool {
	return m.Open[n.key()].Incident == n.Incident || m.Open[n.key()+escalated].Incident == n.Incident
}

// hasOpenOwnView reports whether any failure that was queued without a majority is unresolved.
func (m *record) hasOpenOwnView() bool {
	return slices.ContainsFunc(m.Queue, func(q Message) bool {
		return slices.ContainsFunc(q.Notices, func(n Notice) bool { return q.blamesOthers(n) && m.isOpen(n) })
	})
}

// settleOwnViews turns own-view messages into ordinary ones, without the failures that have ended. Their
// ends stay queued, because an attempt may have arrived although it failed.
func (m *record) settleOwnViews() {
	for i := range m.Queue {
		q := &m.Queue[i]
		ended, kept := partition(q.Notices, func(n *Notice) bool { return q.blamesOthers(*n) && !m.isOpen(*n) })
		if len(ended) > 0 {
			q.ID, q.Notices = rand.Text(), kept
		}
		q.OwnView = ""
	}
	m.Queue = slices.DeleteFunc(m.Queue, func(q Message) bool { return len(q.Notices) == 0 })
}
