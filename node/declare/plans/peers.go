package plans

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/declare/plans/crashloop"
	"meridian/node/declare/plans/primary"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// peerCompiler has other nodes compile a plan before it is committed, and compiles plans for them.
type peerCompiler struct {
	o    *Options
	role *primary.Role

	lost        atomic.Pointer[lostNodes]
	precompiled atomic.Pointer[snapshot.Generation] // the last plan compiled at the primary's request
}

const (
	// peerCompileTimeout is how long other nodes may take to compile a plan.
	peerCompileTimeout = 20 * time.Second
	// rollCallTimeout is how long other nodes may take to show that they are running.
	rollCallTimeout = 2 * time.Second
	// lostRetryDelay is the least time between losing a node and sending it the same plan again.
	lostRetryDelay = 10 * time.Second
)

// RPC methods for checking a plan.
const (
	callCompile rpc.Method[[]byte, compileResponse] = "compile"   // compile a plan
	callPing    rpc.Method[rpc.None, rpc.None]      = "plan.ping" // any response, even an error, shows that a node is running
)

// compileResponse is the response to callCompile.
type compileResponse struct {
	api.PlanRefusal
	Crashed bool `json:"crashed,omitempty"` // the node did not try the plan, because it has died on it before
}

// lostNodes are the nodes that were lost while they checked a plan. They hold that plan even
// if they stay down, because it may be the cause.
type lostNodes struct {
	hash     string
	nodes    map[cluster.NodeID]bool
	attempts int // number of checks of this plan that have lost a node
	at       time.Time
}

// rollCall returns the other nodes that respond. Gossip takes seconds to notice that one is down, and
// never notices one that only other nodes reach, so those that time out go on the skip list of ctx.
func (pc *peerCompiler) rollCall(ctx context.Context) map[cluster.NodeID]bool {
	ctx, cancel := context.WithTimeout(ctx, rollCallTimeout)
	defer cancel()
	peers, start := pc.o.Members.Reachable(), time.Now()
	_, errs := rpc.Each(peers, func(peer members.Registration) (rpc.None, error) {
		return callPing.Call(ctx, pc.o.RPC.CallAlive, peer.ID, rpc.None{})
	})
	running := map[cluster.NodeID]bool{}
	for i, err := range errs {
		if _, responded := errors.AsType[*cluster.RemoteError](err); err == nil || responded {
			running[peers[i].ID] = true
		} else if time.Since(start) > rollCallTimeout/2 {
			rpc.SkipList(ctx).Store(peers[i].ID, true)
		}
	}
	return running
}

// compileOnPeers sends a plan to every reachable node to compile, and returns the problems that
// they report. lost holds the nodes that were running before they got the plan, now or in an earlier
// attempt, and have not compiled it. Each node caches the compiled plan, so that applying it later is quick.
func (pc *peerCompiler) compileOnPeers(
	ctx context.Context, g *snapshot.Generation, running map[cluster.NodeID]bool,
) (rejections []api.PlanRefusal, lost map[cluster.NodeID]bool) {
	lost = maps.Clone(running)
	if earlier := pc.lost.Load(); earlier != nil && earlier.hash == g.Version.Hash {
		maps.Copy(lost, earlier.nodes)
	}
	defer pc.dropDeparted(lost)
	peers := pc.o.Members.Reachable()
	if len(peers) == 0 {
		return nil, lost
	}
	body, err := g.Bundle.Encode()
	if err != nil {
		return []api.PlanRefusal{{Node: string(pc.o.Heads.Any.ID()), Name: pc.o.Node, Problems: problemsOf(err)}}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerCompileTimeout)
	defer cancel()
	replies, errs := rpc.Each(peers, func(peer members.Registration) (compileResponse, error) {
		return callCompile.Call(ctx, pc.o.RPC.CallAlive, peer.ID, body)
	})
	for i, r := range replies {
		id := peers[i].ID
		r.Node, r.Name = string(id), peers[i].Name
		switch {
		case errs[i] != nil:
			pc.o.Logger.Warn("plan not checked by peer", "serial", g.Version.Seq, "peer", r.Name, "error", errs[i])
			if wasNotTried(errs[i]) {
				delete(lost, id)
			}
		case r.Crashed:
			lost[id] = true
		case len(r.Problems) > 0:
			locateProblems(r.Problems, g.Bundle)
			rejections = append(rejections, r.PlanRefusal)
			fallthrough
		default:
			delete(lost, id)
		}
	}
	return rejections, lost
}

