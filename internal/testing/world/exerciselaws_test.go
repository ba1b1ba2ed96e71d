package world

import (
	"testing"
	"time"
)

// exerciseCase is an exercise with its record.
type exerciseCase struct {
	Exercise
	record ExerciseRecord
}

// lawfulExercise returns a drill of region 0 in a healthy world. Each phase lasts a minute.
func lawfulExercise() *exerciseCase {
	minute := func(n int) Period { return Period{time.Duration(n) * time.Minute, time.Duration(n+1) * time.Minute} }
	c := &exerciseCase{
		Exercise{Regions: 2, Gateways: true, Apps: [][]App{{Working, Working}}, Operation: "drain"},
		ExerciseRecord{
			Failover: 20 * time.Second, Fault: minute(1), Operation: minute(2), Loss: minute(3),
			Met: true, Recovery: new(time.Second), Readings: []Reading{{90 * time.Second, []Status{{}}}},
		},
	}
	for at := time.Duration(0); at < 4*time.Minute; at += time.Second {
		for _, client := range c.Clients() {
			to := client.Region
			if at >= 2*time.Minute {
				to = 1
			}
			c.record.Requests = append(c.record.Requests, Request{Sample{at, client, to, true}, 0, to})
		}
	}
	return c
}

// fail fails the requests between two seconds, inclusive.
func (c *exerciseCase) fail(from, to float64) {
	for i, r := range c.record.Requests {
		c.record.Requests[i].OK = r.OK && (r.At.Seconds() < from || r.At.Seconds() > to)
	}
}

func testExerciseLaws(t *testing.T) {
	alert := func(c *exerciseCase, severity string) {
		c.record.Readings[0].Statuses[0].Problems = []Problem{{severity, serviceFailing, "profile/www", ""}}
	}
	outage := func(c *exerciseCase) {
		c.Apps[0], c.record.Met = []App{Rejecting, Rejecting}, false
		c.fail(60, 240)
	}
	disable := func(c *exerciseCase, standby App) {
		c.Operation, c.Apps[0][1], c.record.Met = Disable, standby, false
		c.fail(120, 180)
	}
	for _, tt := range []struct {
		name   string
		change func(*exerciseCase)
		want   Law
	}{
		{"lawful", func(*exerciseCase) {}, ""},
		{"the loss fails requests until it is detected", func(c *exerciseCase) { c.fail(180, 199) }, ""},
		{"the loss fails a later request", func(c *exerciseCase) { c.fail(230, 230) }, Drills},
		{"no loss", func(c *exerciseCase) { c.record.Loss = Period{} }, Drills},
		{"healthy but not met", func(c *exerciseCase) { c.record.Met = false }, Drills},
		{"healthy but refused", func(c *exerciseCase) { c.record.Warned = true }, Drills},
		{"not met without a standby", func(c *exerciseCase) { c.record.Met, c.Apps[0][1] = false, Absent }, ""},
		{"no recovery time", func(c *exerciseCase) { c.record.Recovery = nil }, Drills},
		{"recovery time too long", func(c *exerciseCase) { *c.record.Recovery = 3 * time.Second }, Drills},
		{"recovery time too short", func(c *exerciseCase) { c.fail(120, 124) }, Drills},
		{"the drilled backend serves", func(c *exerciseCase) { c.record.Requests[2*150].Backend = 0 }, Drills},
		{"critical outage", func(c *exerciseCase) { outage(c); alert(c, "critical") }, ""},
		{"outage with a warning", func(c *exerciseCase) { outage(c); alert(c, "warning") }, Truth},
		{"false alert", func(c *exerciseCase) { alert(c, "critical") }, Truth},
		{"no status", func(c *exerciseCase) { c.record.Readings = nil }, Truth},
		{"harmful toggle", func(c *exerciseCase) { disable(c, Stopped) }, Truth},
		{"harmful toggle with a warning", func(c *exerciseCase) { disable(c, Stopped); c.record.Warned = true }, ""},
		{"toggle with an unseen fault", func(c *exerciseCase) { disable(c, Failing) }, ""},
		{"toggle after failed requests", func(c *exerciseCase) { disable(c, Failing); c.fail(60, 70) }, Truth},
		{"needless warning", func(c *exerciseCase) { disable(c, Working); c.record.Warned = true }, Truth},
		{"relapse", func(c *exerciseCase) { c.Apps[0][0] = Stopped; c.fail(110, 110) }, Served},
		{"an intact service fails", func(c *exerciseCase) { c.fail(61, 61) }, NoHarm},
	} {
		c := lawfulExercise()
		tt.change(c)
		checkViolations(t, tt.name, c.Judge(c.record), tt.want)
	}
}
