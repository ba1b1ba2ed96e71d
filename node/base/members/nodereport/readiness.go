package nodereport

// Readiness says what a node lacks, and whether it stands aside; see package readiness. It
// is zero on a node that is serving and lacks nothing.
type Readiness struct {
	// Protects is set if the node keeps its plan because the newest one would let more clients in.
	Protects bool `json:"protects,omitempty"`

	Missing    []Need `json:"missing,omitempty"`
	Starting   bool   `json:"starting,omitempty"`   // the gateway has not served since the node started
	Gateway    string `json:"gateway,omitempty"`    // why the gateway stands aside
	NameServer string `json:"nameServer,omitempty"` // why the name server stands aside

	// ChecksDates is always true. It tells release 0.6.0 that Missing includes certificates with invalid dates.
	ChecksDates bool `json:"checksDates,omitempty"`
}

// Need identifies a readiness.Need.
type Need struct {
	Key   string `json:"key"`
	Scope string `json:"scope"`
}
