package node

import (
	"meridian/configs"
	"meridian/node/latency/beacon"
)

// newBeacon creates the beacon, which the gateway and the name server share.
func (n *assembly) newBeacon() (err error) {
	o := beacon.Options{Location: n.config.Location, Gateways: n.members.RegisteredGateways, Resolver: n.samples.RecordResolver}
	if c := n.config.Cluster; c != nil {
		// If the file is unreadable, newCluster reports the error, and the other name servers
		// ignore this node's tokens.
		o.Keys, _ = configs.ReadGossipKeys(c.KeyFile)
	}
	n.beacon, err = beacon.New(o)
	return err
}
