//go:build linux

package dns

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestGradualReturn judges a fixed share, a ramp that completes and one that stops by DNS answers.
func TestGradualReturn(t *testing.T) {
	harness.Parallel(t)
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	t.Cleanup(broken.Close)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1, Allow: "127.0.0.0/8", Extra: "    steering: \"off\"\napis: [{name: broken, path: /broken, serviceUrl: \"" + broken.URL + "\"}]\n"})
	c.AwaitHealthy(t)
	us, eu := c.Regions[0], c.Regions[1]
	location := func(args ...string) {
		harness.ExitsWith(t, 0, "accepted", us.Server(),
			append(append([]string{"location"}, args...), eu.ID, "--wait", "all")...)
	}
	receives := func(least, most int) {
		t.Helper()
		for _, r := range c.Regions {
			hosttest.Eventually(t, 20*time.Second, fmt.Sprintf("a share of %d to %d%% at %s", least, most, r.Name), func() (bool, string) {
				n := 0
				for i := range 200 {
					if got, _ := r.FirstAddress(fmt.Sprintf("A contoso.gtm.test +subnet=84.128.%d.0/24", i)); got == eu.Address {
						n++
					}
				}
				return n >= 2*least && n <= 2*most, fmt.Sprint(n, " of 200")
			})
		}
	}
	location("disable")
	location("enable", "--share", "5%")
	receives(1, 12)
	harness.ExitsWith(t, 0, "receives 5% of its clients", eu.Server(), "status")
	location("enable", "--over", "10s")
	receives(15, 90)
	receives(100, 100)

	const over = 25 * time.Second
	location("enable", "--profile", "contoso", "--share", "10%", "--over", over.String())
	end := time.After(over)
	hosttest.Eventually(t, over, "the ramp stopping", func() (bool, string) {
		for range 10 {
			eu.TryGet("/broken")
		}
		_, stopped := eu.Problem(t, "ramp_stopped")
		return stopped, "it is still running"
	})
	<-end
	receives(3, 90)
	harness.ExitsWith(t, 1, "the gradual return stopped because", us.Server(), "status")
	location("enable", "--profile", "contoso")
	receives(100, 100)
}
