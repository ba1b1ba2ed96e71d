package drill

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/catalogue"
	"meridian/internal/success"
	"meridian/routing"
)

// recoveryCase is a drill of west, whose clients move to east within the TTL. Times are seconds of the drill.
type recoveryCase struct {
	name, why  string
	rate       float64 // of west's clients; the default is 8
	length     int     // the default is 60
	fault      string  // the result of the moved requests
	part       float64 // of the moved requests that have the fault; the default is all
	from, to   int     // of the fault, if not zero; an earlier fault also affects east's own clients
	others     float64 // the rate of east's own clients
	errors     float64 // the usual share
	cached     float64
	scanners   float64 // the rate at each gateway
	stragglers float64
	share      float64
	stop       int
	extra      int  // the rate of additional rejections during the drill
	local      bool // all backends are in west
	redirects  bool // every success is a temporary redirect
	services   int  // that share the log
}

const caseTTL, caseDetection = 10, 5

// run returns the timeline, when the last client was affected, and for how many seconds it was overdue.
func (c recoveryCase) run(t *testing.T, mode Mode, seed uint64) (tl *Timeline, recovered, overdue float64) {
	t.Helper()
	spec := Spec{ID: "d", Location: "west", Mode: mode, For: time.Minute, Share: c.share}
	spec.Hypothesis.MaxErrorRate, spec.Context = new(1.0), Context{Zone: "z", TTL: caseTTL * time.Second}
	random, length := rand.New(rand.NewPCG(seed, 2)), cmp.Or(c.length, 60)
	counts, recorders := map[routing.LocationName]*Counts{}, map[routing.LocationName]*Recorder{}
	for _, at := range []routing.LocationName{"west", "east"} {
		recorders[at] = NewRecorder("d", string(at), at, nil, worldZero)
		recorders[at].BeginResults(&spec, nil, nil)
		counts[at] = &Counts{
			Results: map[routing.LocationName]success.Counts{}, Answers: map[routing.LocationName]uint64{},
			Latency: bucketsOf(latencyBounds(), nil), Redirects: map[routing.LocationName]uint64{},
		}
	}
	send := func(gateway, handler routing.LocationName, result string) {
		n, backend := success.Counts{Succeeded: 1}, handler
		switch {
		case result == "firewall":
			return
		case result == "404":
			n = success.Counts{Doubtful: 1}
		case result != "refused" && random.Float64() < c.cached:
			backend = ""
		case result == "401":
			n = success.Counts{Rejected: 1}
		case result == "500", result == "refused", random.Float64() < c.errors:
			n = success.Counts{Failed: 1}
		case result == "west", c.local:
			backend = "west"
		}
		if result == "302" || c.redirects && n.Succeeded > 0 {
			n = success.Counts{Doubtful: 1}
			counts[handler].Redirects[backend]++
		}
		counts[gateway].Arrivals++
		counts[handler].Results[backend] = counts[handler].Results[backend].Plus(n)
	}
	var since Stamp
	for s := -30; ; s++ {
		tl = NewTimeline(spec)
		tl.Monitors = []Monitor{{Interval: caseDetection * time.Second}}
		for at, r := range recorders {
			now := worldZero.Add(time.Duration(s+31) * time.Second)
			r.Sample(now, *counts[at])
			r.addRow(&spec, "shop", now, rowOf(counts[at], "west"), max(1, c.services))
			r.SetProfiles([]ProfileResult{{Profile: "shop", Result: Moved}})
			if kind, ok := map[int]Kind{0: Applied, length: Lifted}[s]; ok {
				r.Mark(now, Mark{Kind: kind}, *counts[at])
			}
			tl.Nodes = append(tl.Nodes, r.Log())
		}
		if s%2 == 0 && (s < 60 || s > length-10) {
			_, last := tl.Overdue(spec.Context.TTL)
			since = min(cmp.Or(since, last), last)
			overdue = max(overdue, last.Since(since).Seconds())
		}
		if s == length {
			return tl, recovered, overdue
		}
		for range int(poisson(random, c.scanners)) {
			send("east", "east", "404")
			send("west", "west", map[bool]string{false: "404", true: "refused"}[s >= 0 && mode != Drain])
		}
		for range int(poisson(random, c.others)) {
			send("east", "east", map[bool]string{true: c.fault}[c.from < 0 && random.Float64() < cmp.Or(c.part, 1)])
		}
		for i := 0; s >= 5 && i < c.extra; i++ {
			send("east", "east", "401")
		}
		if c.stop > 0 && s >= c.stop {
			continue
		}
		counts["east"].Answers["east"]++
		for range int(poisson(random, cmp.Or(c.rate, 8))) {
			fault := ""
			if s >= c.from && s < cmp.Or(c.to, length) && random.Float64() < cmp.Or(c.part, 1) {
				fault = c.fault
			}
			late := float64(s-map[Mode]int{Outage: caseDetection}[mode]) < caseTTL*random.Float64()
			switch {
			case s < 0, random.Float64() > spec.Portion(), late && c.share > 0:
				send("west", "west", "")
			case !late && random.Float64() >= c.stragglers:
				send("east", "east", fault)
			case mode == Drain:
				send("west", "east", strings.TrimPrefix(fault, "firewall"))
			default:
				send("west", "west", "refused")
			}
			if s >= 0 && (fault != "" || late && mode != Drain && c.share == 0) {
				recovered = float64(s + 1)
			}
		}
	}
}

