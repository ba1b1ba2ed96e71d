package replay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/dnsserver"
	"meridian/internal/storage/segmentlog"
	"meridian/node/base/history"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/answer"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

const document = nodetest.Services + `
  - name: split
    trafficRoutingMethod: Weighted
    endpoints: [{name: a, target: 192.0.2.31, weight: 3}, {name: b, target: 192.0.2.32, weight: 1}]
  - name: many
    trafficRoutingMethod: MultiValue
    endpoints: [{name: a, target: 192.0.2.41}, {name: b, target: 192.0.2.42}, {name: c, target: 192.0.2.43}]
geo: {learn: apply, explorationPercent: 2}
`

// fixture is a cluster with a simulated clock. Queries go to a node that has a copy of all records.
type fixture struct {
	members.View
	*Replayer
	t          testing.TB
	now        time.Time
	compiler   *snapshot.Compiler
	bundles    map[string]*configs.Bundle
	copy       *history.Store
	servers    []*server
	registered []members.Registration
	events     []api.Event
}

type server struct {
	*Recorder
	f     *fixture
	store *history.Store
	live  *snapshot.Live
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{t: t, now: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), compiler: nodetest.Compiler(), bundles: map[string]*configs.Bundle{}}
	f.copy = f.newStore("reader")
	f.Replayer = New(Options{
		Node: "reader", Release: "v1", Members: f, Compiler: f.compiler, Refresh: f.refresh,
		Serving: func() (*snapshot.Live, error) { return f.servers[0].live, nil },
		Bundle: func(_ context.Context, v intent.PlanVersion) (*configs.Bundle, error) {
			if b := f.bundles[v.Hash]; b != nil {
				return b, nil
			}
			return nil, errors.New("not found")
		},
		Events: func(_ context.Context, q api.EventQuery) (api.Events, error) {
			found := slices.DeleteFunc(slices.Clone(f.events), func(e api.Event) bool {
				return e.At.After(q.Until) || !q.Visible(&api.Event{Subject: e.Subject, Profiles: e.Profiles, Locations: e.Locations})
			})
			return api.Events{Events: found[max(0, len(found)-q.Limit):], More: len(found) > q.Limit}, nil
		},
	})
	return f
}

func (f *fixture) Registered() []members.Registration { return f.registered }
func (f *fixture) Reachable() []members.Registration  { return f.registered }

func (f *fixture) newStore(name string) *history.Store {
	s := history.New(history.Options{Node: name, Dir: f.t.TempDir(), MaxBytes: 180 << 20, Retention: 30 * 24 * time.Hour, Logger: slog.New(slog.DiscardHandler)})
	s.Start()
	f.t.Cleanup(func() { s.Stop(context.Background()) })
	return s
}

func (f *fixture) refresh(ctx context.Context, name history.Stream, _, _ time.Time) (*segmentlog.Log, bool) {
	log := f.copy.Log(name)
	for _, s := range f.servers {
		s.store.Flush(ctx)
		for _, segment := range s.store.Log(name).Segments(time.Time{}, time.Time{}) {
			if offset, lacks := log.Lacks(segment); lacks {
				must(0, log.Write(must(s.store.Log(name).Export(segment.ID, offset))))
			}
		}
	}
	return log, true
}

func (f *fixture) plan(text string) *snapshot.Live {
	b := must(configs.NewBundle("service.yaml", []byte(text), nil))
	f.bundles[b.Hash] = b
	g := must(f.compiler.Compile(b, "test", intent.PlanVersion{Term: 1, Seq: uint64(len(f.bundles))}, nil))
	l := &snapshot.Live{Folding: g.Fold(nil, nil, nil, nil, f.now)}
	l.Snapshot = l.Folding.Snapshot()
	l.View = must(l.ViewAfter(nil, nil))
	return l
}

func (f *fixture) start(name string, l *snapshot.Live) *server {
	s := &server{f: f, store: f.newStore(name), live: l}
	node := members.Describe(&nodefile.Node{Name: name}, "v1")
	node.Roles = []string{intent.RoleDNS}
	f.servers, f.registered = append(f.servers, s), append(f.registered, members.Registration{Node: node})
	s.Recorder = NewRecorder(RecorderOptions{Store: s.store, Release: "v1", Live: func() *snapshot.Live { return s.live }})
	s.Start(f.now)
	return s
}

