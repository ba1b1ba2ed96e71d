package overrides

import (
	"context"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/current"
)

// Orders is the former name of Overrides.
type Orders = Overrides

// Order is the former name of Execute.
func (o *Overrides) Order(ctx context.Context, commands []intent.Command, t api.Terms) (api.Change, error) {
	return o.Execute(ctx, commands, t)
}

// PoolNamed is the former name of ExplainPool.
func PoolNamed(l *current.Live, o intent.Object, err error) error { return ExplainPool(l, o, err) }
