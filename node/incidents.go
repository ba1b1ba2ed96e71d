package node

import "meridian/node/history/incident"

// recordTraffic must come before newGateway, so that the last counts are read after the gateway has drained.
func (n *assembly) recordTraffic() error {
	n.recorder = incident.NewRecorder(incident.RecorderOptions{
		Location: n.config.Location, HasGateway: n.config.Roles.Gateway, Gateway: n.edge, Live: n.current.Load,
		Store: n.history, Send: n.historyPeers.SendNow,
	})
	n.group.OnStop("traffic counts", n.recorder.Stop)
	return nil
}

func (n *Node) incidents() *incident.Reader {
	return incident.NewReader(incident.ReaderOptions{
		Refresh: n.historyPeers.Refresh, Events: n.timeline.Query, Nodes: n.members.Others, Live: n.current.Load,
	})
}