func TestRecovery(t *testing.T) {
	const seeds = 1 // raise this when changing a threshold
	for _, c := range []recoveryCase{
		{name: "500", fault: "500", why: whyFailed},
		{name: "401", fault: "401", why: whyRejected},
		{name: "404 beside scanners", fault: "404", scanners: 3, why: whyRejected},
		{name: "firewall", fault: "firewall", why: whyVanished},
		{name: "firewall beside other clients", fault: "firewall", others: 8, why: whyVanished},
		{name: "one API of five", fault: "500", part: .2, why: whyFailed},
		{name: "hidden by other clients", fault: "401", rate: 4, others: 200, why: whyRejected},
		{name: "hidden by the cache", fault: "500", rate: 50, cached: .97, why: whyFailed},
		{name: "drilled backends", fault: "west", why: whyLocal},
		{name: "drilled backends for a share", fault: "west", share: .3, why: whyLocal},
		{name: "share fails", fault: "500", rate: 100, share: .03, why: whyFailed},
		{name: "failing before", fault: "500", from: -30, others: 50, why: whyFailed},
		{name: "rejecting before", fault: "401", from: -30, others: 8, why: whyRejected},
		{name: "partly failing before", fault: "500", part: .3, from: -30, rate: 20, others: 20, why: whyFailed},
		{name: "collapse", fault: "500", from: 45, why: whyFailed},
		{name: "quiet and broken", fault: "500", rate: .4, why: whyFailed},
		{name: "drilled backends with steady errors", local: true, errors: .03, why: whyLocal},
		{name: "drilled backends with a brief fault", local: true, fault: "500", from: 30, to: 32, why: whyLocal},
		{name: "drilled backends fail", local: true, fault: "500", part: .3, why: whyFailed},
		{name: "drilled backends and a firewall", local: true, fault: "firewall", others: 8, why: whyVanished},
		{name: "401 beside other clients", fault: "401", others: 16, why: whyRejected},
		{name: "401 for one API of five", fault: "401", part: .2, rate: 30, why: whyRejected},
		{name: "collapse in a full log", services: 1000, length: 300, fault: "500", from: 280, why: whyFailed},
		{name: "302", fault: "302", why: whyRejected},
		{name: "404 instead of redirects", redirects: true, fault: "404", why: whyRejected},
		{name: "redirects of drilled backends", redirects: true, fault: "west", why: whyLocal},

		{name: "healthy"},
		{name: "redirects with steady errors", redirects: true, errors: .01, rate: 30},
		{name: "full log", services: 1000, length: 300},
		{name: "additional rejections", extra: 3},
		{name: "many additional rejections", extra: 30, others: 8},
		{name: "share", share: .2},
		{name: "scanners", scanners: 3},
		{name: "only scanners", scanners: 3, rate: 1e-9},
		{name: "steady errors", errors: .01, rate: 30},
		{name: "steady errors of other clients", errors: .01, others: 200},
		{name: "many steady errors", errors: .1, others: 50},
		{name: "quiet", rate: .3},
		{name: "stragglers", stragglers: .12},
		{name: "load stops", stop: 22},
		{name: "brief fault", fault: "500", from: 30, to: 32},
		{name: "short", length: 2, others: 8},
	} {
		for _, mode := range []Mode{Drain, Loss, Outage} {
			if c.name == "short" && mode != Drain || c.share > 0 && mode == Outage {
				continue
			}
			for seed := range uint64(seeds) {
				tl, want, overdue := c.run(t, mode, seed)
				r, healthy := NewReport(tl), c.why == ""
				harmless := healthy || c.why == whyLocal
				if r.Verdict != verdictOf(healthy) || r.Profiles[0].Why != c.why || overdue < 4 != harmless {
					t.Errorf("%s, %s, seed %d: got %s, %q, overdue for %v s; want the reason %q",
						c.name, mode, seed, r.Verdict, r.Clients.Why, overdue, c.why)
				}
				exact := healthy && c.stragglers+c.scanners == 0
				if got := r.Recovery().After; exact && math.Abs(got.Seconds()-want) > 2 {
					t.Errorf("%s, %s, seed %d: got a recovery after %s, want %v s", c.name, mode, seed, got, want)
				}
			}
		}
	}
}

