package plans

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/current/safety"
	"meridian/node/members"
	"meridian/node/members/rpc"
)

const (
	// peerCompileTimeout is how long other nodes may take to compile a plan.
	peerCompileTimeout = 20 * time.Second
	// rollCallTimeout is how long other nodes may take to show that they are running.
	rollCallTimeout = 2 * time.Second
	// lostRetryDelay is the least time between losing a node and sending it the same plan again.
	lostRetryDelay = 10 * time.Second
)

// compileResponse is the response to callCompile.
type compileResponse struct {
	peerRejection
	Crashed bool `json:"crashed,omitempty"` // the node did not try the plan, because it has died on it before
}

// lostNodes are the nodes that were lost while they checked a plan. They hold that plan even
// if they stay down, because it may be the cause.
type lostNodes struct {
	hash   string
	nodes  map[cluster.NodeID]bool
	trials int // that have lost a node
	at     time.Time
}

// check runs the safety checks on g, and has the other nodes compile it. A dry run does the latter
// even if a safety check fails.
func (pl *Plans) check(ctx context.Context, before *current.Live, g *current.Generation, bypass []string, dryRun bool) *HeldPlan {
	running := pl.rollCall(ctx) // first, because the safety checks send the plan to other nodes too
	held := &HeldPlan{At: time.Now(), Version: g.Version, Dangers: pl.runSafetyChecks(ctx, before, g, bypass, dryRun)}
	if len(held.Dangers) > 0 && !dryRun {
		return held
	}
	var lost map[cluster.NodeID]bool
	held.Rejections, lost = pl.compileOnPeers(ctx, g, running)
	if err := pl.checkProbeValues(before.GenerationOrNil(), g); err != nil && len(held.Rejections) == 0 {
		held.Rejections = []peerRejection{{Node: pl.heads.ID(), Name: pl.opts.Node, Problems: problemsOf(err)}}
	}
	isActive := before != nil && !before.Provisional() && before.Version.Hash == g.Version.Hash // as in a promotion
	if ctx.Err() != nil || isActive || slices.Contains(bypass, catalogue.CheckNodeLost) {
		return held
	}
	pl.rememberLost(g.Version.Hash, lost, running)
	if len(lost) > 0 {
		held.Dangers = append(held.Dangers, pl.lostViolation(lost))
	}
	return held
}

// rollCall returns the other nodes that respond. Gossip takes seconds to notice that one is down.
func (pl *Plans) rollCall(ctx context.Context) map[cluster.NodeID]bool {
	ctx, cancel := context.WithTimeout(ctx, rollCallTimeout)
	defer cancel()
	peers := pl.members.Reachable()
	_, errs := rpc.Each(peers, func(peer members.Registration) (rpc.None, error) {
		return callPing.Call(ctx, pl.opts.RPC.CallAlive, peer.ID, rpc.None{})
	})
	running := map[cluster.NodeID]bool{}
	for i, err := range errs {
		if _, responded := errors.AsType[*cluster.RemoteError](err); err == nil || responded {
			running[peers[i].ID] = true
		}
	}
	return running
}

// compileOnPeers sends a plan to every reachable node to compile, and returns the problems that
// they report. lost holds the nodes that were running before they got the plan, now or in an earlier
// attempt, and have not compiled it. Each node caches the compiled plan, so that applying it later is quick.
func (pl *Plans) compileOnPeers(
	ctx context.Context, g *current.Generation, running map[cluster.NodeID]bool,
) (rejections []peerRejection, lost map[cluster.NodeID]bool) {
	lost = maps.Clone(running)
	if earlier := pl.lost.Load(); earlier != nil && earlier.hash == g.Version.Hash {
		maps.Copy(lost, earlier.nodes)
	}
	defer pl.dropDeparted(lost)
	peers := pl.members.Reachable()
	if len(peers) == 0 {
		return nil, lost
	}
	body, err := g.Bundle.Encode()
	if err != nil {
		return []peerRejection{{Node: pl.heads.ID(), Name: pl.opts.Node, Problems: problemsOf(err)}}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerCompileTimeout)
	defer cancel()
	replies, errs := rpc.Each(peers, func(peer members.Registration) (compileResponse, error) {
		return callCompile.Call(ctx, pl.opts.RPC.CallAlive, peer.ID, body)
	})
	for i, r := range replies {
		r.Node, r.Name = peers[i].ID, peers[i].Name
		switch {
		case errs[i] != nil:
			pl.log.Warn("plan not checked by peer", "serial", g.Version.Seq, "peer", r.Name, "error", errs[i])
			if wasNotTried(errs[i]) {
				delete(lost, r.Node)
			}
		case r.Crashed:
			lost[r.Node] = true
		case len(r.Problems) > 0:
			locateProblems(r.Problems, g.Bundle)
			rejections = append(rejections, r.peerRejection)
			fallthrough
		default:
			delete(lost, r.Node)
		}
	}
	return rejections, lost
}

