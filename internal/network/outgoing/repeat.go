package outgoing

import (
	"context"
	"errors"
	"time"
)

// firstPause is the time before a message is first repeated; each pause is three times
// as long as the one before, up to longestPause.
const firstPause, longestPause = 10 * time.Second, 10 * time.Minute

// Repeat calls send until it succeeds, with growing pauses, and longer ones where the
// other side says so. It returns the last error if that is permanent, if the next call
// would be later than limit allows, or if ctx ends. failed, which may be nil, is called
// with each error that is followed by a pause.
func Repeat(ctx context.Context, limit time.Duration, send func(context.Context) error, failed func(error)) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	end, _ := ctx.Deadline()
	for pause := firstPause; ; pause = min(3*pause, longestPause) {
		err := send(ctx)
		wait := pause
		if busy, ok := errors.AsType[*Busy](err); ok {
			wait = max(wait, busy.After)
		}
		if err == nil || IsPermanent(err) || !time.Now().Add(wait).Before(end) {
			return err
		}
		if failed != nil {
			failed(err)
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return err
		}
	}
}