func TestRecoveryNeedsEvidence(t *testing.T) {
	lostStandby := func(tl *Timeline) {
		tl.Nodes = slices.DeleteFunc(tl.Nodes, func(l NodeLog) bool { return l.Location == "east" })
		tl.Missing = []string{"east"}
	}
	busyService := func(tl *Timeline) {
		busy, _, _ := recoveryCase{rate: 500}.run(t, Outage, 0)
		for _, l := range tl.Nodes {
			i := slices.IndexFunc(busy.Nodes, func(o NodeLog) bool { return o.Node == l.Node })
			l.Results["busy"] = busy.Nodes[i].Results["shop"]
		}
	}
	unrelated := func(tl *Timeline) {
		for _, l := range tl.Nodes {
			end := l.Results["shop"][90][colTime]
			l.Results["other"] = []resultRow{{colTime: end - 30_000}, {colTime: end, colFailed: 300}}
		}
	}
	repeated := func(tl *Timeline) {
		tl.PreviousEnd = StampOf(worldZero.Add(24 * time.Second))
	}
	noLimits := func(tl *Timeline) { tl.Spec.Hypothesis = Hypothesis{} }
	for _, c := range []struct {
		traffic recoveryCase
		edit    func(*Timeline)
		want    Verdict
		text    string
	}{
		{recoveryCase{fault: "500"}, lostStandby, NotMeasurable, "log of gateway east is unavailable"},
		{recoveryCase{fault: "500"}, noLimits, NotMet, whyFailed},
		{recoveryCase{fault: "500", rate: 1}, busyService, NotMet, "elsewhere: shop did not recover"},
		{recoveryCase{fault: "404", from: -30, others: 5, rate: 1e-9}, repeated, NotMeasurable, "seen to succeed"},
		{recoveryCase{}, unrelated, Met, "Requests succeeded"},
		{recoveryCase{stragglers: 1}, noLimits, NotMet, whyLate},
		{recoveryCase{length: 4}, noLimits, NotMet, whyLate},
		{recoveryCase{rate: 1e-9}, noLimits, NoHypothesis, "Only DNS and health checks were measured"},
	} {
		tl, _, _ := c.traffic.run(t, Outage, 0)
		c.edit(tl)
		if r := NewReport(tl); r.Verdict != c.want || !strings.Contains(strings.Join(r.lead(), " "), c.text) {
			t.Errorf("got %q, want %s and %q", r.lead(), c.want, c.text)
		}
	}
}

