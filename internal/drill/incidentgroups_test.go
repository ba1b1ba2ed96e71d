package drill

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/routing"
)

func TestUnrelatedFaultsAreSeparateIncidents(t *testing.T) {
	h := &History{Period: Period{oneSecond, 600 * oneSecond}}
	h.Read = func(p Period, _ string) *Recording { return &Recording{Period: p, Step: oneSecond} }
	fail := func(second, service int, location routing.LocationName, address, cause string) {
		at, profile := Stamp(second)*oneSecond, fmt.Sprint("s", service)
		h.Faults = append(h.Faults, Fault{
			At: at, Began: at - 5*oneSecond, Ended: at + 60*oneSecond, ChangesDNS: true, Address: address, Cause: cause,
			Profiles: []string{profile}, Locations: []routing.LocationName{location},
		})
	}
	for i := range 10 {
		// The wider causes are only evident once half of the checks have failed.
		dark, balancer := fmt.Sprint("profile/s", i), fmt.Sprint("profile/s", i)
		if i >= 5 {
			dark, balancer = "location/jp", "address/lb"
		}
		fail(100+i, i, "jp", fmt.Sprint(i), dark)
		fail(100+i, i, "eu", "lb", balancer)
	}
	fail(111, 99, "eu", "own", "profile/s99")
	fail(112, 99, "us", "own", "profile/s99")
	fail(400, 99, "us", "own", "profile/s99")
	var got []string
	for _, in := range NewIncidentReport(h).Incidents {
		got = append(got, fmt.Sprint(in.Cause, in.Locations, in.Services, in.FirstChanged.After))
	}
	want := []string{"location/jp[jp] 10 5s", "address/lb[eu] 10 5s", "[eu us] 1 5s", "[us] 1 5s"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBackendsAtOneAddressAreOneIncident(t *testing.T) {
	h := &History{Period: Period{oneSecond, 600 * oneSecond}}
	h.Read = func(p Period, _ string) *Recording { return &Recording{Period: p, Step: oneSecond} }
	for step, location := range []routing.LocationName{"eu", "us"} {
		for i := range 3 {
			at, profile := Stamp(100+28*step+2*i)*oneSecond, fmt.Sprint("s", i)
			f := Fault{At: at, Ended: 200 * oneSecond, Profiles: []string{profile}, Locations: []routing.LocationName{location}}
			backend, check := f, f
			backend.Subject, backend.Address = "backend/"+profile, "lb-"+string(location)
			check.Subject, check.Cause, check.At = "target/"+profile, "profile/"+profile, at+oneSecond
			h.Faults = append(h.Faults, backend, check)
		}
	}
	var got []string
	for _, in := range NewIncidentReport(h).Incidents {
		got = append(got, fmt.Sprint(in.Cause, in.Locations, len(in.Faults)))
	}
	if want := []string{"address/lb-eu[eu] 6", "address/lb-us[us] 6"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestClientsHaveMovedWhenTheyArriveElsewhere has traffic from 80 s, a cut at 100 s and a DNS change at 105 s.
func TestClientsHaveMovedWhenTheyArriveElsewhere(t *testing.T) {
	const moved = 113
	counts := &Recording{Period: Period{oneSecond, 200 * oneSecond}, Step: oneSecond, TTL: 30 * time.Second}
	for location, arrivals := range map[routing.LocationName]func(second int) int{
		"eu": func(s int) int { return 2 * (min(s, 100) - 80) },
		"us": func(s int) int { return 4*(s-80) + 2*max(0, s-moved) },
	} {
		l := NodeLog{Node: string(location), Location: location}
		for second := 80; second < 200; second++ {
			sample := Sample{At: Stamp(second) * oneSecond}
			sample.Arrivals = uint64(arrivals(second))
			l.Samples = append(l.Samples, sample)
		}
		counts.Nodes, counts.Coverage = append(counts.Nodes, l), map[string]Coverage{"eu": {Gateway: true}, "us": {Gateway: true}}
	}
	in := &Incident{Period: Period{100 * oneSecond, 150 * oneSecond}, Locations: []routing.LocationName{"eu"}}
	in.FirstChanged = Moment{Known: true, At: 105 * oneSecond}
	if in.timeMove(counts, nil); in.ClientsMoved.At != moved*oneSecond {
		t.Errorf("got %+v, want second %d", in.ClientsMoved, moved)
	}
}

// faultIn returns a fault that is detected 5 s after it began. With a cause, it is a failed check.
func faultIn(location routing.LocationName, began, ended Stamp, cause string, profiles ...string) Fault {
	return Fault{
		Began: began * oneSecond, At: (began + 5) * oneSecond, Ended: ended * oneSecond, Subject: fmt.Sprint(profiles),
		Locations: []routing.LocationName{location}, Cause: cause, ChangesDNS: cause != "", Profiles: profiles,
	}
}

func historyOf(faults ...Fault) *History {
	return &History{Period: Period{oneSecond, 600 * oneSecond}, Faults: faults, Read: func(p Period, _ string) *Recording {
		return &Recording{Period: p, Step: oneSecond, TTL: 30 * time.Second}
	}}
}

func TestAdoptionOfWiderCauses(t *testing.T) {
	backend := func(profiles ...string) Fault {
		f := faultIn("eu", 100, 200, "", profiles...)
		f.Address = "lb"
		return f
	}
	lost, early := faultIn("eu", 125, 200, "location/eu"), faultIn("eu", 100, 250, "profile/pay", "pay")
	for name, tt := range map[string]struct {
		faults []Fault
		want   string
	}{
		"earlier check":    {[]Fault{early, lost}, "[eu] 2m30s, location/eu[eu] 1m15s"},
		"staggered checks": {[]Fault{early, faultIn("eu", 112, 200, "profile/a", "a"), lost}, "location/eu[eu] 2m30s"},
		"earlier backend":  {[]Fault{backend(), lost}, "location/eu[eu] 1m40s"},
		"backend of any profile": {
			[]Fault{faultIn("us", 65, 109, "", "www"), backend("pay"), backend(), faultIn("eu", 104, 120, "", "www")},
			"[us] 44s, address/lb[eu] 1m40s",
		},
	} {
		var got []string
		for _, in := range NewIncidentReport(historyOf(tt.faults...)).Incidents {
			got = append(got, fmt.Sprint(in.Cause, in.Locations, in.Recovered.After))
		}
		if strings.Join(got, ", ") != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestFailedRequestsBelongToTheNearestFault(t *testing.T) {
	h := historyOf(faultIn("eu", 100, 300, "", "pay"), faultIn("eu", 200, 300, "", "www"))
	groups := h.groupFaults(h.Faults)
	if got := attach(&groups, "eu", Period{201 * oneSecond, 210 * oneSecond}); got != groups[1] {
		t.Errorf("got %+v, want the incident of www", got)
	}
}

func TestSummaryWithoutGateways(t *testing.T) {
	for want, change := range map[string]func(*Fault){
		"in eu: the whole location was down":                     func(*Fault) {},
		"with health checks should have moved after 35 s":        func(*Fault) {},
		"DNS changed after 5 s. Recovered after 20 s.":           func(f *Fault) { f.Ended = 120 * oneSecond },
		"5 s. Recovered after 60 s. Some clients could not move": func(f *Fault) { f.NoAlternative = true },
		"the checks of 2 services":                               func(f *Fault) { f.Services = []string{"www", "shop"} },
	} {
		f := faultIn("eu", 100, 160, "location/eu", "shop")
		change(&f)
		got := NewIncidentReport(historyOf(f)).Incidents[0].sentence()
		if !strings.Contains(got, want) || strings.Contains(got, "had moved") {
			t.Errorf("got %q, want %q and no move as a fact", got, want)
		}
	}
}
