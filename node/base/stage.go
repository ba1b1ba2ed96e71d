package base

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/autoscale/driver"
	"meridian/internal/redact"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/problems"
	"meridian/node/base/startup"
	"meridian/node/base/statefile"
)

// Process is the environment of a node.
type Process struct {
	Config   *nodefile.Node
	Version  string
	System   *System
	Log      *slog.Logger
	Registry *prometheus.Registry

	ReadDocument func(path string) (*configs.Bundle, error)                 // nil means configs.LoadBundle
	OpenDriver   func(*driver.Options, *slog.Logger) (driver.Driver, error) // for autoscaling
}

// Stage holds the components that later stages use.
type Stage struct {
	Process
	Cluster

	Group    *lifecycle.Group
	Startup  *startup.Starter
	Files    *statefile.Dir
	Redactor *redact.Redactor
	PlanText *PlanText
	Problems *problems.List              // those that last until a component removes them
	Events   lifecycle.Outbox[api.Event] // for the journal

	AuditLog *admin.AuditLog            // nil if the node has none
	Audit    func(api.AuditEntry) error // writes to AuditLog; nil if there is none
}

// New opens the data directory and builds the stage.
func New(p Process) (b *Stage, err error) {
	b = &Stage{Process: p, PlanText: &PlanText{}, Problems: &problems.List{}}
	b.Redactor = redact.New(b.PlanText.isPublic)
	b.Log = slog.New(b.Redactor.Handler(p.Log.Handler()))
	b.Group = lifecycle.New(b.Log)
	b.Files, err = statefile.Open(statefile.Options{
		Path: p.Config.DataDir, Started: b.Group.Started(), Logger: b.Log, Problems: b.Problems, Event: b.event,
		Fault: b.System.DiskFault,
	})
	if err != nil {
		return nil, err
	}
	b.Startup = startup.New(startup.Options{
		HadPlan: b.Files.Exists(statefile.Plan), Group: b.Group, Logger: b.Log, Problems: b.Problems, Event: b.event,
	})
	if !b.Startup.HadPlan() { // on later starts, each component handles its own keys and certificates
		if err := p.Config.CheckFiles(); err != nil {
			return nil, b.Abort(err)
		}
	}
	if err := b.openAudit(); err != nil {
		return nil, b.Abort(err)
	}
	if b.Cluster, err = newCluster(b); err != nil {
		return nil, b.Abort(err)
	}
	return b, nil
}

func (b *Stage) event(kind, subject, format string, args ...any) {
	b.Events.Send(api.Event{Kind: kind, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

// Describe returns this node's name, location, roles and version.
func (p *Process) Describe() intent.Node { return members.Describe(p.Config, p.Version) }

// ServesAdmin reports whether the node has an admin API.
func (p *Process) ServesAdmin() bool {
	return p.Config.Roles.Admin && (p.Config.Admin.Listen != "" || p.Config.Admin.Socket != "")
}

// AddMetrics registers a component's metrics. If that fails, the node does not start.
func (b *Stage) AddMetrics(c prometheus.Collector) {
	b.Group.OnStartOrFail(lifecycle.Open, func() error { return b.Registry.Register(c) })
}

// AuditDir returns the directory of the audit log inside a data directory.
func AuditDir(dataDir string) string { return filepath.Join(dataDir, "audit") }

func (b *Stage) openAudit() error {
	if !b.ServesAdmin() {
		return nil
	}
	log, err := admin.OpenAudit(admin.AuditOptions{
		Dir:  AuditDir(b.Config.DataDir),
		Node: b.Config.Name, Logger: b.Log.With("component", "audit"),
	})
	if err != nil {
		err = fmt.Errorf("opening the audit log: %w", err)
		return b.Startup.ContinueWithout("audit", "the audit log is not being written", err)
	}
	b.AuditLog, b.Audit = log, log.Append
	b.Group.OnStop("audit log", func(context.Context) error { return log.Close() })
	return nil
}

// Stop runs the stop hooks of all stages, and then releases the data directory.
func (b *Stage) Stop(ctx context.Context) error {
	err := b.Group.Stop(ctx)
	if closeErr := b.Files.Close(); closeErr != nil {
		err = errors.Join(err, fmt.Errorf("closing the data directory: %w", closeErr))
	}
	return err
}

// Abort stops a node that could not be built, and returns the cause with its secrets masked.
func (b *Stage) Abort(cause error) error {
	return b.Redactor.Error(errors.Join(cause, b.Stop(context.Background())))
}