func (s *server) serve(l *snapshot.Live) {
	s.live = l
	s.Record(s.f.now)
	s.store.Flush(s.f.t.Context())
}

// write appends a record as another release or a damaged node might.
func (s *server) write(text string) {
	s.store.Append(history.Routing, s.f.now, func(bool) any { return json.RawMessage(text) })
}

func changed(l *snapshot.Live, c *routing.Change) *snapshot.Live {
	next := *l
	next.Snapshot = l.Snapshot.Update(c)
	next.View = must(next.ViewAfter(l, nil))
	return &next
}

func withEndpoint(l *snapshot.Live, name string, st routing.EndpointState) *snapshot.Live {
	id, _ := l.EndpointOf(name)
	return changed(l, &routing.Change{Endpoints: map[routing.EndpointID]routing.EndpointState{id: st}})
}

// ask summarizes the result for "NAME TYPE" in one line for each group.
func (f *fixture) ask(question string) string {
	name, rrtype, _ := strings.Cut(question, " ")
	result, err := f.Resolve(f.t.Context(), api.ResolveRequest{Name: name, Type: rrtype, At: f.now, Explain: true, Resolver: netip.MustParseAddr("8.8.8.8")})
	if err != nil {
		return err.Error()
	}
	var out strings.Builder
	for _, g := range result.Groups {
		fmt.Fprint(&out, g.Nodes, " ", g.Status)
		for _, p := range g.Possible {
			fmt.Fprint(&out, " ", p.Probability)
			for _, r := range p.Answers {
				fmt.Fprint(&out, "=", r.Data)
			}
		}
		for _, e := range g.Causes {
			fmt.Fprint(&out, " because ", e.Text)
		}
		fmt.Fprintln(&out, "", g.Notes)
	}
	return out.String()
}

