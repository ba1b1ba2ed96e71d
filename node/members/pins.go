package members

import (
	"encoding/json"
	"slices"
	"time"

	"meridian/cluster"
)

// pinsFile is the state file that holds the nodes listed under nodeKeys in the last
// plan.
const pinsFile = "pins"

// Trust sets the nodes that the plan lists under nodeKeys, and reports whether the set
// of trusted nodes has changed. The list only has an effect if trust is pinned. It is
// saved regardless, because a node that restarts with pinned trust needs it to verify
// stored records before it has a plan.
func (m *Members) Trust(ids []cluster.NodeID) bool {
	if m.o.Cluster == nil {
		return false
	}
	if last := m.pins.Load(); last == nil || !slices.Equal(*last, ids) {
		err := m.o.State.SaveJSON(pinsFile, ids)
		if err == nil {
			m.pins.Store(&ids)
		}
		m.o.State.LogSaveError(pinsFile, err)
	}
	return m.tables.Pin(ids)
}

// restorePins loads the list that Trust saved.
func (m *Members) restorePins() {
	var kept []byte
	m.restore(pinsFile, func(data []byte, _ time.Duration) error {
		var ids []cluster.NodeID
		if err := json.Unmarshal(data, &ids); err != nil {
			return err
		}
		m.pins.Store(&ids)
		m.tables.Pin(ids)
		kept = data
		return nil
	}, func() []byte { return kept })
}
