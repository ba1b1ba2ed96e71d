package resolver

import (
	"fmt"
	"testing"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/internal/testing/clocktest"
)

func cachedText(r *Resolver) string {
	after(0)
	a, _ := r.Cached("x.test.")
	return fmt.Sprintf("%v stale=%v", a.Addrs, a.Stale)
}

func TestBorrowedAddressesReplaceFailedLookups(t *testing.T) {
	shared := [2]Shared{
		{Addrs: addrs("192.0.2.9"), TTL: time.Minute, Left: time.Minute},
		{Addrs: addrs("2001:db8::9"), TTL: time.Minute, Left: time.Minute},
	}
	for failure, expired := range map[string]string{
		"silent":               "[192.0.2.9 2001:db8::9] stale=true",
		"rcode=SERVFAIL":       "[192.0.2.9 2001:db8::9] stale=true",
		"rcode=NXDOMAIN" + soa: "[] stale=false",
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			server := &switchable{answers: map[string]string{"": failure}}
			r := newFake(t, &fakeNet{serve: server.serve}, Options{})
			watch(t, r, newDiary(), "x.test.")
			expect := func(when, want string, wants, borrowing bool) {
				t.Helper()
				got := cachedText(r)
				if got != want || r.Wants("x.test.") != wants || (r.Borrowing("x.test.") != nil) != borrowing {
					t.Errorf("%q, %s: got %s, wants %v, borrowing %v; want %s, %v, %v",
						failure, when, got, r.Wants("x.test."), r.Borrowing("x.test."), want, wants, borrowing)
				}
			}
			expect("at first", "[] stale=false", true, false)
			r.Borrow("x.test.", shared)
			after(20 * time.Second)
			expect("borrowed", "[192.0.2.9 2001:db8::9] stale=false", false, true)
			if _, found := r.Share("x.test."); found {
				t.Error("borrowed addresses are shared")
			}
			after(time.Minute)
			expect("expired", expired, true, false)
			r.Borrow("x.test.", shared)
			server.set(only4(60, "192.0.2.1"))
			after(40 * time.Second)
			expect("repaired", "[192.0.2.1] stale=false", false, false)
		})
	}
}

func TestLocalData(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		fake := &fakeNet{serve: zone(map[string]string{
			"x.test. A": "silent", "y.test. A": "y.test. 60 A 192.0.2.3", "": soa,
		})}
		r := newFake(t, fake, Options{})
		watch(t, r, newDiary(), "x.test.")
		after(time.Second) // a lookup is now running
		for _, tt := range []struct {
			local *Local
			want  string
		}{
			{&Local{Addrs: addrs("192.0.2.1 2001:db8::1"), TTL: time.Hour}, "[192.0.2.1 2001:db8::1] stale=false"},
			{&Local{Addrs: addrs("192.0.2.2"), TTL: time.Hour}, "[192.0.2.2] stale=false"},
			{&Local{Alias: "y.test.", TTL: time.Hour}, "[192.0.2.3] stale=false"},
			{nil, "[] stale=false"},
		} {
			r.SetLocal(map[dnswire.Name]*Local{"x.test.": tt.local})
			if got := cachedText(r); got != tt.want {
				t.Errorf("%+v: got %s, want %s", tt.local, got, tt.want)
			}
		}
	})
}
