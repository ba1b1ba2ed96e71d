package notify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// groupByPrefix gives the targets with a common prefix one cause if there are more than two.
func groupByPrefix(_ *snapshot.Live, problems []api.Problem) (out []api.Cause) {
	counts := map[string]int{}
	prefix := func(p api.Problem) string { return strings.TrimRight(p.Subject, "0123456789") }
	for _, p := range problems {
		counts[prefix(p)]++
	}
	for i, p := range problems {
		id := p.Subject
		if counts[prefix(p)] > 2 {
			id = prefix(p)
		}
		if problems[i].Cause = id; !slices.ContainsFunc(out, func(c api.Cause) bool { return c.ID == id }) {
			out = append(out, api.Cause{ID: id, Severity: p.Severity, Code: p.Code, Subject: id, Text: id, Summary: id})
		}
	}
	return out
}

// oneCauseEach gives each problem its own cause.
func oneCauseEach(_ *snapshot.Live, problems []api.Problem) (out []api.Cause) {
	for i, p := range problems {
		id := api.CauseID(api.CauseOther, p.Code+"/"+p.Subject)
		problems[i].Cause = id
		out = append(out, api.Cause{
			ID: id, Severity: p.Severity, Code: p.Code, Subject: p.Subject, Text: p.Text, Summary: p.Text,
		})
	}
	return out
}

// alertsByCause returns the PagerDuty events for the targets that are down in each second.
func alertsByCause(seconds int, down func(second int) []string) (events []string) {
	n := &Notifier{opts: Options{Timing: DefaultTiming(), Causes: groupByPrefix}}
	to := &configs.Notification{Type: configs.PagerDuty, Events: []string{configs.AboutVerdicts}}
	m, start, names := &record{}, time.Now(), map[string]string{}
	m.start(&observation{now: start})
	for second := range seconds {
		s := &observation{now: start.Add(time.Duration(second) * time.Second)}
		for _, name := range down(second) {
			s.problems = append(s.problems, problem{Problem: api.NewProblem(catalogue.TargetDown, name, "down")})
		}
		s.problems = n.causesOf(nil, s, m.Open)
		message := &Message{ID: fmt.Sprint(second), Notices: m.compare(s, fmt.Sprint(second))}
		for _, event := range alertsOf("", to, message, message.part(to), m.Open) {
			a, _ := event.(alert)
			if a.Payload != nil {
				names[a.DedupKey] = a.Payload.Part
			}
			events = append(events, a.Action+" "+names[a.DedupKey])
		}
	}
	return events
}

// staggered lists targets that fail one after the other from a second, and recover in the same way.
func staggered(prefix string, count, from, until, second int) (down []string) {
	for i := range count {
		if second >= from+i && second < until+i {
			down = append(down, fmt.Sprint(prefix, i))
		}
	}
	return down
}

