package pipeline

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"meridian/gateway/policy/subscription"
	"meridian/gateway/record"
)

type accessWatcher struct {
	record.Holder
	allowed func() bool
}

func (w *accessWatcher) WatchAccess(allowed func() bool) { w.allowed = allowed }

func TestKeysOfStreamsAreWatched(t *testing.T) {
	for name, change := range map[string]func(*subscription.Subscription){
		"suspended": func(s *subscription.Subscription) { s.State = subscription.Suspended },
		"expired":   func(s *subscription.Subscription) { s.Expires = time.Now() },
		"new scope": func(s *subscription.Subscription) { s.Scope.Value = "/apis/keyed" },
		"new key":   func(s *subscription.Subscription) { s.Primary.Value = subscription.HashOf("new") },
		"other key": func(s *subscription.Subscription) { s.Secondary.Value = subscription.HashOf("new") },
	} {
		s, w := keyedStage(t), &accessWatcher{Holder: new(record.Record)}
		resp, err := s.RoundTrip(httptest.NewRequestWithContext(record.With(t.Context(), w), http.MethodGet, "/plain?subscription-key=all+key1", nil))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		before, _ := s.o.Subscriptions().Find("all+key1")
		after := *before
		change(&after)
		s.o.Subscriptions().Put(&after)
		if got := w.allowed(); got != (name == "other key") {
			t.Errorf("%s: got allowed %t", name, got)
		}
	}
}

func TestStreamsFollowProductChanges(t *testing.T) {
	s, w := keyedStage(t), &accessWatcher{Holder: new(record.Record)}
	resp, err := s.RoundTrip(httptest.NewRequestWithContext(record.With(t.Context(), w), http.MethodGet, "/plain?subscription-key=t1+key1", nil))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	for name, tt := range map[string]struct {
		apis []API
		want bool
	}{
		"unchanged":                {s.config.APIs, true},
		"removed from the product": {[]API{{Name: "plain", Backend: "b", SubscriptionRequired: true}}, false},
		"opened to everyone":       {[]API{{Name: "plain", Backend: "b"}}, true},
		"deleted":                  {nil, true},
	} {
		s.config.APIs = tt.apis
		s.apply()
		if got := w.allowed(); got != tt.want {
			t.Errorf("API %s: got allowed %t; want %t", name, got, tt.want)
		}
	}
}
