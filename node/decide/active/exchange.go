package active

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/node/base/members/rpc"
	"meridian/node/state/election"
	"meridian/routing"
)

const (
	// callStatus exchanges the whole statuses of two nodes.
	callStatus rpc.Method[*election.Status, statusReply] = "active-state"
	// callDelta exchanges the changes since the previous call.
	callDelta rpc.Method[deltaRequest, deltaReply] = "active-changes"
)

type statusReply struct {
	Status election.Status `json:"status"`
	Lease  time.Duration   `json:"lease,omitempty"` // see election.Reply
}

type deltaReply struct {
	Delta delta         `json:"delta,omitzero"`
	Lease time.Duration `json:"lease,omitempty"`
}

// deltaRequest names the statuses that the deltas in the request and in the reply are based on.
type deltaRequest struct {
	Caller version `json:"caller"`
	Callee version `json:"callee"`
	Delta  delta   `json:"delta,omitzero"`
}

// version identifies one status of a node.
type version struct {
	Started  time.Time `json:"started"`
	Sequence uint64    `json:"sequence"`
}

func versionOf(s *election.Status) version { return version{s.Started, s.Sequence} }

func (v version) matches(s *election.Status) bool {
	return s != nil && v.Sequence == s.Sequence && v.Started.Equal(s.Started)
}

// delta is the difference between two statuses of a node. It is zero if they are the same.
type delta struct {
	Status  *election.Status      `json:"status,omitempty"` // without the unchanged profiles
	Removed []routing.ProfileName `json:"removed,omitempty"`
}

func deltaOf(base, next *election.Status) (d delta) {
	if versionOf(base).matches(next) {
		return d
	}
	d.Status = new(*next)
	d.Status.Profiles = maps.Clone(next.Profiles)
	for name, before := range base.Profiles {
		if after, kept := next.Profiles[name]; !kept {
			d.Removed = append(d.Removed, name)
		} else if after == before {
			delete(d.Status.Profiles, name)
		}
	}
	return d
}

func (d delta) apply(base *election.Status) *election.Status {
	if d.Status == nil {
		return base
	}
	next := *d.Status
	next.Profiles = make(map[routing.ProfileName]election.ProfileStatus, len(base.Profiles))
	maps.Copy(next.Profiles, base.Profiles)
	maps.Copy(next.Profiles, d.Status.Profiles)
	for _, name := range d.Removed {
		delete(next.Profiles, name)
	}
	return &next
}

// exchange holds the statuses of the latest call from one node to another. Both nodes keep a copy.
type exchange struct{ caller, callee *election.Status }

// call sends this node's status, and returns the status that the other node had when it handled this call.
// If that node does not have the same exchange, for example after a restart, whole statuses are sent.
func (x *exchange) call(
	ctx context.Context, send rpc.Transport, to cluster.NodeID, own *election.Status,
) (election.Reply, error) {
	base := *x
	*x = exchange{} // after a failure, a delta would often cost a second round trip
	if base.callee != nil {
		request := deltaRequest{versionOf(base.caller), versionOf(base.callee), deltaOf(base.caller, own)}
		reply, err := callDelta.Call(ctx, send, to, request)
		if err == nil {
			*x = exchange{own, reply.Delta.apply(base.callee)}
		}
		if !isDeclined(err) {
			return election.Reply{Status: x.callee, Lease: reply.Lease}, err
		}
	}
	reply, err := callStatus.Call(ctx, send, to, own)
	if err == nil {
		*x = exchange{own, &reply.Status}
	}
	return election.Reply{Status: x.callee, Lease: reply.Lease}, err
}

func isDeclined(err error) bool {
	_, declined := errors.AsType[*cluster.RemoteError](err)
	return declined
}

// exchangeServer handles both methods with a function that takes and returns whole statuses.
type exchangeServer struct {
	serve  func(from cluster.NodeID, theirs *election.Status) (election.Reply, error)
	latest sync.Map // maps cluster.NodeID to exchange
}

func (s *exchangeServer) register(r rpc.Registry) {
	callStatus.Handle(r, s.serveStatus)
	callDelta.Handle(r, s.serveDelta)
}

func (s *exchangeServer) serveStatus(
	_ context.Context, from cluster.NodeID, theirs *election.Status,
) (statusReply, error) {
	if theirs == nil {
		return statusReply{}, errors.New("the call has no status")
	}
	own, err := s.serve(from, theirs)
	if err != nil {
		return statusReply{}, err
	}
	s.latest.Store(from, exchange{theirs, own.Status})
	return statusReply{Status: *own.Status, Lease: own.Lease}, nil
}

func (s *exchangeServer) serveDelta(ctx context.Context, from cluster.NodeID, r deltaRequest) (deltaReply, error) {
	stored, _ := s.latest.Load(from)
	base, _ := stored.(exchange)
	if !r.Caller.matches(base.caller) || !r.Callee.matches(base.callee) {
		return deltaReply{}, errors.New("this node does not have the statuses that the delta is based on")
	}
	reply, err := s.serveStatus(ctx, from, r.Delta.apply(base.caller))
	if err != nil {
		return deltaReply{}, err
	}
	return deltaReply{deltaOf(base.callee, &reply.Status), reply.Lease}, nil
}