func TestOneAlertForEachCause(t *testing.T) {
	for name, tt := range map[string]struct {
		down func(second int) []string
		want []string
	}{
		"a cause that grows and shrinks": {
			func(s int) []string { return staggered("lb", 10, 0, 60, s) },
			[]string{"trigger lb", "resolve lb"},
		},
		"checks that recover after their location": {
			func(s int) []string {
				return append(staggered("location/", 5, 0, 30, s), staggered("late", 2, 32, 60, s)...)
			},
			[]string{"trigger location/", "resolve location/"},
		},
		"two at the same time": {
			func(s int) []string { return append(staggered("lb", 10, 0, 60, s), staggered("shop", 1, 3, 30, s)...) },
			[]string{"trigger lb", "trigger shop0", "resolve shop0", "resolve lb"},
		},
		"a wider cause pages again": {
			func(s int) []string { return append(staggered("lb", 5, 40, 80, s), staggered("lb9", 1, 0, 80, s)...) },
			[]string{"trigger lb90", "trigger lb", "resolve lb90", "resolve lb"},
		},
		"a problem that outlasts its cause gets its own alert": {
			func(s int) []string { return append(staggered("lb", 5, 0, 30, s), staggered("lb9", 1, 0, 150, s)...) },
			[]string{"trigger lb", "trigger lb90", "resolve lb", "resolve lb90"},
		},
	} {
		if got := alertsByCause(200, tt.down); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestFlappingDoesNotDelayOtherAlertsForLong(t *testing.T) {
	got := alertsByCause(17, func(s int) []string { return []string{"shop0", fmt.Sprint("flap", s%2)} })
	if !slices.Contains(got, "trigger shop0") {
		t.Errorf("got %q, want an alert for shop0", got)
	}
}

func TestCauseThatGrowsIsAnnouncedAgain(t *testing.T) {
	down := func(location string) problem {
		return problem{Problem: api.NewProblem(catalogue.TargetDown, "target/"+location, "down"), location: location}
	}
	outage := func(name string) problem {
		return problem{Severity: critical, Code: catalogue.TargetDown, Subject: "profile/" + name}
	}
	for name, tt := range map[string]struct {
		kind         string
		first, later []problem
		want         []string // the notices of a receiver in the US
	}{
		"into the receiver's location": {api.CauseService, []problem{down("jp")}, []problem{down("us")}, []string{begun, over}},
		"by unrelated outages": {
			api.CauseServices, []problem{outage("a")}, []problem{outage("b"), outage("c")}, []string{begun, begun, over, over},
		},
		"by its own effects": {api.CauseAddress, []problem{outage("a")}, []problem{outage("b")}, []string{begun, over}},
	} {
		oneCause := func(_ *snapshot.Live, problems []api.Problem) (out []api.Cause) {
			for i := range problems {
				problems[i].Cause, out = "c", []api.Cause{{ID: "c", Kind: tt.kind, Severity: problems[0].Severity}}
			}
			return out
		}
		n := &Notifier{opts: Options{Timing: DefaultTiming(), Causes: oneCause}}
		to := &configs.Notification{Events: []string{configs.AboutVerdicts}, Locations: []routing.LocationName{"us"}}
		m, start := &record{}, time.Now()
		m.start(&observation{now: start})
		var got []string
		for second := range 200 {
			s := &observation{now: start.Add(time.Duration(second) * time.Second)}
			if second < 150 {
				s.problems = slices.Concat(tt.first, tt.later[:min(max(second-50, 0), len(tt.later))])
			}
			s.problems = n.causesOf(nil, s, m.Open)
			for _, notice := range (&Message{Notices: m.compare(s, fmt.Sprint(second))}).part(to) {
				got = append(got, notice.State)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

// phase is a period in which the problems, which name their causes, do not change.
type phase struct {
	seconds  int
	problems []problem
}

// noticesIn returns the severity and the incident number of each notice that opens or updates an alert.
func noticesIn(phases []phase) (out []string) {
	named := func(_ *snapshot.Live, problems []api.Problem) (all []api.Cause) {
		for _, p := range problems {
			if !slices.ContainsFunc(all, func(c api.Cause) bool { return c.ID == p.Cause }) {
				all = append(all, api.Cause{ID: p.Cause, Severity: p.Severity})
			}
		}
		return all
	}
	n, m, now := &Notifier{opts: Options{Timing: DefaultTiming(), Causes: named}}, &record{}, time.Now()
	m.start(&observation{now: now})
	var incidents []string
	for _, p := range append(phases, phase{seconds: 1}) {
		for range p.seconds {
			now = now.Add(time.Second)
			s := &observation{now: now, problems: p.problems}
			s.problems = n.causesOf(nil, s, m.Open)
			for _, notice := range m.compare(s, now.String()) {
				if !slices.Contains(incidents, notice.Incident) {
					incidents = append(incidents, notice.Incident)
				}
				if notice.State == begun {
					out = append(out, fmt.Sprint(notice.Severity, slices.Index(incidents, notice.Incident)))
				}
			}
		}
	}
	return out
}

func TestRecoveryPagesNobody(t *testing.T) {
	down := func(location, severity, cause string) problem {
		p := api.Problem{Severity: severity, Code: catalogue.TargetDown, Subject: "target/" + location, Cause: cause}
		return problem{Problem: p, location: location}
	}
	const pay = "profile/pay"
	jp, eu, outage := down("jp", warning, pay), down("eu", warning, pay), down("", critical, pay)
	two, everywhere := phase{30, []problem{jp, down("eu", warning, "address/lb")}}, phase{30, []problem{jp, outage}}
	for name, tt := range map[string]struct {
		phases []phase
		want   string
	}{
		"a check recovers late": {[]phase{two, {20, []problem{jp, eu}}, {9, []problem{eu}}}, "warning0 warning1"},
		"it stays down":         {[]phase{two, {70, []problem{jp, eu}}}, "warning0 warning1 warning2"},
		"an outage meanwhile":   {[]phase{two, {9, []problem{jp, eu, outage}}}, "warning0 warning1 critical2"},
		"a partial recovery":    {[]phase{everywhere, {90, []problem{jp}}}, "critical0 warning0"},
		"a gradual recovery":    {[]phase{everywhere, {8, []problem{jp}}}, "critical0"},
		"a relapse":             {[]phase{everywhere, {30, []problem{jp}}, everywhere}, "critical0 warning0 critical1"},
	} {
		if got := strings.Join(noticesIn(tt.phases), " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