func TestResolve(t *testing.T) {
	const standby = "[a b] answering 1=192.0.2.7 []\n"
	write := func(text string) func(*fixture, *server) { return func(_ *fixture, b *server) { b.write(text) } }
	otherPlan := func(edit func(*planInputs)) func(*fixture, *server) {
		return func(_ *fixture, b *server) {
			p := planInputsOf(b.live.DNSInputs(), "v1")
			edit(p)
			b.write(string(must(json.Marshal(record{Plan: p}))))
		}
	}
	otherGeo := otherPlan(func(p *planInputs) { p.Geo.Databases = []string{"replaced"} })
	countryTable := otherPlan(func(p *planInputs) { p.Geo.BuiltIn = "countries" })
	noLatency := write(`{"server":{"status":"answering","latency":"gone"}}`)
	text := func(_ *fixture, b *server) {
		l := *b.live
		l.Texts = []dnsserver.Text{{Name: "_acme-challenge.gtm.test.", Text: "token", TTL: 5}}
		b.serve(&l)
	}
	for _, tt := range []struct {
		name, question, want string
		change               func(f *fixture, b *server)
	}{
		{"weights", "split A", "[a b] answering 0.75=192.0.2.31 0.25=192.0.2.32 []\n", write(`{}`)},
		{"exploration", "contoso A", "[b] answering 0.98=192.0.2.10 0.02=192.0.2.20 []", func(_ *fixture, b *server) {
			b.serve(must(b.live.WithLearned(rtt.NewTable([]rtt.Entry{{Scope: rtt.Scope{Network: netip.MustParsePrefix("8.8.8.0/24")}, Explore: "westeurope"}}))))
		}},
		{"disagreement", "standby A", "[a] answering 1=192.0.2.7 []\n[b] answering 1=192.0.2.8 because timeout []\n", func(f *fixture, b *server) {
			b.serve(withEndpoint(b.live, "standby/us", routing.EndpointState{Health: routing.Down}))
			f.events = []api.Event{
				{Kind: "target_down", Subject: "target/standby/us", Nodes: []string{"b"}, Text: "timeout"},
				{Kind: "target_up", Subject: "target/standby/us", Nodes: []string{"a"}},
				{Kind: "target_down", Subject: "target/pay/us", Nodes: []string{"b"}},
			}
		}},
		{"drill before many other events", "pay A", "because drill because flap", func(f *fixture, b *server) {
			b.write(`{"state":[{"of":["location/westeurope"],"switch":"drill","inDrill":true},{"of":["endpoint/pay/us"],"health":"down"}]}`)
			f.events = append([]api.Event{{Kind: "drill_started", Subject: "drill/1", Locations: []string{"westeurope"}, Text: "drill"}},
				slices.Repeat([]api.Event{{At: f.now, Kind: "target_down", Subject: "target/pay/us", Text: "flap"}}, 1000)...)
		}},
		{"stored format", "standby A", "[b] answering 1=192.0.2.8 []", write(`{"state":[{"of":["endpoint/standby/us","endpoint/x/y"],"switch":"off"}],"new":1}`)},
		{"refusing", "standby A", "[b] refusing 1 []", func(f *fixture, b *server) { b.SetRefusing(f.now, true) }},
		{"stopped", "standby A", "[b] stopped", func(f *fixture, b *server) { b.Stop(f.now) }},
		{"lost contact", "standby A", "[b] answering 1=192.0.2.7 [its records break off", func(f *fixture, _ *server) { f.registered = f.registered[:1] }},
		{"crashed", "standby A", "[b] answering 1=192.0.2.7 []\n[a] answering 1=192.0.2.7 [it crashed", func(f *fixture, b *server) {
			f.now = f.now.Add(time.Second)
			f.start("a", b.live)
			f.now = f.now.Add(-time.Second)
		}},
		{"suspended", "standby A", "[b] unknown [its process had been suspended", func(f *fixture, b *server) {
			b.Tick(f.now)
			b.Record(f.now.Add(30 * time.Second))
			f.now = f.now.Add(10 * time.Second)
		}},
		{"resumed", "standby A", standby, func(f *fixture, b *server) {
			b.Tick(f.now)
			f.now = f.now.Add(30 * time.Second)
			b.Tick(f.now)
		}},
		{"slow shutdown", "standby A", standby, func(f *fixture, b *server) {
			b.Tick(f.now)
			b.StopTicking(f.now)
			b.Stop(f.now.Add(30 * time.Second))
			f.now = f.now.Add(10 * time.Second)
		}},
		{"next segment", "standby A", standby, func(f *fixture, b *server) {
			for range 24 * 60 {
				f.now = f.now.Add(time.Minute)
				f.servers[0].serve(b.live)
				b.serve(b.live)
			}
			f.now = f.now.Add(-time.Second)
		}},
		{"silent", "standby A", "[b] answering 1=192.0.2.7 []\n[a] unknown [it had been silent", func(f *fixture, b *server) {
			f.now = f.now.Add(2 * time.Minute)
			b.Record(f.now)
		}},
		{"stalled disk", "standby A", "[b] unknown [its disk was too slow", func(f *fixture, b *server) {
			stalled := make(chan struct{})
			defer close(stalled)
			b.store.Append(history.Events, f.now, func(bool) any { <-stalled; return nil })
			for range 1000 {
				b.live = new(*b.live)
				b.Record(f.now)
			}
		}},
		{"too early", "standby A", "a, b: its history begins at 2020-01-01 00:00:00", func(f *fixture, _ *server) { f.now = f.now.Add(-time.Hour) }},
		{"future", "standby A", "is in the future", func(f *fixture, _ *server) { f.now = time.Now().Add(time.Hour) }},
		{"other release", "standby A", `it ran release "v0"`, otherPlan(func(p *planInputs) { p.Release = "v0" })},
		{"no document", "standby A", "[b] unknown [no reachable node has", otherPlan(func(p *planInputs) { p.Hash = "gone" })},
		{"geo matters", "loose A", "does not have the geo data", otherGeo},
		{"country table of an earlier release", "loose A", "does not have the geo data", countryTable},
		{"geo is irrelevant", "standby A", standby, otherGeo},
		{"latency matters", "alias A", "ranked by distance", noLatency},
		{"latency is irrelevant", "standby A", standby, noLatency},
		{"text matters", "_acme-challenge TXT", "temporary TXT records are not recorded", text},
		{"text is irrelevant", "standby A", standby, text},
		{"secrets", "standby A", "[b] answering 1=192.0.2.7 []", func(f *fixture, b *server) {
			b.serve(f.plan(document + "namedValues: [{name: key, secret: deleted}]\n"))
		}},
		{"bad JSON", "standby A", "[b] unknown [its records are damaged", write(`[]`)},
		{"bad health", "standby A", "[b] unknown [its records are damaged", write(`{"state":[{"of":["endpoint/standby/us"],"health":"odd"}]}`)},
		{"bad gateway", "standby A", "[b] unknown [its records are damaged", write(`{"state":[{"of":["location/westus2"],"gateways":[{}]}]}`)},
		{"bad registration", "standby A", standby, otherPlan(func(p *planInputs) {
			p.Gateways = []registration{{}, {Location: "westus2", Name: "x", Addrs: make([]netip.Addr, 1)}}
		})},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFixture(t)
			b := f.start("b", f.start("a", f.plan(document)).live)
			f.now = f.now.Add(time.Second)
			tt.change(f, b)
			if got := f.ask(tt.question); !strings.Contains(got, tt.want) {
				t.Errorf("got\n%s\nwant it to contain\n%s", got, tt.want)
			}
		})
	}
}

