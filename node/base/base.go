package base

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/storage/store"
	"meridian/node/journal"
	"meridian/node/lifecycle"
	"meridian/node/problems"
	"meridian/node/startup"
	"meridian/node/statefile"
)

// Base forwards to the support packages for components that do not use them directly yet.
type Base struct {
	Config   *configs.Node
	System   System
	Version  string
	Log      *slog.Logger
	Registry *prometheus.Registry
	Started  time.Time
	Journal  *journal.Journal
	Disk     *store.Store
	HadPlan  bool
	Running  func() context.Context

	Group    *lifecycle.Group
	Problems *problems.List
	State    *statefile.Dir
	Startup  *startup.Starter

	once sync.Once
}

// New opens the data directory.
func New(c *configs.Node, system System, version string, log *slog.Logger, r *prometheus.Registry) (b *Base, err error) {
	b = &Base{Config: c, System: system, Version: version, Log: log, Registry: r, Group: lifecycle.New(log), Problems: &problems.List{}}
	b.Started, b.Running = b.Group.Started(), b.Group.Context
	if b.Journal, err = journal.New(b.Started, log); err != nil {
		return nil, fmt.Errorf("creating the event log: %w", err)
	}
	b.State, err = statefile.Open(statefile.Options{Path: c.DataDir, Started: b.Started, Logger: log, Problems: b.Problems, Event: b.Journal.Event})
	if err != nil {
		return nil, err
	}
	b.Disk, b.HadPlan = b.State.Disk(), b.State.Exists(statefile.Plan)
	b.Startup = startup.New(startup.Options{HadPlan: b.HadPlan, Group: b.Group, Logger: log, Problems: b.Problems, Event: b.Journal.Event})
	return b, nil
}

func (b *Base) group() *lifecycle.Group {
	b.once.Do(func() {
		if b.Group == nil {
			b.Group = lifecycle.New(slog.New(slog.DiscardHandler))
		}
	})
	return b.Group
}

func (b *Base) Clustered() bool                                      { return b.Config.Cluster != nil }
func (b *Base) Component(name string) *slog.Logger                   { return b.Log.With("component", name) }
func (b *Base) End()                                                 { b.Group.Cancel() }
func (b *Base) OnStop(name string, stop func(context.Context) error) { b.group().OnStop(name, stop) }
func (b *Base) Stop(ctx context.Context) error {
	return errors.Join(b.Group.Stop(ctx), b.State.Close())
}
func (b *Base) Spawn(task func())                               { b.group().Go(task) }
func (b *Base) Every(name string, d time.Duration, task func()) { b.Group.Every(name, d, task) }
func (b *Base) Whenever(name string, c <-chan struct{}, d time.Duration, task func()) {
	b.Group.OnSignal(name, c, d, task)
}
func (b *Base) Resumed(now time.Time) bool                       { return b.group().JustResumed(now) }
func (b *Base) Since(now time.Time) time.Time                    { return b.group().RunningSince(now) }
func (b *Base) Load(name string) (store.Generation, bool, error) { return b.State.Load(name) }
func (b *Base) Restore(name, consequence string, decode func(store.Generation) error) bool {
	return b.State.Restore(name, consequence, decode)
}
func (b *Base) Save(name string, value any) error { return b.State.SaveJSON(name, value) }
func (b *Base) Saved(name string, err error)      { b.State.LogSaveError(name, err) }
func (b *Base) Damaged(name, text string)         { b.State.ReportDamage(name, text) }
func (b *Base) Forgo(subject, consequence string, err error) error {
	return b.Startup.ContinueWithout(subject, consequence, err)
}
func (b *Base) BindLater(address string, bind func() (net.Listener, error)) (net.Listener, error) {
	return b.Startup.Listen(address, bind)
}
func (b *Base) Spare(p Part) error {
	return b.Startup.Start(startup.Component{Code: p.Code, Subject: p.Subject, Consequence: p.Without, Start: p.Get})
}

type Part struct {
	Code, Subject, Without string
	Get                    func() error
}

type (
	Add          = problems.Add
	LateListener = startup.LateListener
)

const (
	ExpiresSoon     = problems.ExpiresSoon
	ListenerMissing = startup.ListenerMissing
	PauseTime       = lifecycle.SuspendThreshold
	PlanBlob        = statefile.Plan
	SaveEvery       = statefile.SaveInterval
)

func Listening(address string, bind func() error) Part {
	c := startup.Binding(address, bind)
	return Part{c.Code, c.Subject, c.Consequence, c.Start}
}
func NewLateListener(address string) *LateListener    { return startup.NewLateListener(address) }
func Collect(out *[]api.Problem) Add                  { return problems.Collect(out) }
func Into(value any) func(store.Generation) error     { return statefile.JSON(value) }
func Exactly(buf []byte) func(store.Generation) error { return statefile.Bytes(buf) }
func Half(ctx context.Context) (context.Context, context.CancelFunc) {
	return lifecycle.HalfDeadline(ctx)
}
