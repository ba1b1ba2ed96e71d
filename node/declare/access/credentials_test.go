package access

import (
	"testing"
	"time"
)

func TestRefusedClient(t *testing.T) {
	f := newFixture(t)
	want := func(when string, count int) {
		t.Helper()
		if got := f.Problems(time.Now()); len(got) != count {
			t.Errorf("%s: got %v, want %d problems", when, got, count)
		}
	}
	setSecret := func(wrong bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.wrongSecret = wrong
	}
	for _, code := range []string{"invalid_grant", "invalid_client"} {
		g := f.grant(nil)
		f.respond("/token", object{"error": code})
		_, err := f.finish(g)
		f.expect(err, code)
		g.Response += "&error=" + code
		_, err = f.finish(g)
		f.expect(err, code)
		want("a visitor causes "+code, 0)
	}
	setSecret(true)
	_, err := f.finish(f.grant(nil))
	f.expect(err, "invalid_client")
	want("wrong secret", 1)
	f.edit("clientId: meridian", "clientId: other")
	want("other credentials", 0)
	f.edit("", "")
	setSecret(false)
	f.signIn(nil)
	want("after a sign-in", 0)
}