func TestIdleNodeWritesOnlyHeartbeats(t *testing.T) {
	f := newFixture(t)
	s := f.start("a", f.plan(document))
	for range 10 * time.Minute / TickInterval {
		f.now = f.now.Add(TickInterval)
		s.serve(changed(s.live, &routing.Change{}))
	}
	if s.encoder.count != 11 {
		t.Errorf("got %d records in ten minutes, want 11", s.encoder.count)
	}
}

// fill sets every field that v contains to a value other than zero. Booleans and numbers are set
// only if set returns true.
func fill(v reflect.Value, set func() bool) {
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[netip.Addr]():
		v.Set(reflect.ValueOf(netip.MustParseAddr("192.0.2.99")))
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, set)
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), set)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), max(1, v.Len()), max(1, v.Len())))
		for i := range v.Len() {
			fill(v.Index(i), set)
		}
	case kind == reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), set)
		}
	case kind == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, set)
		fill(value, set)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case kind == reflect.String:
		v.SetString("host.test.")
	case !set():
	case kind == reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

func TestEveryFieldOfStateIsRecorded(t *testing.T) {
	s, rng := nodetest.Compile(t, document).Structure, rand.New(rand.NewPCG(1, 1))
	for round := range 5 {
		want := s.NewState()
		fill(reflect.ValueOf(want).Elem(), func() bool { return round == 0 || rng.IntN(2) == 0 })
		var r record
		must(0, json.Unmarshal(must(json.Marshal(record{State: encodeChange(s, s.Publish(want, nil).ChangeFrom(nil))})), &r))
		in := inputs{objects: map[string]*objectState{}}
		in.apply(&r)
		if got := must(decodeState(s, in.objects)); !reflect.DeepEqual(got, want) {
			t.Fatalf("a field of routing.State is missing from objectState or ChangeFrom:\ngot  %s\nwant %s", must(json.Marshal(got)), must(json.Marshal(want)))
		}
	}
}

func pick[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }

func randomNetwork(rng *rand.Rand) netip.Prefix {
	return netip.MustParsePrefix(pick(rng, "8.8.8.0/24", "133.1.1.0/24", "194.25.1.0/24", "194.25.2.0/24"))
}

