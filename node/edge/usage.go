package edge

import "meridian/gateway/l4"

// TakeUsedAPIs calls used for each API and operation that has received requests since
// the last call.
func (ed *Edge) TakeUsedAPIs(used func(api, operation string)) {
	if ed.apis != nil {
		ed.apis.TakeUsed(used)
	}
}

// ListenerCounts returns the counters of this node's TCP and UDP listeners.
func (ed *Edge) ListenerCounts() []l4.ListenerStatus {
	if ed.proxy == nil {
		return nil
	}
	return ed.proxy.Status()
}
