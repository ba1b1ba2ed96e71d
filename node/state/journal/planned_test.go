package journal_test

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/node/state/journal"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const document = nodetest.Header + `
locations: [{name: westus2, primary: true}, {name: westeurope}]
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig: {protocol: TCP, port: 80, intervalInSeconds: 10}
    endpoints: [{name: us, target: 192.0.2.1, location: westus2}, {name: eu, target: 192.0.2.2, location: westeurope}]
`

func TestTargetThatStaysDownAfterPlannedWork(t *testing.T) {
	key := intent.Key{Object: intent.EndpointObject("shop", "us"), Property: intent.EndpointStatus}
	enabled := nodetest.Live(t, document)
	disabledFor := func(age time.Duration) *snapshot.Live {
		return nodetest.Live(t, document, intent.Held{Key: key, ID: intent.ID{Time: 1}, Text: "Disabled", Age: age})
	}
	with := func(l *snapshot.Live, health routing.Health) *snapshot.Live {
		statuses := map[healthprobe.TargetID]healthprobe.Decision{"shop/us": {Target: "shop/us", Health: health}}
		f := enabled.Fold(l.Outcome, statuses, nil, nil, time.Now())
		out := &snapshot.Live{Folding: f, Snapshot: f.Snapshot(), Outcome: l.Outcome}
		out.Changes.Targets = []healthprobe.TargetID{"shop/us"}
		return out
	}
	for _, tt := range []struct {
		disabledFor, wait time.Duration
		want              []string
	}{
		{time.Hour, 10 * time.Second, []string{"target_down other", "target_up other"}},
		{time.Hour, 10 * time.Minute, []string{"target_down other", "target_down failure", "target_up recovery"}},
		{time.Second, 10 * time.Second, []string{"target_down failure", "target_up recovery"}}, // faster than the checks
	} {
		disabled, wait, want := disabledFor(tt.disabledFor), tt.wait, tt.want
		clocktest.Bubble(t, func(t *testing.T) {
			var got []string
			record := func(_ time.Time, e api.Event) {
				if e.Subject == "target/shop/us" {
					got = append(got, fmt.Sprint(e.Kind, " ", e.Type))
				}
			}
			j := journal.New(journal.Options{Timeline: record, Logger: slog.New(slog.DiscardHandler)})
			j.Started("test")
			j.Published(with(disabled, routing.Up), with(disabled, routing.Down))
			time.Sleep(time.Hour)
			j.RecordOverdue(with(disabled, routing.Down))
			time.Sleep(wait)
			j.RecordOverdue(with(enabled, routing.Down))
			j.Published(with(enabled, routing.Down), with(enabled, routing.Up))
			if !slices.Equal(got, want) {
				t.Errorf("recovery after %s: got %q, want %q", wait, got, want)
			}
		})
	}
}