func (f *fixture) randomChange(rng *rand.Rand, l *snapshot.Live) *snapshot.Live {
	sw, shed := pick(rng, routing.On, routing.On, routing.Drill, routing.Off), pick[uint16](rng, 0, 0, 1024, routing.Slots)
	health, size := routing.Health(rng.IntN(4)), l.Snapshot.Size()
	switch rng.IntN(12) {
	case 0:
		f.compiler.SetGateways([]configs.Gateway{{Location: "westus2", Name: "w2", Port: 80, Addrs: []netip.Addr{netip.AddrFrom4([4]byte{198, 51, 100, byte(1 + rng.IntN(9))})}}})
		return f.plan(strings.Replace(document, "weight: 3", fmt.Sprint("weight: ", 1+rng.IntN(9)), 1))
	case 1, 2:
		var entries []rtt.Entry
		for range rng.IntN(4) {
			entries = append(entries, rtt.Entry{
				Scope: rtt.Scope{Network: randomNetwork(rng)}, Waiting: rng.IntN(4) == 0, Traffic: rng.Float64(),
				Prefer: pick(rng, nil, []routing.LocationName{"westus2"}, []routing.LocationName{"westeurope", "westus2"}), Explore: pick[routing.LocationName](rng, "", "westeurope"),
			})
		}
		return must(l.WithLearned(rtt.NewTable(entries)))
	case 3:
		next := *l
		next.Isolated = !l.Isolated
		return changed(&next, &routing.Change{Profiles: map[routing.ProfileID]routing.Switch{routing.ProfileID(rng.IntN(size.Profiles)): sw}})
	case 4, 5:
		id := routing.LocationID(rng.IntN(2))
		st := l.Location(id)
		st.Switch, st.Shed, st.Gateways[0].Health, st.Gateways[0].Warmup = sw, shed, health, pick[uint8](rng, 0, 4)
		return changed(l, &routing.Change{Locations: map[routing.LocationID]routing.LocationState{id: st}})
	}
	st := routing.EndpointState{Switch: sw, Health: health, Shed: shed, Steered: routing.Steered{Slots: pick[uint16](rng, 0, 2048), Sticky: rng.IntN(2) == 0}}
	return changed(l, &routing.Change{Endpoints: map[routing.EndpointID]routing.EndpointState{routing.EndpointID(rng.IntN(size.Endpoints)): st}})
}

func TestRoundTrip(t *testing.T) {
	for seed := range uint64(4) {
		f, rng := newFixture(t), rand.New(rand.NewPCG(seed, 0))
		s := f.start("a", f.plan(document))
		var times []time.Time
		var states []*snapshot.Live
		for range 60 {
			f.now = f.now.Add(pick(rng, time.Millisecond, time.Second, time.Minute, 9*time.Hour))
			s.serve(f.randomChange(rng, s.live))
			times, states = append(times, f.now), append(states, s.live)
		}
		for i, l := range states {
			for _, name := range []string{"contoso", "alias", "pay", "shop", "split", "many"} {
				q := api.ResolveRequest{Name: name, Type: "A", At: times[i], Resolver: randomNetwork(rng).Addr(), Client: pick(rng, netip.Prefix{}, randomNetwork(rng))}
				got, want := must(f.Resolve(t.Context(), q)).Groups[0].Possible, &group{}
				if must(0, want.ask(&compiled{}, l, q)); !reflect.DeepEqual(got, want.Possible) {
					t.Fatalf("seed %d, step %d, %+v:\ngot  %+v\nwant %+v", seed, i, q, got, want.Possible)
				}
				question := must(answer.Question(l.Service, q))
				question.Draw = rng.Uint64()
				served, _ := answer.Describe(l, question, must(l.View.Ask(question)))
				if !slices.ContainsFunc(got, func(p api.PossibleAnswer) bool {
					return p.Rcode == served.Rcode && len(p.Answers) == len(served.Answers) &&
						!slices.ContainsFunc(p.Answers, func(r api.Record) bool { return !slices.Contains(served.Answers, r) })
				}) {
					t.Fatalf("seed %d, step %d: the answer %+v is not among %+v", seed, i, served, got)
				}
			}
			if digest := routesDigest(l.Learned); digest != "" && !findRoutes(f.copy.Log(history.Latency), digest, times[i]).SameRoutes(l.Learned) {
				t.Fatalf("seed %d, step %d: the learned routes differ", seed, i)
			}
		}
	}
}

func TestExamplesCompileWithoutSecrets(t *testing.T) {
	compiler, withSecrets := nodetest.Compiler(), 0
	for _, path := range slices.Concat(must(filepath.Glob("../../../configs/examples/*.yaml")), []string{"../../../configs/testdata/distribution.yaml"}) {
		b, err := configs.LoadBundle(path)
		if err != nil {
			continue // a node file
		}
		if g, err := compiler.Compile(b, path, intent.PlanVersion{}, nil); err == nil && len(g.Service.Secrets) > 0 {
			withSecrets++
			if past, err := compiler.CompilePast(b, g.DNSInputs(), g); err != nil || !reflect.DeepEqual(past.Service.Plan, g.Service.Plan) {
				t.Errorf("%s: got another plan or an error: %v", path, err)
			}
		}
	}
	if withSecrets == 0 {
		t.Error("no example uses secrets")
	}
}
