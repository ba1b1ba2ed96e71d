package api

// DiscardRequest asks for the records of a compromised node to be listed or discarded.
type DiscardRequest struct {
	Confirm string       `json:"confirm,omitempty" maxLength:"64" doc:"The confirm value of an earlier response. Without it, the records are only listed"`
	Reason  string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass  List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8"`
}

// Discarded lists the records that were, or would be, discarded with a node.
type Discarded struct {
	Node    string                `json:"node" doc:"ID of the node"`
	Records List[DiscardedRecord] `json:"records" nullable:"false" doc:"Records that were last changed at the node"`
	Confirm string                `json:"confirm" doc:"Identifies this list. Send it in a second request to discard the records"`
	Change  Change                `json:"change"`
}

// Ordered returns the change that discards the records.
func (d Discarded) Ordered() Change { return d.Change }

// DiscardedRecord describes one replicated record.
type DiscardedRecord struct {
	Type   string `json:"type" example:"token"`
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"`
}
