package pipeline

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"time"

	"meridian/gateway/policy"
	"meridian/gateway/policy/limit"
	"meridian/gateway/policy/quota"
	"meridian/internal/testing/longtest"
)

// floodCounters overflows every table with anonymous keys that are at their limit.
func (s *stage) floodCounters() {
	now, counters := time.Now(), s.o.Services.Counters
	for i := range 2 * quota.MaxShares {
		key := strconv.Itoa(i)
		counters.Quotas.Take(quota.Window{}.ID(key), 1, 1)
		if i < 50_000 {
			s.o.Limiter.Take(key, 1, time.Hour, 1, now)
			counters.Rates.Take(key, 1, time.Hour, 1, now)
		}
	}
}

func TestOnlySubscriptionCountersSurviveFlood(t *testing.T) {
	longtest.MarkUnlessRace(t)
	s := keyedStage(t)
	s.o.Limiter, s.o.Services.Counters.Rates = limit.New(limit.Options{Keys: 4096}), limit.New(limit.Options{Keys: 4096})
	s.backend("model", says(200, `{"usage": {"prompt_tokens": 5, "completion_tokens": 5}}`), nil)
	// Every limit allows two requests. want holds the status of the third, by path.
	want := map[string]int{"/plain?subscription-key=t1+key1": http.StatusTooManyRequests}
	add := func(name string, p *policy.Program, status int) {
		s.config.APIs = append(s.config.APIs, API{Name: name, Path: "/" + name, Backend: "model", Program: p, SubscriptionRequired: true})
		want["/"+name+"?subscription-key=all+key1"] = status
	}
	for _, by := range []string{policy.BySubscription, policy.ByAPI} {
		add(by, policy.Link((*policy.Tree)(nil).WithSwitches([]policy.Switch{policy.NewRateSwitch(by, 2, time.Hour, by)})), 429)
	}
	for _, tt := range []struct {
		name, element string
		status        int
	}{
		{"rate", `rate-limit-by-key calls="2" renewal-period="300"`, 429},
		{"quota", `quota-by-key calls="2" renewal-period="0"`, 403},
		{"token-rate", `llm-token-limit tokens-per-minute="15"`, 429},
		{"token-quota", `llm-token-limit token-quota="15" token-quota-period="Yearly"`, 403},
	} {
		withKey := func(key string) *policy.Program {
			return program(t, fmt.Sprintf(`<policies><inbound><%s counter-key="@(%s)" /></inbound></policies>`, tt.element, key))
		}
		add(tt.name+"-id", withKey("context.Subscription.Id"), tt.status)
		add(tt.name+"-api", withKey("context.Subscription.Id + context.Api.Id"), tt.status)
		add(tt.name+"-request", withKey("context.Subscription.Id + context.Request.OriginalUrl.Path"), 200)
	}
	s.apply()
	for path := range want {
		s.expectStatuses(path, "", 200)
	}
	s.floodCounters()
	for path, status := range want {
		s.expectStatuses(path, "", 200, status)
	}
}
