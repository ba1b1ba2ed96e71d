package certificates

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/node/nodetest"
)

// validations plays a day in which every validation fails, and returns when they were tried.
func validations(seen func(time.Duration) string) (out []time.Duration) {
	start, it := time.Now(), &hostRecord{}
	for at := time.Duration(0); at < 24*time.Hour; at += delegationInterval {
		now := start.Add(at)
		found := &delegation{Seen: seen(at), Absent: seen(at) == "", At: now}
		if it.retryFor(found); !now.Before(it.Retry) {
			out = append(out, at)
			it.scheduleRetry(failure{delegation: found}, now)
		}
	}
	return out
}

func TestRetryFollowsDelegation(t *testing.T) {
	for _, before := range []string{"", "ns.old-provider.test."} {
		for _, delegated := range []time.Duration{time.Minute, 20 * time.Minute, 15 * time.Hour} {
			var after []time.Duration
			for _, at := range validations(func(at time.Duration) string {
				return map[bool]string{false: before, true: "ns1.gtm.test."}[at >= delegated]
			}) {
				if at >= delegated {
					after = append(after, at-delegated)
				}
			}
			if len(after) < 2 || after[0] > delegationInterval || after[1] > 3*time.Minute {
				t.Errorf("from %q after %v: got attempts %v later, want one immediately and one soon", before, delegated, after)
			}
		}
	}
}

func TestRetriesSpareRateLimits(t *testing.T) {
	for name, tt := range map[string]struct {
		seen      func(time.Duration) string
		firstHour int
	}{
		"never delegated": {func(time.Duration) string { return "" }, 4},
		"unstable":        {func(at time.Duration) string { return at.String() }, 12},
	} {
		perHour := map[time.Duration]int{}
		for _, at := range validations(tt.seen) {
			perHour[at/time.Hour]++
		}
		for hour, n := range perHour {
			if hour == 0 && n > tt.firstHour || hour > 0 && n > 5 {
				t.Errorf("%s: got %d validations in hour %d", name, n, hour)
			}
		}
	}
}

func TestFreeFailuresDoNotLengthenBackoff(t *testing.T) {
	now, it := time.Now(), &hostRecord{}
	for range 100 {
		if it.scheduleRetry(failure{free: true}, now); it.Retry.Sub(now) > 20*time.Second {
			t.Fatalf("got a delay of %v, want at most 20s", it.Retry.Sub(now))
		}
	}
	if it.scheduleRetry(failure{}, now); it.Retry.Sub(now) < minBackoff || it.Retry.Sub(now) > 2*minBackoff {
		t.Errorf("got a delay of %v after the first refusal, want about %v", it.Retry.Sub(now), minBackoff)
	}
	if it.scheduleRetry(failure{free: true, notBefore: now.Add(time.Hour)}, now); it.Retry.Sub(now) != time.Hour {
		t.Errorf("got a delay of %v, want the hour that the authority asked for", it.Retry.Sub(now))
	}
}

func TestUnavailableAuthorityIsRetriedSoon(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	c := open(t, nodetest.New(t), ringOf(t, 1))
	c.lookupDelegation = func(context.Context, dnswire.Name) (string, error) { return "", errors.New("no resolver") }
	p := c.plan()
	p.Directory = fmt.Sprint(server.URL, "/directory")
	c.attempt(p, "www.gtm.test")
	if it := c.record("www.gtm.test"); it.Failed != 1 || time.Until(it.Retry) > 2*minFreeBackoff {
		t.Errorf("got %d failures and a retry in %v, want one and a few seconds", it.Failed, time.Until(it.Retry))
	}
}
