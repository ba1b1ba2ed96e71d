package gateway

import (
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// TestOverheadWithoutBody checks that a lot of unread data is tolerated only while a body
// is expected, even if its handler starts late. Without a body the limit is much
// lower.
func TestOverheadWithoutBody(t *testing.T) {
	for name, c := range map[string]struct {
		bytes int
		says  func(*frameBudget) // what a handler says in time
		late  bool               // that is after all
		want  bool               // closed
	}{
		"a little":                      {bytes: maxOverheadNoBody},
		"much":                          {bytes: 4 * maxOverheadNoBody, want: true},
		"much, and a body, known late":  {bytes: 4 * maxOverheadNoBody, says: func(d *frameBudget) { d.openBodies.Add(1) }},
		"much, and a body, too late":    {bytes: 4 * maxOverheadNoBody, says: func(d *frameBudget) { d.openBodies.Add(1) }, late: true, want: true},
		"more than a body":              {bytes: maxOverhead + 1, says: func(d *frameBudget) { d.openBodies.Add(1) }, want: true},
		"many fields of requests":       {bytes: 4 * maxOverheadNoBody, says: func(d *frameBudget) { d.credit(3 * maxOverheadNoBody) }},
		"pipelined HTTP/1.1":            {bytes: 4 * maxOverheadNoBody, says: func(d *frameBudget) { d.http1.Store(true) }},
		"a tunnel that begins to speak": {bytes: 4 * maxOverheadNoBody, says: (*frameBudget).disable},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				con := &conn{listener: &limitedListener{limits: Limits{}.withDefaults(), overheadLimit: maxOverhead}, opened: time.Now()}
				after := handlerStartGrace / 2
				if c.late {
					after = 2 * handlerStartGrace
				}
				if c.says != nil {
					time.AfterFunc(after, func() { c.says(&con.budget) })
				}
				if got := con.overBudget(c.bytes); got != c.want {
					t.Errorf("got %t, want %t", got, c.want)
				}
			})
		})
	}
}
