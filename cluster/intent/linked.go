package intent

import (
	"encoding/json"
	"slices"
)

// linkedShare is a traffic limit embedded in the override that enables a location. The limit also
// exists as a separate Shed override, but that may reach a node later. Without this copy, the
// location would get full traffic in the meantime.
type linkedShare struct {
	Property Property `json:"shedProperty"`
	Text     string   `json:"shed"`
	Seen     Seen     `json:"seen,omitempty"`
	Ramp     Ramp     `json:"ramp"`
}

// LinkShares copies a location's traffic limit into the override that enables the location, so that
// other nodes receive both together. It modifies the proposed overrides in drafts in place. It
// copies only limits that have a Ramp, which describes a gradual return of traffic.
func LinkShares(drafts []Value) {
	for _, share := range drafts {
		r, ok := (&Held{Value: share}).Ramp()
		if !ok || share.Clear {
			continue
		}
		for i := range drafts {
			if d := &drafts[i]; d.Object == share.Object && d.enablesLocation() {
				d.Detail, _ = json.Marshal(linkedShare{share.Property, share.Text, share.Seen, r}) // marshaling a linkedShare cannot fail
			}
		}
	}
}

// WithLinkedShares extracts the traffic limits that LinkShares embedded and appends them to values.
// It skips limits that have already arrived as separate overrides.
func WithLinkedShares(values []Held) []Held {
	for _, h := range values {
		var link linkedShare
		if len(h.Detail) == 0 || !h.enablesLocation() || json.Unmarshal(h.Detail, &link) != nil || !link.Property.Sheds() {
			continue
		}
		share := Value{
			Object: h.Object, Property: link.Property, Layer: Standing, ID: h.ID, Seen: link.Seen,
			Text: link.Text, By: h.By, Reason: h.Reason, Detail: link.Ramp.Detail(),
		}
		arrived := func(o Held) bool { return o.Key == share.Key && (o.ID == share.ID || o.Displaces(share)) }
		if !slices.ContainsFunc(values, arrived) && share.Validate() == nil {
			values = append(values, Held{Value: share, Age: h.Age})
		}
	}
	return values
}

func (v Value) enablesLocation() bool {
	return (v.Property == DisableGateway || v.Property == DisableLocation) && !v.Off()
}
