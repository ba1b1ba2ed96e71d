package drill

import "fmt"

// MaxChanges is the maximum number of changes in a report.
const MaxChanges = 500

// Change is an override or a switchover that happened during a drill.
type Change struct {
	At      Stamp  `json:"at"`
	Subject string `json:"subject"`           // as in the event
	Profile string `json:"profile,omitempty"` // the profile that the subject belongs to, if any
	Text    string `json:"text"`
	By      string `json:"by,omitempty"` // empty if the change was automatic
	Reason  string `json:"reason,omitempty"`
}

// SetChanges adds the changes to a report. gap says why some may be missing, or is empty.
func (r *Report) SetChanges(list []Change, gap string) {
	for _, c := range list {
		c.Text, c.By, c.Reason = shortLine(c.Text), shortLine(c.By), shortLine(c.Reason)
		r.Changes = append(r.Changes, c)
	}
	if gap != "" {
		r.Notes = append(r.Notes, fmt.Sprintf("Some overrides and switchovers may be missing, because %s.", gap))
	}
}

func (r *Report) changesSection() section {
	if len(r.Changes) == 0 {
		return section{}
	}
	const title = "Overrides and switchovers during the drill"
	t := &table{Caption: title, Head: []string{"At (UTC)", "Since the start", "Change", "By", "Reason"}}
	for _, c := range r.Changes {
		t.add(c.At.String(), formatPrecise(c.At.Since(r.Decided.At)), c.Text, orDash(c.By), orDash(c.Reason))
	}
	return section{Title: title, Table: t}
}
