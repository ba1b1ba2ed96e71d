package inspection

import (
	"encoding/json"
	"testing"
	"time"

	"meridian/gateway/stats"
)

// TestArrivalsWithClockSkew checks that a node's clock being an hour behind does not age its last
// late request by an hour.
func TestArrivalsWithClockSkew(t *testing.T) {
	theirs := time.Now().Add(-time.Hour).Round(0)
	a := gatewayCounts{Now: theirs}
	a.Late.Last = theirs.Add(-time.Minute)
	a.Late.Networks = []stats.Network{{Last: theirs.Add(-2 * time.Minute)}}
	var received gatewayCounts
	data, err := json.Marshal(&a)
	if err == nil {
		err = json.Unmarshal(data, &received)
	}
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	c := received.toLocalClock(now)
	if got, network := now.Sub(c.Late.Last), now.Sub(c.Late.Networks[0].Last); got != time.Minute || network != 2*time.Minute {
		t.Errorf("got the last client %v ago and one of the network %v ago, want 1m0s and 2m0s", got, network)
	}
}
