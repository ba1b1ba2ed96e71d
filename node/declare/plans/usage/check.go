package usage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/cluster/intent"
	"meridian/configs/plandiff"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

const (
	queryTimeout = 2 * time.Second
	maxListed    = 10 // limit on the removals listed in a message
)

// Check is the liveTraffic safety check. It fails if replacing before with next removes
// something that has recently had traffic on any node. Nodes that do not respond are
// ignored, because it must be possible to change the plan during an outage, unless none
// of the nodes that could have seen the traffic responds.
func (t *Tracker) Check(ctx context.Context, before, next *snapshot.Generation) []safety.Violation {
	removals := plandiff.Compiled{Service: before.Service, Bundle: before.Bundle}.RemovedBy(plandiff.Compiled{Service: next.Service, Bundle: next.Bundle})
	if len(removals) == 0 {
		return nil
	}
	keys := make([]plandiff.TrafficKey, len(removals))
	for i, r := range removals {
		keys[i] = r.Traffic
	}
	seen := t.queryTraffic(ctx, keys)
	if live := slices.DeleteFunc(slices.Clone(removals), func(r plandiff.Removal) bool { return !seen.used[r.Traffic] }); len(live) > 0 {
		return danger(live, "which had traffic in the last hour")
	}
	if unknown := slices.DeleteFunc(removals, seen.known); len(unknown) > 0 {
		return danger(unknown, "whose traffic is unknown because no node that serves it responded")
	}
	return nil
}

// Used returns those of the keys that have recently had traffic on any node that responds.
func (t *Tracker) Used(ctx context.Context, keys []plandiff.TrafficKey) []plandiff.TrafficKey {
	return slices.Sorted(maps.Keys(t.queryTraffic(ctx, keys).used))
}

// traffic is what the nodes have reported.
type traffic struct {
	used         map[plandiff.TrafficKey]bool
	dns, gateway responseCount
}

// responseCount counts the nodes with one role that were called and that responded.
type responseCount struct{ asked, replied int }

func (c *responseCount) add(hasRole, replied bool) {
	if !hasRole {
		return
	}
	c.asked++
	if replied {
		c.replied++
	}
}

// known reports whether a node that could have seen a removal's traffic has
// replied, or there is no such node.
func (t traffic) known(r plandiff.Removal) bool {
	c := t.gateway
	if r.Traffic.IsDNS() {
		c = t.dns
	}
	return c.asked == 0 || c.replied > 0
}

// queryTraffic calls this node and all name servers and gateways to find out which of
// the keys have had traffic.
func (t *Tracker) queryTraffic(ctx context.Context, keys []plandiff.TrafficKey) traffic {
	m := t.opts.Members
	others := slices.DeleteFunc(m.Others(), func(r members.Registration) bool {
		return !r.Has(intent.RoleDNS) && !r.Has(intent.RoleGateway)
	})
	self := members.Registration{
		ID:   m.ID(),
		Name: t.opts.Node,
	}
	replies, failed := members.CallAll(ctx, m, append(others, self), callUsed, keys, queryTimeout, t.handleUsed)
	seen := traffic{used: working(keys, slices.Collect(maps.Values(replies)))}
	seen.dns.add(t.opts.DNS, failed[self.Name] == nil)
	seen.gateway.add(t.opts.Gateway, failed[self.Name] == nil)
	for _, node := range others {
		seen.dns.add(node.Has(intent.RoleDNS), failed[node.Name] == nil)
		seen.gateway.add(node.Has(intent.RoleGateway), failed[node.Name] == nil)
	}
	return seen
}

// working returns the keys whose traffic works, given the replies to callUsed. If a key fails on one node,
// another counts only if it has served it under the active plan. An idle standby would otherwise hold a repair.
func working(keys []plandiff.TrafficKey, replies [][]plandiff.TrafficKey) map[plandiff.TrafficKey]bool {
	nodes, out := map[plandiff.TrafficKey]int{}, map[plandiff.TrafficKey]bool{}
	for _, key := range slices.Concat(replies...) {
		nodes[key]++
	}
	for _, key := range keys {
		if nodes[key] > nodes[idlePrefix+key] || nodes[key] > 0 && nodes[failingPrefix+key] == 0 {
			out[key] = true
		}
	}
	return out
}

func danger(removals []plandiff.Removal, why string) []safety.Violation {
	var texts, entries []string
	for _, r := range removals[:min(len(removals), maxListed)] {
		texts = append(texts, r.Text)
		if entry := fmt.Sprintf("%q", r.Entry); !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	if more := len(removals) - maxListed; more > 0 {
		texts = append(texts, fmt.Sprintf("%d more", more))
	}
	return []safety.Violation{{Rule: catalogue.CheckLiveTraffic, Text: fmt.Sprintf(
		"the plan removes %s, %s. Check that the document is complete. If the removal is intended, add %s to safety.allowRemoval, or use --bypass %s with the command",
		strings.Join(texts, ", "), why, strings.Join(entries, ", "), catalogue.CheckLiveTraffic,
	)}}
}
