package intent

import "encoding/json"

// MaxPage is the size in bytes of the largest maintenance page. It fits into MaxDetail in base64, and into
// a request to the admin API even if JSON escapes every byte.
const MaxPage = 10000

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
