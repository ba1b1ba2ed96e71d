package steering

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/routing/steering"
)

func TestServersAreCombined(t *testing.T) {
	l := nodetest.Live(t, strings.Replace(nodetest.Services, "gateways: [{name: e1, addresses: [192.0.2.20]}]",
		`unitCapacity: {requestsPerSecond: 100}, gateways: [{name: e1, addresses: [192.0.2.20, "2001:db8::1"]}, {name: e2, addresses: [192.0.2.21]}, {name: silent, addresses: [192.0.2.22]}]`, 1))
	headers := map[string]string{"e1": "rps=25, errors=1", "e2": "rps=75, errors=0", "pay-eu": "load=2"}
	loads := map[healthprobe.TargetID]healthprobe.LoadReport{}
	for id, m := range l.Index.Monitor {
		if header := headers[m.Gateway+string(m.Profile)]; header != "" {
			load, _ := healthprobe.ParseLoad(header)
			loads[id] = healthprobe.LoadReport{At: time.Now(), Servers: []healthprobe.Load{load}}
		}
	}
	got := probedReports(l, loads).byProfile()
	if want := (steering.Report{Load: new(0.5), Errors: new(0.25), Rate: new(150.0)}); !reflect.DeepEqual(got["contoso"][eu], want) {
		t.Errorf("got %+v, want load 0.5, errors 0.25 and rate 150", got["contoso"])
	}
	if !reflect.DeepEqual(got["pay"][eu], steering.Report{Load: new(2.0)}) {
		t.Errorf("nested profile: got %+v, want load 2", got["pay"])
	}
}

func TestPostedReportReachesEachOwnerAndExpires(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, "apply")
		expect := func(when string, seconds int, shed bool) {
			t.Helper()
			if c.run(seconds, 0); (len(c.nodes[us].shares) > 0) != shed {
				t.Errorf("%s: got %v, want shedding = %v", when, c.nodes[us].shares, shed)
			}
		}
		for at, load := range map[string]float64{eu: 2, us: 0.1} {
			if _, err := c.nodes[eu].service.ReportLoad("contoso", at, api.LoadReport{Load: &load}); err != nil {
				t.Fatal(err)
			}
		}
		c.cut = true
		expect("without contact", 3, false)
		c.cut = false
		expect("with contact", 15, true)
		c.owner = eu
		expect("after a takeover", 15, true)
		expect("after a minute", 35, false)
	})
}
