package subscriptions

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/gateway/policy/subscription"
	"meridian/internal/testing/longtest"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

func open(t *testing.T, f *nodetest.Fixture) *Store {
	t.Helper()
	live := nodetest.Live(t, nodetest.Header+`locations: [{name: West US 2, primary: true}]
apis: [{name: orders, subscriptionRequired: true}]
products: [{name: gold, apis: [orders]}]
`)
	return New(Options{
		Node: nodetest.Name, Records: f.Records,
		Serving: func() (*snapshot.Live, error) { return live, nil },
	})
}

func terms() api.ChangeOptions {
	return api.ChangeOptions{By: "test", Wait: api.WaitAll, Timeout: time.Minute}
}

func request(name string) api.NewSubscription {
	return api.NewSubscription{Name: name, Scope: "/products/Gold"}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func accepts(st *Store, key string) bool {
	s, _ := st.Index().Find(key)
	return s != nil && s.StateAt(time.Now) == subscription.Active
}

func TestConcurrentEdits(t *testing.T) {
	a, b, ctx := open(t, nodetest.New(t)), open(t, nodetest.New(t)), t.Context()
	converge := func(step string, want bool, keys ...string) {
		t.Helper()
		for from, to := range map[*Store]*Store{a: b, b: a} {
			if err := to.table.Ledger.Import(from.table.Ledger.Export(), 0); err != nil {
				t.Fatal(err)
			}
			to.reload()
			for i, key := range keys {
				if got := accepts(to, key); got != want {
					t.Errorf("%s: key %d accepted: got %t, want %t", step, i, got, want)
				}
			}
		}
	}
	update := func(st *Store, s api.SubscriptionSettings) { must(st.UpdateSubscription(ctx, "s", s, terms())) }
	old := must(a.CreateSubscription(ctx, request("s"), terms()))
	converge("created", true, old.PrimaryKey, old.SecondaryKey)

	primary := must(a.RotateSubscriptionKey(ctx, "s", api.KeyRotation{Key: "primary"}, terms())).PrimaryKey
	secondary := must(b.RotateSubscriptionKey(ctx, "s", api.KeyRotation{Key: "secondary"}, terms())).SecondaryKey
	converge("replaced keys", false, old.PrimaryKey, old.SecondaryKey)
	converge("new keys", true, primary, secondary)

	update(a, api.SubscriptionSettings{State: "suspended"})
	update(b, api.SubscriptionSettings{State: "suspended"})
	update(b, api.SubscriptionSettings{State: "active"})
	converge("suspended", false, primary)
	update(b, api.SubscriptionSettings{State: "active"})
	converge("activated", true, primary)

	update(a, api.SubscriptionSettings{Expires: "2001-01-01"})
	update(b, api.SubscriptionSettings{Expires: "9000-01-01"})
	converge("expired", false, primary)
	update(b, api.SubscriptionSettings{Expires: "never"})
	converge("extended", true, primary)

	must(a.DeleteSubscription(ctx, "s", terms()))
	update(b, api.SubscriptionSettings{DisplayName: "Renamed"})
	converge("deleted", false, primary, secondary)
	converge("created again", true, must(b.CreateSubscription(ctx, request("s"), terms())).PrimaryKey)
	converge("keys from before the deletion", false, primary, secondary)
}

func TestRefusedRequests(t *testing.T) {
	const key, unused = "supplied-key-0123456789", "supplied-key-9876543210"
	st, first := open(t, nodetest.New(t)), request("first")
	first.PrimaryKey = key
	if got := must(st.CreateSubscription(t.Context(), first, api.ChangeOptions{DryRun: true})); got.SecondaryKey != "" || accepts(st, key) {
		t.Error("a dry run returned or stored a key")
	}
	if got := must(st.CreateSubscription(t.Context(), first, terms())); got.PrimaryKey != "" || !accepts(st, key) || !accepts(st, got.SecondaryKey) {
		t.Errorf("got %+v, want only the generated key, and both to be accepted", got)
	}
	for want, edit := range map[string]func(*api.NewSubscription){
		"already exists":        func(s *api.NewSubscription) { s.Name = "first" },
		"already uses this key": func(s *api.NewSubscription) { s.SecondaryKey = key },
		"must be different":     func(s *api.NewSubscription) { s.PrimaryKey, s.SecondaryKey = unused, unused },
		"between 16 and 256":    func(s *api.NewSubscription) { s.PrimaryKey = "supplied-key" },
		"character 24":          func(s *api.NewSubscription) { s.PrimaryKey = unused + "\n" },
		"scope is required":     func(s *api.NewSubscription) { s.Scope = "" },
		"did you mean":          func(s *api.NewSubscription) { s.Scope = "/apis/order" },
		"must be a date":        func(s *api.NewSubscription) { s.Expires = "0001-01-01" },
		"must have an ID":       func(s *api.NewSubscription) { s.Owner = &api.SubscriptionOwner{Note: "x"} },
		"control characters":    func(s *api.NewSubscription) { s.DisplayName = "a\r\nb" },
	} {
		in := request("second")
		edit(&in)
		if _, err := st.CreateSubscription(t.Context(), in, terms()); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "supplied-key") {
			t.Errorf("got %v, want an error with %q and without the key", err, want)
		}
	}
}

// TestLimit fills the store, and checks that keys can still be revoked and that all
// subscriptions survive a restart.
func TestLimit(t *testing.T) {
	longtest.Mark(t)
	dir, ctx := t.TempDir(), t.Context()
	f := nodetest.Open(t, dir)
	st, author := open(t, f), nodetest.Identity(t, 1)
	first := must(st.CreateSubscription(ctx, request("first"), terms()))
	s := *st.current("first")
	for i := range Max - 2 { // written directly, because each request would wait for the disk
		s.Name = fmt.Sprint("s", i)
		s.Primary.Value, s.Secondary.Value = subscription.HashOf(s.Name), subscription.HashOf(s.Name+"b")
		if _, err := nodetest.Write(st.table.Ledger, author, s.Name, st.table.Any.NextVersion(), must(json.Marshal(s))); err != nil {
			t.Fatal(err)
		}
	}
	f.Stop(t)
	f = nodetest.Open(t, dir)
	st = open(t, f)
	must(st.CreateSubscription(ctx, request("last"), terms()))
	if _, err := st.CreateSubscription(ctx, request("extra"), terms()); err == nil || !strings.Contains(err.Error(), "limit of 200000") {
		t.Errorf("got %v, want the limit", err)
	}
	deleted := must(st.DeleteSubscription(ctx, "first", terms()))
	extra := must(st.CreateSubscription(ctx, request("extra"), terms()))
	f.Stop(t)
	start := time.Now()
	st = open(t, nodetest.Open(t, dir))
	t.Logf("%d bytes, %.0f ms for a deletion, %v to start", len(st.table.Ledger.Export()), deleted.Applied[0].Ms, time.Since(start))
	if got := len(must(st.Subscriptions(ctx)).Subscriptions); got != Max || accepts(st, first.PrimaryKey) || !accepts(st, extra.PrimaryKey) || !accepts(st, "s9000") {
		t.Errorf("got %d subscriptions after a restart, want %d with their keys and without the deleted one", got, Max)
	}
}
