package intent

import "encoding/json"

// maintenanceDetail is the Detail field of a Maintenance override.
type maintenanceDetail struct {
	Page []byte `json:"page"`
}

// PageDetail returns the Detail field of a Maintenance override that has its own page.
func PageDetail(page string) json.RawMessage {
	detail, _ := json.Marshal(maintenanceDetail{[]byte(page)}) // bytes can always be encoded
	return detail
}

// Page returns the page of a Maintenance override, or nil if it has none.
func (v *Value) Page() []byte {
	var d maintenanceDetail
	if json.Unmarshal(v.Detail, &d) != nil {
		return nil
	}
	return d.Page
}
