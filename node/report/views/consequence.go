package views

import (
	"cmp"
	"strings"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
)

// linkCauses links problems to their root cause. That is a lost location if all of its
// gateways are down, and otherwise an unreachable node.
func (vw *Views) linkCauses(l *snapshot.Live, problems []api.Problem) {
	causes, gossip := map[string][]string{}, vw.o.Peers.Gossip()
	for _, r := range vw.o.Peers.Others() {
		place, node := "location/"+string(r.Place), "node/"+r.Name
		causes[node] = []string{place}
		if gossip[r.ID].State != cluster.Alive {
			causes[place] = []string{place, node}
		}
	}
	gateways := liveView{l}.gateways()
	for i := range problems {
		id, isTarget := strings.CutPrefix(problems[i].Subject, "target/")
		m := l.Index.Monitor[healthprobe.TargetID(id)]
		if !isTarget || m == nil {
			continue
		}
		gw := gateways[m.Addr]
		if name := cmp.Or(m.Gateway, gw.name); name != "" || m.Location != "" {
			causes["target/"+id] = []string{"location/" + string(cmp.Or(m.Location, gw.location)), "node/" + name}
		}
	}
	setFollowsFrom(problems, causes)
}

// setFollowsFrom sets FollowsFrom on the problems that a lost location or node
// explains. causes maps the subject of a problem to the subjects of its possible
// causes, most likely first.
func setFollowsFrom(problems []api.Problem, causes map[string][]string) {
	lost := map[string]bool{}
	for i := range problems {
		p := &problems[i]
		lost[p.Subject] = lost[p.Subject] || p.Code == catalogue.NodeUnreachable || p.Code == catalogue.LocationLost
	}
	for i := range problems {
		p := &problems[i]
		if p.Code != catalogue.TargetDown && p.Code != catalogue.Capacity && p.Code != catalogue.NodeUnreachable {
			continue
		}
		for _, cause := range causes[p.Subject] {
			if lost[cause] {
				p.FollowsFrom = cause
				break
			}
		}
	}
}
