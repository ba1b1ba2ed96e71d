package latency

import (
	"context"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/members/nodereport"
	"meridian/routing/geo/rtt"
)

// maxLateReplies is how many replies can wait for the next round. Further ones wait
// in their goroutines, of which there is at most one for each node.
const maxLateReplies = 512

// learner runs the rounds while this node is the learner. All its fields belong to
// the goroutine that calls run.
type learner struct {
	s *Service

	calls   sync.WaitGroup
	pending map[cluster.NodeID]bool // nodes whose reply has not been received yet
	replies chan reply

	elected   cluster.NodeID // the last known learner
	lastRound time.Time
	lastEarly time.Time     // of the last round that a post brought forward
	earlyDue  bool          // a post is waiting for such a round
	offset    time.Duration // see clockOffset

	model *model // nil until this node has taken over
}

// model is an estimator and the version that it continues from.
type model struct {
	estimator Estimator
	base      nodereport.TableVersion
	pacer     pacer
	empty     bool // it has neither entries nor samples
	sampled   bool // it has samples that are not in the published table
	posted    bool // some of those were posted
}

func newLearner(s *Service) *learner {
	return &learner{s: s, pending: map[cluster.NodeID]bool{}, replies: make(chan reply, maxLateReplies)}
}

func (l *learner) run(ctx context.Context) {
	defer l.calls.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			timer.Reset(l.check(ctx))
		case p := <-l.s.posts:
			p.accepted <- l.accept(ctx, p.batch)
		case <-ctx.Done():
			return
		}
	}
}

// check runs a round if one is due, and returns the time until the next check.
func (l *learner) check(ctx context.Context) time.Duration {
	settings := l.s.o.Settings()
	nodes, acting := l.elect(settings)
	if !acting {
		return checkInterval
	}
	if l.model == nil || time.Since(l.lastRound) >= settings.Interval || l.earlyDue && l.startEarlyRound() {
		l.round(ctx, nodes, settings.Interval, nil)
	}
	return min(checkInterval, settings.Interval-time.Since(l.lastRound))
}

// elect finds out which node is the learner, and reports whether it is this one.
func (l *learner) elect(settings Settings) (nodes nodeList, acting bool) {
	if settings.enabled() {
		nodes = l.s.nodes()
		if node, known := nodes.learner(l.s.o.Owners); known {
			if l.elected != "" && l.elected != node.ID {
				l.s.o.Event(catalogue.LatencyLearnerChanged, "latency", "node %s now learns the latency table", node.Name)
			}
			l.elected, acting = node.ID, node.ID == l.s.o.Self
		}
	}
	if !acting {
		l.model = nil
	}
	l.s.learning.Store(acting)
	return nodes, acting
}

// round collects the samples of all nodes, adds them and a posted batch, which may be
// nil, to the estimator, and publishes the result. It reports false if it added nothing
// because this node lacks the newest table or a plan.
func (l *learner) round(ctx context.Context, nodes nodeList, interval time.Duration, posted *rtt.Batch) bool {
	l.lastRound, l.earlyDue = time.Now(), false
	if !l.s.catchUp(ctx, nodes) {
		return false
	}
	replies, inContact := l.collect(ctx, nodes, min(maxReplyWait, interval/2))
	senders := make(nodeList, len(replies)) // their versions are more recent than their reports
	for i := range replies {
		senders[i] = replies[i].node
	}
	if !l.s.catchUp(ctx, senders) {
		return false
	}
	l.offset = clockOffset(replies)
	current := l.s.current.Load()
	if l.model == nil || l.model.base != current.Version {
		l.model = &model{estimator: l.s.o.NewEstimator(current.table), base: current.Version, empty: current.table == nil}
	}

	var batches []*rtt.Batch
	for _, r := range replies {
		if r.batch.Len() > 0 && r.node.Table.Reset == current.Version.Reset {
			batches = append(batches, r.batch)
		}
	}
	if posted != nil {
		batches, l.model.posted = append(batches, posted), true
	}
	if l.model.empty && len(batches) == 0 {
		return true
	}
	conditions, ok := l.conditions(nodes)
	if !ok {
		return false
	}
	for _, batch := range batches {
		l.model.add(conditions, batch)
	}
	if table, due := l.step(conditions, current.table); due {
		l.publish(ctx, nodes, snapshotHeader{Version: nextVersion(current.Version, nodes, inContact), Published: conditions.Now.UTC()}, table)
	}
	return true
}

func (l *learner) conditions(nodes nodeList) (rtt.Conditions, bool) {
	return l.s.conditions(l.s.o.Now().Add(l.offset), nodes)
}

func (m *model) add(c rtt.Conditions, batch *rtt.Batch) {
	m.estimator.Add(c, batch)
	m.empty, m.sampled = false, true
}

// step returns the next table and whether to publish it. The estimator is only stepped
// when a table may be published, because it assumes that its moves take effect.
func (l *learner) step(c rtt.Conditions, current *rtt.Table) (next *rtt.Table, due bool) {
	now, m := time.Now(), l.model
	if l.s.o.Settings().holdsTable() || !m.pacer.mayPublish(now) {
		return nil, false
	}
	next = m.estimator.Step(c)
	if next == current || next.Len() == 0 && current.Len() == 0 {
		return nil, false
	}
	changed := m.sampled || next.Len() != current.Len()
	return next, m.posted || !next.SameRoutes(current) || changed && m.pacer.refreshDue(now)
}

func nextVersion(v nodereport.TableVersion, nodes nodeList, inContact int) nodereport.TableVersion {
	next := nodereport.TableVersion{Reset: v.Reset, Confirmed: v.Confirmed, Number: nodes.nextNumber(v)}
	if nodes.confirms(inContact) {
		next.Confirmed++
	}
	return next
}

// publish puts a table into service as a new version.
func (l *learner) publish(ctx context.Context, nodes nodeList, header snapshotHeader, table *rtt.Table) {
	if l.s.version() != l.model.base { // a reset or another learner's table has arrived meanwhile
		return
	}
	next, err := newSnapshot(header, table)
	if err != nil {
		l.s.o.Logger.Error("learned latency table not published", "error", err)
		l.model = nil // its moves have not taken effect
		return
	}
	if next.Version.Size <= smallTable {
		l.calls.Go(func() { l.s.push(ctx, nodes.peers(l.s.o.Self), next) })
	}
	_ = l.s.install(next) // a failure to save is logged, and does not keep the table from being used
	l.model.pacer.published(time.Now(), next.Version.Size)
	l.model.base, l.model.sampled, l.model.posted = next.Version, false, false
}
