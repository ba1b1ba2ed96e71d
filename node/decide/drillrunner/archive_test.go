package drillrunner

import (
	"context"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// TestBeginRefresh checks that a request does not outwait its deadline behind a refresh
// that is stuck on an unresponsive node, and proceeds once that refresh has ended.
func TestBeginRefresh(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		d, r := &Runner{}, &drillRun{}
		if !d.beginRefresh(t.Context(), r) {
			t.Fatal("the first refresh did not begin")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if d.beginRefresh(ctx, r) {
			t.Error("a second refresh began while the first was running")
		}
		time.AfterFunc(time.Minute, func() { d.endRefresh(r) })
		if !d.beginRefresh(t.Context(), r) {
			t.Error("no refresh began after the first had ended")
		}
	})
}