// wasNotTried reports whether a call failed without the plan reaching the node's compiler.
func wasNotTried(err error) bool {
	remote, responded := errors.AsType[*cluster.RemoteError](err)
	if responded {
		return remote.Kind == cluster.RemoteBusy
	}
	return errors.Is(err, cluster.ErrTooLarge)
}

// dropDeparted removes the nodes that are shutting down or have been forgotten.
func (pc *peerCompiler) dropDeparted(nodes map[cluster.NodeID]bool) {
	gossip, others := pc.o.Members.Gossip(), pc.o.Members.Others()
	maps.DeleteFunc(nodes, func(id cluster.NodeID, _ bool) bool {
		active := func(r members.Registration) bool { return r.ID == id && r.State != intent.Leaving }
		return gossip[id].State == cluster.Left || !slices.ContainsFunc(others, active)
	})
}

// rememberLost records the result of compileOnPeers.
func (pc *peerCompiler) rememberLost(hash string, nodes, running map[cluster.NodeID]bool) {
	next := &lostNodes{hash: hash, nodes: nodes, at: time.Now()}
	if earlier := pc.lost.Load(); earlier != nil && earlier.hash == hash {
		next.attempts = earlier.attempts
	} else if len(nodes) == 0 {
		return
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(nodes)), func(id cluster.NodeID) bool { return running[id] }) {
		next.attempts++
	}
	pc.lost.Store(next)
}

func (pc *peerCompiler) lostViolation(lost map[cluster.NodeID]bool) safety.Violation {
	var names []string
	for id := range lost {
		names = append(names, "node "+pc.o.Members.NameOf(id))
	}
	slices.Sort(names)
	return safety.Violation{Rule: catalogue.CheckNodeLost, Text: fmt.Sprintf(
		"%s died or stopped responding while checking this plan, which may need too much memory. "+
			"If the plan was not the cause, repeat the command with --bypass %s --reason WHY, or apply the file with those flags",
		strings.Join(names, " and "), catalogue.CheckNodeLost)}
}

// locateProblems maps the problems that a peer found to positions in the author's
// files. The peer has only the canonical form of the document.
func locateProblems(found []api.PlanProblem, plan *configs.Bundle) {
	for i := range found {
		if p := &found[i]; p.File == snapshot.ProposedFile {
			p.File, p.Line, p.Column = plan.Place(p.Path)
		}
	}
}

// handleCompile handles callCompile. It compiles a plan for the primary, and caches the
// result until the plan is announced.
func (pc *peerCompiler) handleCompile(_ context.Context, writer cluster.NodeID, body []byte) (compileResponse, error) {
	g, err := pc.o.Compiler.CompileProposed(body, pc.o.Publisher.Load().GenerationOrNil())
	if err == nil {
		err = pc.role.CheckTrusted(g, writer)
	}
	if err != nil {
		return compileResponse{Problems: problemsOf(err), Crashed: crashloop.IsCrash(err)}, nil
	}
	pc.precompiled.Store(g)
	return compileResponse{}, nil
}

// forgetLost stops holding a plan that has been committed, so that it can be rolled back to.
func (pc *peerCompiler) forgetLost(hash string) {
	if lost := pc.lost.Load(); lost != nil && lost.hash == hash {
		pc.lost.Store(nil)
	}
}

// takeCompiled returns the plan that handleCompile has cached, or nil, and releases it.
func (pc *peerCompiler) takeCompiled() *snapshot.Generation { return pc.precompiled.Swap(nil) }

// canAskAgain reports whether the nodes that could not compile a plan are running, or have been forgotten.
// One that is down would not hold the plan.
func (pc *peerCompiler) canAskAgain(h *HeldPlan) bool {
	running, others := pc.rollCall(pc.o.Group.Context()), pc.o.Members.Others()
	return !slices.ContainsFunc(h.Rejections, func(r api.PlanRefusal) bool {
		id := cluster.NodeID(r.Node)
		forgotten := !slices.ContainsFunc(others, func(n members.Registration) bool { return n.ID == id })
		return !running[id] && !forgotten
	})
}
