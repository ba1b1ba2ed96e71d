package plans

import (
	"context"
	"errors"
	"time"
)

// Wake has Follow check for a newer plan.
func (pl *Plans) Wake() {
	select {
	case pl.planNews <- struct{}{}:
	default:
	}
}

// leadEvery is how often a node checks whether it has the newest plan, or has
// to write the first.
const leadEvery = time.Second

// Follow keeps the newest plan in service at this node, and writes the first
// one if this node has to.
func (pl *Plans) Follow(ctx context.Context) {
	now := time.Now()
	pl.joined.Store(&now)
	ticker := time.NewTicker(leadEvery)
	defer ticker.Stop()
	for {
		pl.leadOnce(ctx)
		select {
		case <-ctx.Done():
			return
		case <-pl.planNews:
		case <-ticker.C:
		}
	}
}

func (pl *Plans) leadOnce(ctx context.Context) {
	if err := pl.TakeUp(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, ErrNotServing) {
		pl.Log.Debug("newest plan not applied", "error", err)
	}
	pl.announceAgain(ctx)
	pl.finishRemovals(ctx)
	if !pl.shouldPropose() {
		return
	}
	if _, err := pl.Reload(ctx); err != nil && ctx.Err() == nil {
		pl.Log.Debug("service document not reloaded", "error", err)
	}
}
