package declare

import (
	"context"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/healthprobe"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/statefile"
	"meridian/node/declare/access"
	"meridian/node/declare/backup"
	"meridian/node/declare/challenges"
	"meridian/node/declare/dnssec"
	"meridian/node/declare/overrides"
	"meridian/node/declare/plans"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/secretstore"
	"meridian/node/declare/subscriptions"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

// Stage holds the components that later stages use.
type Stage struct {
	Plans         *plans.Plans
	Overrides     *overrides.Overrides
	Secrets       *secretstore.Store
	SecretValues  *secretstore.Values
	Subscriptions *subscriptions.Store
	Challenges    *challenges.Challenges
	DNSSEC        *dnssec.Keys
	Access        *access.Service
	Backups       *backup.Source

	// OnPlan runs after a plan has become active. Unlike a state.Follower, it may wait for the publisher.
	OnPlan *lifecycle.Hooks[PlanHook]
}

// New builds the stage.
func New(b *base.Stage, st *state.Stage, fb Feedback) (*Stage, error) {
	c, values := b.Config, secretstore.NewValues(b.Records, b.Redactor)
	consumers := subscriptions.New(subscriptions.Options{Node: c.Name, Records: b.Records, Serving: st.Publisher.Serving})
	switches := overrides.New(overrides.Options{
		Node: c.Name, Table: b.Overrides, Members: b.Members, Delivery: b.Records, Publisher: st.Publisher,
		CheckRelay: fb.Relayable, IsActive: fb.IsActive, ActivationDetail: fb.ActivationDetail, Promoting: fb.Promoting,
		Forecast: fb.ForecastCommands,
		Probe: func(ctx context.Context, t healthprobe.Target) healthprobe.Result {
			if p := fb.Prober(); p != nil {
				return p.Probe(ctx, t)
			}
			return healthprobe.Result{Reason: healthprobe.ReasonLocal}
		},
	})
	texts := newChallenges(b, st)
	keys, err := newDNSSEC(b, st, fb, values)
	if err != nil {
		return nil, err
	}
	apply := &applier{base: b, publisher: st.Publisher, keys: keys, probes: fb}
	versions, err := newPlans(b, st, fb, apply, switches, values, consumers)
	if err != nil {
		return nil, err
	}
	keys.FollowRole(versions.Role)
	b.Group.OnStartOrFail(lifecycle.Join, keys.CheckParents) // for the plan that the node has caught up with
	secrets := secretstore.New(secretstore.Options{
		Node: c.Name, KeyFile: c.SecretsKeyFile, Admin: c.Admin, Values: values, NameOf: b.Members.NameOf,
		Plans: versions.Recompiler, Live: st.Publisher.Load, Startup: b.Startup, Problems: b.Problems,
	})
	return &Stage{
		Plans: versions, Overrides: switches, Secrets: secrets, SecretValues: values, Subscriptions: consumers,
		Challenges: texts, DNSSEC: keys, Access: newAccess(b, st), Backups: newBackups(b, versions), OnPlan: &apply.hooks,
	}, secrets.Open()
}

func joins(c *nodefile.Node) bool { return c.Cluster != nil && len(c.Cluster.Join) > 0 }

func newChallenges(b *base.Stage, st *state.Stage) *challenges.Challenges {
	c := challenges.New(challenges.Options{
		Node: b.Config.Name, Records: b.Records, Tick: b.Overrides.Tick, Publisher: st.Publisher, Audit: b.Audit,
		Event: st.Journal.Event, Logger: b.Log,
	})
	st.Inputs.Texts = c.Texts
	b.Group.Periodic(lifecycle.Announce, "challenges", time.Second, c.Expire)
	return c
}

func newDNSSEC(b *base.Stage, st *state.Stage, fb Feedback, values *secretstore.Values) (*dnssec.Keys, error) {
	keys, err := dnssec.New(dnssec.Options{
		Node: b.Config.Name, NameServer: b.Config.Roles.DNS, Joins: joins(b.Config),
		Records: b.Records, Members: b.Members, Publisher: st.Publisher, Ring: values.Ring,
		Event: st.Journal.Event, Group: b.Group, Logger: b.Log, Registerer: b.Registry,
		Delegation: func() dnssec.Delegation { return fb.Delegation() },
	})
	st.Inputs.ZoneKeys = keys.ZoneKeys
	st.Problems.Add(keys.Problems)
	b.Group.OnStart(lifecycle.Run, keys.Start)
	return keys, err
}

func newAccess(b *base.Stage, st *state.Stage) *access.Service {
	s := access.New(access.Options{
		Node: b.Config.Name, Records: b.Records, SigningKeys: b.SigningKeys, Allowed: state.Guard(b),
		Service: func() *configs.Service {
			if l := st.Publisher.Load(); l != nil {
				return l.Service
			}
			return nil
		},
	})
	if b.ServesAdmin() {
		b.Group.Periodic(lifecycle.Ready, "identity providers", time.Second, s.Refresh)
	}
	b.Group.OnStop("identity providers", s.Close)
	st.Problems.Add(func(*snapshot.Live) []api.Problem { return s.Problems(time.Now()) })
	return s
}

// newBackups includes all replicated tables. Files lists the other state that is valid on another machine.
func newBackups(b *base.Stage, p *plans.Plans) *backup.Source {
	return backup.New(backup.Options{
		Node: b.Config.Name, Release: b.Version, Joins: joins(b.Config),
		Records: b.Records, Plan: p.Archive.Snapshot, Disk: b.Files.Disk(),
		Files: []string{planstore.HistoryFiles, "drills", "report-*", "latency", "quotas", "frozen", statefile.Active},
	})
}
