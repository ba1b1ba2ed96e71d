package usage

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/intent"
	"meridian/node/current"
	"meridian/node/members"
)

const (
	askTimeout = 2 * time.Second
	maxListed  = 10 // removals named in a message
)

// Check returns the danger of replacing one plan with the next if that removes
// something that has traffic at any node. A node that does not reply may have
// traffic, so it holds the plan too, unless it was shut down cleanly. m must have
// a Tracker.
func Check(ctx context.Context, m *members.Members, before, next *current.Generation) []current.Danger {
	removals := configs.Compiled{Service: before.Service, Bundle: before.Bundle}.RemovedBy(configs.Compiled{Service: next.Service, Bundle: next.Bundle})
	if len(removals) == 0 {
		return nil
	}
	used, silent := ask(ctx, m, removals)
	live := slices.DeleteFunc(slices.Clone(removals), func(r configs.Removal) bool { return !used[r.Traffic] })
	switch {
	case len(live) > 0:
		return danger(live, "which had traffic in the last hour")
	case len(silent) > 0:
		return danger(removals, "whose traffic is unknown because "+strings.Join(silent, ", ")+" did not report it")
	}
	return nil
}

// ask returns the keys that have traffic, and the names of the nodes that did not
// reply.
func ask(ctx context.Context, m *members.Members, removals []configs.Removal) (used map[configs.TrafficKey]bool, silent []string) {
	keys := make([]configs.TrafficKey, len(removals))
	for i, r := range removals {
		keys[i] = r.Traffic
	}
	body, _ := json.Marshal(keys) // strings always encode
	nodes := slices.DeleteFunc(m.Others(), func(r members.Registration) bool {
		return !r.Has(intent.RoleDNS) && !r.Has(intent.RoleGateway)
	})
	self := members.Registration{ID: m.Replicas.Id()}
	self.Name = m.Config.Name
	replies, failed := members.AskAll[[]configs.TrafficKey](ctx, m, append(nodes, self), callUsed, body, askTimeout, m.Handlers()[callUsed])
	for _, node := range nodes {
		if node.State != intent.Active { // it stays registered for a day, and its clients have moved
			delete(failed, node.Name)
		}
	}
	used = map[configs.TrafficKey]bool{}
	for _, reply := range replies {
		for _, key := range reply {
			used[key] = true
		}
	}
	return used, slices.Sorted(maps.Keys(failed))
}

func danger(removals []configs.Removal, why string) []current.Danger {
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
	return []current.Danger{{Rule: current.RuleTraffic, Text: fmt.Sprintf(
		"the plan removes %s, %s. Check that the document is complete. If the removal is intended, add %s to safety.allowRemoval, or use --bypass %s with the command",
		strings.Join(texts, ", "), why, strings.Join(entries, ", "), current.RuleTraffic,
	)}}
}
