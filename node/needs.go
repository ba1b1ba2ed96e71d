package node

import (
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/current"
	"meridian/node/edge/certificates"
	"meridian/node/members"
	"meridian/node/readiness"
)

// This file connects package readiness to the components that it depends on and controls.

func (n *assembly) newReadiness() error {
	n.readiness = readiness.New(readiness.Options{
		Self: members.Describe(n.config, n.options.Version), Registry: n.members, Live: n.current.Load,
		Missing: n.missing, Changed: n.applyReadiness, Existing: n.config.Cluster != nil && n.config.Cluster.Existing,
		NewestPlan: func() intent.PlanVersion {
			h, _ := n.heads.Newest()
			return h.Version()
		},
		PlanRefused: func() bool { return n.plans.Failures.Refused() }, // plans is created later
		Event:       n.journal.Event, Logger: n.log,
	})
	return nil
}

// missing lists what this node lacks. l is nil if there is no plan yet.
func (n *Node) missing(l *current.Live) (out []readiness.Need) {
	if !n.records.Complete() {
		// If the plan is older than this process, this node is not a founder of the cluster.
		h, _ := n.heads.Newest()
		out = append(out, readiness.Need{
			Key: readiness.RecordsKey, Scope: readiness.WholeNode, Why: "it has not received all overrides, secrets and subscriptions yet",
			Urgent: h.Writer != n.records.ID() && n.heads.NewestAge() > time.Since(n.group.Started()),
		})
	}
	if l == nil {
		return out
	}
	for _, zone := range n.dnssec.Refused(l) {
		out = append(out, readiness.Need{Key: "zone/" + string(zone), Scope: readiness.NameServer, Why: "it cannot sign the zone " + string(zone)})
	}
	if g := n.config.Gateway; g != nil && slices.ContainsFunc(g.Listen, func(l configs.GatewayListener) bool { return l.TLS != nil }) {
		out = append(out, n.certs.Missing()...)
		if running := n.edge.Gateway(); running != nil {
			validity := certificates.Validity{Presented: running.Certificates().For, TimeFor: n.clocks.TimeFor}
			out = append(out, validity.Missing(l.Service, time.Now())...)
		}
	}
	return append(out, n.apis.Missing(l)...)
}

// applyReadiness passes a change on to the components that do not read the state themselves.
// A name server that only lacks a signing key already refuses that zone.
func (n *Node) applyReadiness() {
	stale := n.readiness.State().NameServer.Stale
	n.dns.SetRefusing(stale)
	n.dnsInputs.SetRefusing(time.Now(), stale)
	n.roster.Update()
	n.sendReport()
}
