package history

import (
	"context"
	"time"

	"meridian/admin/api"
	"meridian/internal/panics"
)

// maxSlotWait keeps waiting queries from filling the admin API while the disk is stalled.
const maxSlotWait = 10 * time.Second

// Detach runs work that uses the disk in its own goroutine, and returns without the result if ctx
// ends first, because a call to a stalled disk cannot be interrupted. The work holds a slot of the
// semaphore until it returns. A panic becomes an error.
func Detach[T any](ctx context.Context, slots chan struct{}, work func() (T, error)) (none T, _ error) {
	if ctx.Err() != nil {
		return none, ctx.Err()
	}
	select {
	case slots <- struct{}{}:
	case <-time.After(maxSlotWait):
		return none, api.Errorf(api.Unavailable, "this node is busy with other history queries, or its disk is slow; try again or ask another node")
	case <-ctx.Done():
		return none, ctx.Err()
	}
	var result T
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() {
			if cause := recover(); cause != nil {
				err = panics.Error("history access panicked", cause)
			}
			<-slots
			done <- err
		}()
		result, err = work()
	}()
	select {
	case err := <-done:
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}
