package inspection

import (
	"fmt"
	"net/netip"
	"time"

	"meridian/admin/api"
	"meridian/gateway/backend"
	"meridian/gateway/record"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/routing"
)

// These limit the size of a node's report.
const (
	maxOutliers    = 8
	maxOutlierText = 256
)

// OwnOutliers lists the pool members that this gateway avoids or would avoid, for the node's report.
// If there are too many, the last one says how many more this node's own status shows.
func (in *Inspector) OwnOutliers() []nodereport.Outlier { return firstOutliers(in.allOutliers()) }

func firstOutliers(all []nodereport.Outlier) []nodereport.Outlier {
	if len(all) <= maxOutliers {
		return all
	}
	note := fmt.Sprintf(" (the node's own status shows %s)", api.Counted(len(all)-maxOutliers, "more outlier"))
	last := &all[maxOutliers-1]
	last.Text = shorten.To(last.Text, maxOutlierText-len(note)) + note
	return all[:maxOutliers]
}

func (in *Inspector) allOutliers() (out []nodereport.Outlier) {
	if in.opts.APIs.Pipeline() == nil {
		return nil
	}
	for _, o := range in.opts.APIs.Pipeline().Backends().Outliers() {
		if o.Avoided() {
			out = append(out, nodereport.Outlier{Backend: o.Backend, Text: shorten.To(o.String(), maxOutlierText)})
		}
	}
	return out
}

// OutlierProblems returns one problem for each backend that is an outlier at some gateway.
func (in *Inspector) OutlierProblems(now time.Time) (out []api.Problem) {
	reports := in.opts.Peers.Reports()
	reports[in.opts.Peers.ID()] = members.Report{Outliers: in.allOutliers(), LastSeen: now}
	listed := map[string]bool{}
	for _, r := range in.opts.Peers.Registered() {
		h := reports[r.ID]
		if !h.InContact(now) {
			continue
		}
		for _, o := range h.Outliers {
			if !listed[o.Backend] {
				listed[o.Backend] = true
				out = append(out, api.NewProblem(catalogue.BackendOutlier, "backend/"+o.Backend,
					"at %s, %s", r.Name, shorten.To(o.Text, maxOutlierText)))
			}
		}
	}
	return out
}

// showOutliers groups decisions by backend name.
func showOutliers(all []*backend.Outlier) map[string][]api.BackendOutlier {
	out := map[string][]api.BackendOutlier{}
	for _, o := range all {
		state := "undone"
		if o.Avoided() {
			state = "avoided"
		}
		out[o.Backend] = append(out[o.Backend], api.BackendOutlier{
			Pool: o.Pool, State: state, Cause: string(o.Cause), Since: o.Since.UTC(),
			Applied: o.Applied, Share: o.Share(), Text: o.String(),
		})
	}
	return out
}

// steeringOf returns the steering properties that a real request would have.
func (in *Inspector) steeringOf(host string, client netip.Addr) record.Steering {
	s := record.Steering{Client: client}
	if l, err := in.opts.Serving(); err == nil {
		id, known := l.ProfileOf(host)
		s.Apply = known && l.SteeringMode(id) == routing.SteeringApply
		s.Limited = s.Apply && l.HasCapacities()
	}
	return s
}