func TestRelayedRequestsDoNotProveThatClientsCanMove(t *testing.T) {
	addEastRows := func(name routing.ProfileName) func(*Timeline) {
		return func(tl *Timeline) {
			busy, _, _ := recoveryCase{others: 8}.run(t, Drain, 0)
			east := busy.Nodes[slices.IndexFunc(busy.Nodes, func(l NodeLog) bool { return l.Node == "east" })]
			east.Node, east.Location = "north", "north"
			east.Results = map[routing.ProfileName][]resultRow{name: east.Results["shop"]}
			tl.Nodes = append(tl.Nodes, east)
		}
	}
	for _, c := range []struct {
		traffic recoveryCase
		edit    func(*Timeline)
		want    Verdict
		text    string
	}{
		{recoveryCase{name: "clients ignore the TTL", stragglers: 1}, nil, NotMeasurable, "for several TTLs"},
		{recoveryCase{name: "few requests", stragglers: 1, rate: .05}, nil, NotMeasurable, "shop were only relayed"},
		{recoveryCase{name: "short", fault: "firewall", length: 3}, nil, NotMeasurable, "No client reached the standby"},
		{recoveryCase{name: "another standby is reached", stragglers: 1}, addEastRows("shop"), NotMeasurable, "relayed"},
		{recoveryCase{name: "another service arrives", stragglers: 1}, addEastRows("pay"), NotMeasurable, "relayed"},
		{recoveryCase{name: "quiet beside a busy service", stragglers: 1, rate: .05}, addEastRows("pay"), Met, ""},
		{recoveryCase{name: "the standby has clients", stragglers: 1, others: 2}, nil, Met, "still being relayed"},
	} {
		tl, _, overdue := c.traffic.run(t, Drain, 0)
		if c.edit != nil {
			c.edit(tl)
		}
		r := NewReport(tl)
		if r.Verdict != c.want || overdue > 0 || !strings.Contains(string(r.document().markdown()), c.text) {
			t.Errorf("%s: got %q, want %s and %q", c.traffic.name, r.lead(), c.want, c.text)
		}
	}
}

func TestResultsAreBoundedAndSurviveRestart(t *testing.T) {
	r, now := NewRecorder("d", "n", "east", nil, worldZero), worldZero
	for range 2 {
		for n := range uint64(1001) {
			now = now.Add(time.Second)
			r.SampleResults(&Spec{}, now, map[routing.ProfileName]Counts{"shop": {Arrivals: n}})
		}
		data, err := r.Log().shifted(-5).Encode()
		if err != nil {
			t.Fatal(err)
		}
		log, err := DecodeLog(data)
		if err != nil {
			t.Fatal(err)
		}
		r = Resume(log, now)
	}
	if rows := r.Log().Results["shop"]; len(rows) > maxServiceRows || rows[len(rows)-1][colArrivals] != 2000 {
		t.Errorf("got %d rows up to %v, want 2000 arrivals", len(rows), rows[len(rows)-1])
	}
}

func TestIncidentBeginsWithDrill(t *testing.T) {
	started := Event{At: 1000, Kind: catalogue.DrillStarted, Location: "west", Text: "outage drill of west"}
	ended := Event{At: 1500, Kind: catalogue.DrillEnded, Location: "west"}
	for want, events := range map[Stamp][]Event{1000: {started}, 2000: {started, ended}} {
		in := Incident{Period: Period{2000, 9000}, Began: Moment{At: 2000}, Locations: []routing.LocationName{"west"}}
		if in.beginWithDrill(events); in.Began.At != want {
			t.Errorf("got %d, want %d", in.Began.At, want)
		}
	}
}

func TestStandbyCheck(t *testing.T) {
	for _, c := range []struct{ down, force, refused bool }{{true, false, true}, {true, true, false}, {}} {
		p := prechecker{Spec: Spec{Force: c.force}, Standbys: []StandbyFault{{Down: c.down}}}
		p.standbys()
		if _, refused := Refusal(p.findings); refused != c.refused || len(p.findings) != 1 {
			t.Errorf("%+v: got %+v", c, p.findings)
		}
	}
}
