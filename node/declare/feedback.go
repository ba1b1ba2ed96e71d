package declare

import (
	"context"
	"encoding/json"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/gateway/l4"
	"meridian/gateway/policy/limit"
	"meridian/healthprobe"
	"meridian/node/declare/delegation"
	"meridian/node/declare/plans/preflight"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Feedback is what the checks of a change ask the later stages. It must not be called while stages are built.
type Feedback interface {
	Probes
	Elections
	Playbooks
	Forecasts
	Servers
}

// Probes is implemented by the observe stage.
type Probes interface {
	Prober() *healthprobe.NetProber // returns nil without the probe role
	SetTargets(*snapshot.Generation) (localRow func() healthprobe.Row)
}

// Elections is implemented by the decide stage.
type Elections interface {
	IsActive(routing.ProfileName, routing.LocationName) bool
	ActivationDetail(routing.ProfileName, routing.LocationName) json.RawMessage
}

// Playbooks is implemented by the decide stage.
type Playbooks interface {
	Promoting(routing.ProfileName) (run string)
}

// Forecasts is implemented by the decide stage.
type Forecasts interface {
	ForecastCommands(ctx context.Context, commands []intent.Command, only []string) (api.Forecast, error)
}

// Servers is implemented by the serve stage.
type Servers interface {
	APIs
	Gateway() *gateway.Gateway // returns nil without the gateway role
	ListenerCounts() []l4.ListenerStatus
	Relayable(context.Context, *snapshot.Live, routing.LocationName) error
	Drained(ctx context.Context, l *snapshot.Live, name routing.LocationName, deletesBackends bool) bool
	Delegation() *delegation.Checker
}

// APIs is the request pipeline of this node's gateway.
type APIs interface {
	preflight.Gateway
	TakeUsedAPIs(used func(api, operation string, worked bool))
	Try(*snapshot.Generation) (restore func())
	WatchLimits(func()) limit.Forecast
}
