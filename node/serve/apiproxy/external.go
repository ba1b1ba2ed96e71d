package apiproxy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/gateway/policy"
	"meridian/gateway/policy/eventlog"
	"meridian/gateway/policy/identity"
	"meridian/internal/await"
	"meridian/internal/catalogue"
	"meridian/internal/network/outgoing"
	"meridian/node/base/logfile"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
)

const (
	eventTimeout     = 10 * time.Second // for one request to the webhook of a logger
	eventRetryPeriod = 30 * time.Second
)

// openExternal creates the identities and loggers of the node file.
// Their URLs are exempt from the address restrictions, because they do not come from the plan.
func (s *Server) openExternal() (err error) {
	c, log := s.opts.Config, s.opts.Logger.With("component", "pipeline")
	if s.accessTokens, err = identity.New(identity.Options{Sources: c.Identities, Logger: log, Registerer: s.opts.Registerer}); err != nil {
		return fmt.Errorf("creating the identities: %w", err)
	}
	s.opts.Group.OnStop("identities", s.accessTokens.Shutdown)
	sinks := map[string]eventlog.Sink{}
	for _, l := range c.Loggers {
		if l.File != "" {
			sinks[l.Name] = s.fileSink(l)
		} else {
			sinks[l.Name] = webhookSink(l)
		}
	}
	if s.loggers, err = eventlog.New(eventlog.Options{Sinks: sinks, Logger: log, Registerer: s.opts.Registerer}); err != nil {
		return fmt.Errorf("creating the loggers: %w", err)
	}
	s.opts.Group.OnStop("loggers", s.loggers.Shutdown)
	return nil
}

// fileSink opens its file on first use, so that a bad path does not stop the gateway and
// can be fixed without a restart.
func (s *Server) fileSink(l nodefile.Logger) eventlog.Sink {
	f := logfile.New(l.File)
	s.opts.Group.OnStop("file of logger "+l.Name, f.Close)
	return func(_ context.Context, events [][]byte) error {
		_, err := f.Write(append(bytes.Join(events, []byte("\n")), '\n'))
		return err
	}
}

// webhookBatchInterval is the shortest time between small batches. Each one opens a
// connection, so events are collected in between.
const webhookBatchInterval = 100 * time.Millisecond

func webhookSink(l nodefile.Logger) eventlog.Sink {
	const smallBatch = 64 << 10
	via := outgoing.NewTransport()
	return func(ctx context.Context, events [][]byte) error {
		keys, err := l.SigningKeys()
		if err != nil {
			return err
		}
		next := time.After(webhookBatchInterval)
		m := &outgoing.Message{ID: rand.Text(), URL: l.URL, Keys: keys, Timeout: eventTimeout, Body: fmt.Appendf(nil, "[%s]", bytes.Join(events, []byte(",")))}
		m.Confidential = true
		err = outgoing.Repeat(ctx, eventRetryPeriod, func(ctx context.Context) error {
			_, err := outgoing.Post(ctx, via, m)
			return err
		}, nil)
		if len(m.Body) < smallBatch {
			_ = await.Done(ctx, next)
		}
		return err
	}
}

// CheckDependencies warns about policies that need something that the node file does not
// provide. If c is nil, it says what the node files must provide.
func CheckDependencies(s *configs.Service, c *nodefile.Node) (out yamldoc.Problems) {
	reported := map[string]bool{}
	for _, d := range s.Dependencies {
		at := d.At
		switch {
		case c == nil:
			at.Message = requirement(d)
		case c.Gateway != nil:
			at.Message = unmet(d, c.Gateway).Text
		}
		if at.Message != "" && !reported[at.Message] {
			at.Warning, reported[at.Message] = true, true
			out = append(out, at)
		}
	}
	return out
}

// requirement describes the entry of the node file that a dependency needs, if any.
func requirement(d policy.Dependency) string {
	const hint = " in the node file of each gateway; check a node file to verify this"
	switch {
	case d.Kind == policy.NeedsLogger:
		return fmt.Sprintf("requires the logger %q under gateway.loggers", d.Name) + hint
	case d.Kind == policy.NeedsIdentity && d.Name != "":
		return fmt.Sprintf("requires the clientId %q under gateway.identities", d.Name) + hint
	case d.Kind == policy.NeedsIdentity:
		return "requires an entry under gateway.identities" + hint
	}
	return ""
}

// unmet returns the problem if a gateway lacks a dependency, and otherwise the zero value.
func unmet(d policy.Dependency, c *nodefile.Gateway) api.Problem {
	switch d.Kind {
	case policy.NeedsIdentity:
		if _, err := c.Identities.Find(d.Name, d.Resource); err != nil {
			return api.NewProblem(catalogue.IdentityMissing, "identity/"+cmp.Or(d.Name, "default"),
				"%s", "no access token can be obtained because "+err.Error())
		}
	case policy.NeedsLogger:
		if !slices.ContainsFunc(c.Loggers, func(l nodefile.Logger) bool { return strings.EqualFold(l.Name, d.Name) }) {
			return api.NewProblem(catalogue.LoggerMissing, "logger/"+d.Name,
				"events are dropped because gateway.loggers in the node file has no entry named %q", d.Name)
		}
	case policy.NeedsHost:
		var err error
		for _, a := range upstream.Literal(d.Name) {
			if err = upstream.NewGuard(c).Allows(a); err == nil {
				break
			}
		}
		if err != nil {
			return api.NewProblem(catalogue.BackendRefused, "host/"+d.Name,
				"the gateway refuses to connect to %s: %v", d.Name, err)
		}
	}
	return api.Problem{}
}

// externalProblems reports unmet dependencies, and identities and loggers that fail.
func (s *Server) externalProblems(l *snapshot.Live) (out []api.Problem) {
	if l == nil {
		return nil
	}
	for _, d := range l.Service.Dependencies {
		if p := unmet(d, s.opts.Config); p.Code != "" {
			p.Text += fmt.Sprintf(" (%s:%d)", d.At.File, d.At.Line)
			out = append(out, p)
		}
	}
	for name, err := range s.accessTokens.Failures() {
		out = append(out, api.NewProblem(catalogue.IdentityFailing, "identity/"+name,
			"identity %s cannot obtain an access token: %v", name, err))
	}
	for name, err := range s.loggers.Losses() {
		out = append(out, api.NewProblem(catalogue.LoggerFailing, "logger/"+name, "logger %s has lost events: %v", name, err))
	}
	order := func(a, b api.Problem) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Subject, b.Subject))
	}
	slices.SortStableFunc(out, order)
	return slices.CompactFunc(out, func(a, b api.Problem) bool { return order(a, b) == 0 })
}
