package latency

import (
	"cmp"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/base/members/nodereport"
	"meridian/routing"
)

// maxLag is how long a name server may keep an outdated table before status reports it.
const maxLag = time.Minute

// State describes this node's table and its replication.
type State struct {
	Version   uint64      // 0 if nothing has been learned yet
	Published time.Time   // of that version; zero if there is none
	Learner   string      // name of the node that learns; empty if there is none or geo.learn is off
	Paused    bool        // no client moves, because failover is frozen or a drill is running
	Nodes     []NodeState // sorted by name, including this node
}

// NodeState describes the table of one node, as of its last report.
type NodeState struct {
	Name      string
	Location  routing.LocationName
	Reachable bool
	Version   uint64
	Current   bool // it has the newest table that any reachable node has
}

// State returns the state of the table in the cluster.
func (s *Service) State() State {
	current, settings, nodes := s.current.Load(), s.o.Settings(), s.nodes()
	state := State{Version: current.Version.Number, Published: current.Published, Paused: settings.holdsTable()}
	if learner, known := nodes.learner(s.o.Owners); known && settings.enabled() {
		state.Learner = learner.Name
	}
	newest := nodes.newest()
	for _, n := range nodes {
		state.Nodes = append(state.Nodes, NodeState{
			Name: n.Name, Location: n.Location, Reachable: n.Reachable,
			Version: n.Table.Number, Current: n.Table == newest,
		})
	}
	slices.SortFunc(state.Nodes, func(a, b NodeState) int { return cmp.Compare(a.Name, b.Name) })
	return state
}

// lag records since when a node has kept a version although there is a newer one.
type lag struct {
	version nodereport.TableVersion
	since   time.Time
}

// trackLags notes which of the reachable nodes lack the newest table.
func (s *Service) trackLags(nodes nodeList) {
	before, lags, newest := *s.lags.Load(), map[cluster.NodeID]lag{}, nodes.newest()
	for _, n := range nodes {
		if !n.Reachable || n.Table == newest {
			continue
		}
		l, known := before[n.ID]
		if !known || l.version != n.Table {
			l = lag{version: n.Table, since: time.Now()}
		}
		lags[n.ID] = l
	}
	s.lags.Store(&lags)
}

// Problems returns the problems for status. There are none unless geo.learn is apply,
// because the table changes no answer in the other modes.
func (s *Service) Problems() (problems []api.Problem) {
	if s.o.Settings().Mode != configs.LearnApply {
		return nil
	}
	nodes, lags := s.nodes(), *s.lags.Load()
	for _, n := range nodes {
		if l, behind := lags[n.ID]; n.NameServer && behind && l.version == n.Table && time.Since(l.since) >= maxLag {
			problems = append(problems, api.NewProblem(catalogue.LatencyTableDiffers, "node/"+n.Name,
				"name server %s has version %d of the learned latency table instead of version %d, so its answers may differ",
				n.Name, n.Table.Number, nodes.newest().Number).From(api.Instant(l.since)))
		}
	}
	if s.Table() == nil && len(nodes.measuring()) == 0 {
		problems = append(problems, api.NewProblem(catalogue.LatencyNotMeasured, "latency",
			"geo.learn is apply, but no gateway measures clients and no samples have been posted, so nothing is learned"))
	}
	return problems
}
