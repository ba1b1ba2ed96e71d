package snapshot

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/routing"
)

const slowDocument = head + `
locations:
  - {name: West US 2, slowStart: 16s, gateways: [{name: w1, addresses: [192.0.2.10]}, {name: w2, addresses: [192.0.2.11, 192.0.2.12]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Weighted, weightByCapacity: true}
`

// TestWarmUp checks the warm-up step of a gateway that came up later than the others.
func TestWarmUp(t *testing.T) {
	g := compiled(t, slowDocument, nil)
	now := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	up := func(ago time.Duration) healthprobe.Decision {
		return healthprobe.Decision{Health: routing.Up, Since: now.Add(-ago)}
	}
	w1, w2 := healthprobe.TargetID("@westus2/w1/192.0.2.10"), healthprobe.TargetID("@westus2/w2/192.0.2.11")
	other := healthprobe.TargetID("@westus2/w2/192.0.2.12") // another address of w2
	for _, tt := range []struct {
		name     string
		verdicts map[healthprobe.TargetID]healthprobe.Decision
		leaving  string
		forced   string
		want     string // Warmup of each address, Units
	}{
		{"half of the time over", map[healthprobe.TargetID]healthprobe.Decision{w1: up(time.Hour), w2: up(8 * time.Second), other: up(7 * time.Second)}, "", "", "0 8 7, 24"},
		{"just up", map[healthprobe.TargetID]healthprobe.Decision{w1: up(time.Hour), w2: up(0), other: up(0)}, "", "", "0 1 1, 17"},
		{"all of the time over", map[healthprobe.TargetID]healthprobe.Decision{w1: up(time.Hour), w2: up(16 * time.Second), other: up(time.Hour)}, "", "", "0 0 0, 32"},
		{"no verdict yet", map[healthprobe.TargetID]healthprobe.Decision{w1: up(time.Hour)}, "", "", "0 1 1, 17"},
		{"no verdict on any", nil, "", "", "0 0 0, 32"},
		{"up since nobody knows when", map[healthprobe.TargetID]healthprobe.Decision{w1: {Health: routing.Up}, w2: {Health: routing.Up}, other: up(time.Second)}, "", "", "0 0 1, 32"},
		{"soon after the first", map[healthprobe.TargetID]healthprobe.Decision{w1: up(15 * time.Second), w2: up(0), other: up(0)}, "", "", "0 0 0, 32"},
		{"the only one", map[healthprobe.TargetID]healthprobe.Decision{w1: {Health: routing.Down}, w2: up(0), other: up(0)}, "", "", "0 0 0, 16"},
		{"the other one leaves", map[healthprobe.TargetID]healthprobe.Decision{w1: up(time.Hour), w2: up(0), other: up(0)}, "w1", "", "0 0 0, 16"},
		{"operators say that it is up", map[healthprobe.TargetID]healthprobe.Decision{w1: up(time.Hour), w2: up(0), other: up(0)}, "", "up", "0 0 1, 32"},
		{"all down", map[healthprobe.TargetID]healthprobe.Decision{w1: {Health: routing.Down}, w2: {Health: routing.Down}, other: {Health: routing.Down}}, "", "", "0 0 0, 0"},
	} {
		o := &intent.Outcome{Effective: map[intent.Target]intent.Effective{}}
		if tt.forced != "" {
			o.Effective[intent.Target{Object: intent.Object("target/" + string(w2)), Property: intent.Verdict}] = intent.Effective{Text: tt.forced}
		}
		l := g.Fold(o, tt.verdicts, nil, map[string]bool{tt.leaving: true}, now).Location(0)
		got := fmt.Sprintf("%d %d %d, %d", l.Gateways[0].Warmup, l.Gateways[1].Warmup, l.Gateways[2].Warmup, l.Units)
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

// TestAutomaticWeightsMoveSlowly checks that starting gateways never move more clients in a minute
// than safety.maxShiftPerMinute allows.
func TestAutomaticWeightsMoveSlowly(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	start := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for range 2000 {
		percent := 1 + rng.IntN(99)
		r := ramp{slowStart: time.Duration(rng.IntN(3)) * time.Minute, growth: growthWithin(percent)}
		var locations [3][]time.Time
		for i := range locations {
			locations[i] = append(locations[i], start)
			for range rng.IntN(20) {
				locations[i] = append(locations[i], start.Add(time.Minute+time.Duration(rng.IntN(1200))*time.Second))
			}
			slices.SortFunc(locations[i], time.Time.Compare)
		}
		weights := func(at time.Time) (out [3]float64) {
			total := 0.0
			for i, since := range locations {
				there, _ := slices.BinarySearchFunc(since, at.Add(1), time.Time.Compare)
				out[i] = float64(r.units(since[:there], at)) * float64(1+i)
				total += out[i]
			}
			for i := range out {
				out[i] /= total
			}
			return out
		}
		at := start.Add(time.Duration(rng.IntN(1500)) * time.Second)
		before, after, moved := weights(at), weights(at.Add(time.Minute)), 0.0
		for i := range before {
			moved += math.Max(0, after[i]-before[i])
		}
		const step = 0.05 // a sixteenth of a gateway, where there is one
		if moved > float64(percent)/100+step {
			t.Fatalf("%+v, locations %v: %.3f of the clients move in the minute after %v, want at most %d %%", r, locations, moved, at, percent)
		}
	}
}
