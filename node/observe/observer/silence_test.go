package observer

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/routing"
)

const fastProfile = `profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: 80, intervalInSeconds: 30, fastInterval: 500ms}
    endpoints:
      - {name: eu, target: 192.0.2.1, endpointLocation: West Europe}
      - {name: jp, target: 192.0.2.2, endpointLocation: Japan East}
`

// failingDialer connects until the given time, and refuses connections afterwards.
type failingDialer struct{ from time.Time }

func (d failingDialer) DialContext(context.Context, string, string) (net.Conn, error) {
	if !time.Now().Before(d.from) {
		return nil, syscall.ECONNREFUSED
	}
	client, server := net.Pipe()
	return client, server.Close()
}

// openObserver returns an observer that has loaded the saved state and has not started.
func openObserver(t *testing.T, o Options) *Observer {
	t.Helper()
	ob := New(o)
	if err := ob.OpenProber(nil, nil); err != nil {
		t.Fatal(err)
	}
	ob.Load()
	monitors := o.Live().Service.Monitors
	if err := ob.prober.SetTargets([]healthprobe.Target{monitors[0].Target, monitors[1].Target}); err != nil {
		t.Fatal(err)
	}
	return ob
}

// Both endpoints fail between two scheduled probes, and gossip suspects only the node in Europe.
func TestSuspectedFailureIsDetectedAndSaved(t *testing.T) {
	l := nodetest.Live(t, nodetest.Header+fastProfile)
	clocktest.Bubble(t, func(t *testing.T) {
		const step = 3 * time.Second
		f := nodetest.Open(t, t.TempDir())
		defer f.Stop(t)
		o, c := options(f, &recordingPublisher{}, l), &silentCluster{Members: f.Members, state: cluster.Suspect}
		o.Registry, o.Dialer, o.Registerer = c, failingDialer{time.Now().Add(step)}, nil
		ob := openObserver(t, o)
		if err := ob.Start(); err != nil {
			t.Fatal(err)
		}
		ob.followSilence(l, <-time.After(step))
		<-time.After(step)
		synctest.Wait()

		for name, observer := range map[string]*Observer{"running": ob, "after a crash": openObserver(t, o)} {
			row := observer.prober.Row()
			for id, want := range map[healthprobe.TargetID]routing.Health{"shop/eu": routing.Down, "shop/jp": routing.Up} {
				if got, _ := row.Entry(id); got.Health != want {
					t.Errorf("%s: got %s %v, want %v", name, id, got.Health, want)
				}
			}
		}
	})
}

// reportingCluster attributes this node's reports to a node in Europe.
type reportingCluster struct{ silentCluster }

func (c *reportingCluster) Registered() []members.Registration {
	return []members.Registration{{ID: c.ID(), Place: "westeurope"}}
}

// countingDialer counts the probes, which all succeed.
type countingDialer struct{ atomic.Int32 }

func (d *countingDialer) DialContext(context.Context, string, string) (net.Conn, error) {
	d.Add(1)
	client, server := net.Pipe()
	return client, server.Close()
}

func TestSilenceStartsAProbeWithinTwoSeconds(t *testing.T) {
	l := nodetest.Live(t, nodetest.Header+fastProfile)
	for phase := 50 * time.Millisecond; phase < Interval; phase += 200 * time.Millisecond {
		clocktest.Bubble(t, func(t *testing.T) {
			f := nodetest.Open(t, t.TempDir())
			defer f.Stop(t)
			o, c := options(f, &recordingPublisher{}, l), &reportingCluster{silentCluster{Members: f.Members}}
			probes := &countingDialer{}
			o.Registry, o.Dialer = c, probes
			if err := openObserver(t, o).Start(); err != nil {
				t.Fatal(err)
			}
			<-time.After(3*time.Second + phase)
			probes.Store(0)
			if err := f.Reports.Any.CommitOwn(string(c.ID()), []byte("{}")); err != nil {
				t.Fatal(err)
			}
			for want, wait := range []time.Duration{1400 * time.Millisecond, 600 * time.Millisecond} {
				if <-time.After(wait); int(probes.Load()) != want {
					t.Errorf("phase %v: got %d probes, want %d", phase, probes.Load(), want)
				}
			}
		})
	}
}
