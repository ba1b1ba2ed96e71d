package backend

import "context"

// SweepOnce runs the background maintenance.
func (b *Backends) SweepOnce(ctx context.Context) { b.sweepOnce(ctx) }
