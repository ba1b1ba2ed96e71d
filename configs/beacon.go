package configs

// ServesBeacon reports whether gateways serve the beacon.
func (l Learning) ServesBeacon() bool { return l.Beacon && l.Mode != LearnOff }