// wasNotTried reports whether a call failed without the plan reaching the node's compiler.
func wasNotTried(err error) bool {
	remote, responded := errors.AsType[*cluster.RemoteError](err)
	if responded {
		return remote.Kind == cluster.RemoteBusy || remote.Kind == cluster.RemoteUnknown
	}
	return errors.Is(err, cluster.ErrTooLarge)
}

// dropDeparted removes the nodes that are shutting down or have been forgotten.
func (pl *Plans) dropDeparted(nodes map[cluster.NodeID]bool) {
	gossip, others := pl.members.Gossip(), pl.members.Others()
	maps.DeleteFunc(nodes, func(id cluster.NodeID, _ bool) bool {
		active := func(r members.Registration) bool { return r.ID == id && r.State != intent.Leaving }
		return gossip[id].State == cluster.Left || !slices.ContainsFunc(others, active)
	})
}

// rememberLost records the result of compileOnPeers.
func (pl *Plans) rememberLost(hash string, nodes, running map[cluster.NodeID]bool) {
	next := &lostNodes{hash: hash, nodes: nodes, at: time.Now()}
	if earlier := pl.lost.Load(); earlier != nil && earlier.hash == hash {
		next.trials = earlier.trials
	} else if len(nodes) == 0 {
		return
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(nodes)), func(id cluster.NodeID) bool { return running[id] }) {
		next.trials++
	}
	pl.lost.Store(next)
}

func (pl *Plans) lostViolation(lost map[cluster.NodeID]bool) safety.Violation {
	var names []string
	for id := range lost {
		names = append(names, "node "+pl.members.NameOf(id))
	}
	slices.Sort(names)
	return safety.Violation{Rule: catalogue.CheckNodeLost, Text: fmt.Sprintf(
		"%s died or stopped responding while checking this plan, which may need too much memory. "+
			"If the plan was not the cause, repeat the command with --bypass %s --reason WHY, or apply the file with those flags",
		strings.Join(names, " and "), catalogue.CheckNodeLost)}
}

// retryAfterLoss reloads a service document that is held because of lost nodes, when those are back.
// It does so once, because a node of an earlier release would die on every attempt.
func (pl *Plans) retryAfterLoss() {
	lost, h, l := pl.lost.Load(), pl.held.Load(), pl.current.Load()
	if lost == nil || lost.trials >= maxCrashes || time.Since(lost.at) < lostRetryDelay {
		return
	}
	if l == nil || l.Rejected == "" || !h.isHeldBy(catalogue.CheckNodeLost) || !pl.IsPrimary() {
		return
	}
	missing, gossip := maps.Clone(lost.nodes), pl.members.Gossip()
	pl.dropDeparted(missing)
	maps.DeleteFunc(missing, func(id cluster.NodeID, _ bool) bool { return gossip[id].State == cluster.Alive })
	if len(missing) == 0 {
		pl.rememberLost(lost.hash, lost.nodes, nil) // delays the next attempt if this one does not reach the other nodes
		_, _ = pl.Reload(pl.group.Context())        // Reload reports the error itself
	}
}

// locateProblems maps the problems that a peer found to positions in the author's
// files. The peer has only the canonical form of the document.
func locateProblems(found []documentProblem, plan *configs.Bundle) {
	for i := range found {
		if p := &found[i]; p.File == current.ProposedFile {
			p.File, p.Line, p.Column = plan.Place(p.Path)
		}
	}
}

// handleCompile handles callCompile. It compiles a plan for the primary, and caches the
// result until the plan is announced.
func (pl *Plans) handleCompile(_ context.Context, writer cluster.NodeID, body []byte) (compileResponse, error) {
	g, err := pl.compiler.CompileProposed(body, pl.current.Load().GenerationOrNil())
	if err == nil {
		err = cmp.Or(pl.checkPrimaryTrusted(g, writer), pl.checkProbeValues(pl.current.Load().GenerationOrNil(), g))
	}
	if err != nil {
		return compileResponse{peerRejection: peerRejection{Problems: problemsOf(err)}, Crashed: isCrashError(err)}, nil
	}
	pl.precompiled.Store(g)
	return compileResponse{}, nil
}
