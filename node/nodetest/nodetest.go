package nodetest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/testing/geotest"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/overridetable"
	"meridian/node/base/planhead"
	"meridian/node/base/problems"
	"meridian/node/base/replica"
	"meridian/node/base/startup"
	"meridian/node/base/statefile"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing/geo"
)

// The name and the location of the node in a Fixture.
const (
	Name     = "node-1"
	Location = "westus2"
)

// Header is the start of a service document, for the zone gtm.test.
const Header = `name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
`

// Fixture holds the objects of a standalone node that a package under test may need.
// The node has all roles and is registered. It is stopped when the test ends.
type Fixture struct {
	Logger   *slog.Logger
	Registry *prometheus.Registry
	Group    *lifecycle.Group
	Problems *problems.List
	State    *statefile.Dir
	Startup  *startup.Starter
	Members  *members.Members
	Self     *members.Registrar
	Owners   members.Owners

	Records       *replica.Set
	Heads         *planhead.Table
	Overrides     *overridetable.Table
	Registrations *members.Registrations
	Reports       *replica.Table[nodereport.Report]

	mu     sync.Mutex
	events []api.Event
}

// New returns a Fixture with an empty data directory.
func New(t testing.TB) *Fixture { return Open(t, t.TempDir()) }

// Open returns a Fixture with the given data directory. To simulate a restart, call
// Stop and open the same directory again.
func Open(t testing.TB, dataDir string) *Fixture {
	t.Helper()
	f := &Fixture{Logger: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry()}
	c := &nodefile.Node{Name: Name, Location: Location, DataDir: dataDir}
	c.Roles.DNS, c.Roles.Gateway, c.Roles.Probe, c.Roles.Admin = true, true, true, true
	f.Group, f.Problems = lifecycle.New(f.Logger), &problems.List{}
	var err error
	f.State, err = statefile.Open(statefile.Options{Path: dataDir, Started: f.Group.Started(), Logger: f.Logger, Problems: f.Problems, Event: f.Event})
	check(t, err)
	t.Cleanup(func() { f.Stop(t) })
	f.Startup = startup.New(startup.Options{HadPlan: f.State.Exists(statefile.Plan), Group: f.Group, Logger: f.Logger, Problems: f.Problems, Event: f.Event})
	f.Records, err = replica.New(replica.Options{Name: Name, Location: Location, Group: f.Group, State: f.State, Startup: f.Startup, Logger: f.Logger})
	check(t, err)
	f.Registrations, f.Reports = members.DeclareRegistrations(f.Records), members.DeclareReports(f.Records)
	f.Heads, f.Overrides = planhead.Declare(f.Records), overridetable.Declare(f.Records)
	o := members.Options{
		Self: members.Describe(c, "test"), Records: f.Records, Registrations: f.Registrations, Reports: f.Reports, Overrides: f.Overrides,
		Group: f.Group, Startup: f.Startup, Logger: f.Logger,
	}
	f.Members = members.New(o)
	f.Self, f.Owners = members.NewRegistrar(o, f.Members.Transport), members.NewOwners(f.Members.Registry)
	f.Self.Join(func(*intent.Node) {})
	return f
}

// Stop runs the stop hooks and closes the data directory. It may be called twice.
func (f *Fixture) Stop(t testing.TB) {
	t.Helper()
	check(t, f.Group.Stop(context.Background()))
	_ = f.State.Close() // it fails if it is already closed
}

// Event records an event for Events.
func (f *Fixture) Event(kind, subject, format string, args ...any) {
	f.Record(api.Event{Kind: kind, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

// Record is like Event, for an event with all its fields.
func (f *Fixture) Record(e api.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.events = append(f.events, e)
}

// Events returns the recorded events, oldest first.
func (f *Fixture) Events() []api.Event {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.events)
}

// Publisher returns a running publisher that reads overrides from f.Overrides unless h
// says otherwise. If document is not empty, it is the active plan.
func (f *Fixture) Publisher(t testing.TB, document string, h publisher.Hooks) *publisher.Publisher {
	t.Helper()
	if h.Overrides == nil {
		h.Overrides = f.Overrides.Held
	}
	p := startPublisher(t, h)
	f.Group.OnStop("publisher", func(context.Context) error {
		p.Stop()
		return nil
	})
	if document != "" {
		p.Apply(Compile(t, document), true, "", nil)
	}
	return p
}

func startPublisher(t testing.TB, h publisher.Hooks) *publisher.Publisher {
	t.Helper()
	p, err := publisher.New(publisher.Options{Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	check(t, err)
	p.Start(h)
	return p
}

// Compiler returns a compiler with a small, fast table of client locations.
func Compiler() *snapshot.Compiler {
	return &snapshot.Compiler{
		Atlas: func(geo.Options) (snapshot.Atlas, error) { return geotest.Atlas{}, nil },
		Log:   slog.New(slog.DiscardHandler),
	}
}

// Compile compiles a service document as plan 1.
func Compile(t testing.TB, document string) *snapshot.Generation {
	t.Helper()
	b, err := configs.NewBundle("service.yaml", []byte(document), nil)
	check(t, err)
	g, err := Compiler().Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, nil)
	check(t, err)
	return g
}

// Live returns the state of a node that serves document with the given overrides.
func Live(t testing.TB, document string, overrides ...intent.Held) *snapshot.Live {
	t.Helper()
	p := startPublisher(t, publisher.Hooks{Overrides: func() []intent.Held { return overrides }})
	defer p.Stop()
	p.Apply(Compile(t, document), true, "", nil)
	return p.Load()
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
