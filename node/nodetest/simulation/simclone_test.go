package simulation

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/simnet"
	"meridian/node"
	"meridian/node/base/members"
)

// machine is a host on a simulated network, with a node file and a data directory.
type machine struct {
	*node.Node
	t              *testing.T
	name, location string
	dir            string
	host           *simnet.Host
	advertise      string // the IP address that other nodes are told
}

func newMachine(t *testing.T, net *simnet.Network, name, location, ip string) *machine {
	m := &machine{t: t, name: name, location: location, dir: memoryDir(t), host: net.Host(ip), advertise: ip}
	for file, text := range map[string]string{"gossip.key": strings.Repeat("5a", 32), "service.yaml": threePlaces} {
		must[int](t)(0, os.WriteFile(filepath.Join(m.dir, file), []byte(text), 0o600))
	}
	return m
}

func (m *machine) copyDataOf(other *machine) {
	must[int](m.t)(0, os.CopyFS(filepath.Join(m.dir, "data"), os.DirFS(filepath.Join(other.dir, "data"))))
}

// start runs the node, and creates it again if it is a clone, as the serve command does.
func (m *machine) start() {
	text := strings.NewReplacer("NAME", m.name, "LOCATION", m.location, "BIND", m.host.IP(), "PUBLIC", m.advertise).Replace(`
node: {name: NAME, location: LOCATION, roles: [probe], dataDir: data}
resolver: {servers: ["127.0.0.1:9"]}
gateway: {peer: "BIND:7947"}
cluster: {bind: "BIND:7946", advertise: "PUBLIC:7946", join: ["10.0.0.1:7946", "10.0.0.2:7946"], keyFile: gossip.key}
service: service.yaml
`)
	noEnv := func(string) (string, bool) { return "", false }
	config := must[*nodefile.Node](m.t)(nodefile.Parse(filepath.Join(m.dir, "node.yaml"), []byte(text), noEnv))
	p := &simProcess{region: &simRegion{host: m.host}}
	m.Node = must[*node.Node](m.t)(node.New(node.Options{
		Config: config, Version: "test",
		Test: node.TestOptions{Atlas: smallAtlas, System: p.system(seedtest.Sources(0, m.host.IP()))},
	}))
	if err := m.Start(); node.IsClone(err) {
		m.restart()
	} else if err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) stop() {
	if m.Node != nil {
		must[int](m.t)(0, shutDown(m.Node))
		m.Node = nil
	}
}

func (m *machine) restart() {
	m.stop()
	m.start()
}

// runMachines lets time pass, and calls each, which may be nil, ten times a second.
func runMachines(d time.Duration, each func(), all ...*machine) {
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); <-ticker.C {
		for _, m := range all {
			if m.Node != nil && len(m.Cloned()) > 0 {
				m.restart()
			}
		}
		if each != nil {
			each()
		}
	}
}

// lists reports whether m has other in its registry, under the given ID.
func (m *machine) lists(other *machine, id cluster.NodeID) bool {
	n, _ := m.Base.Members.Directory().Named(other.name)
	return n.ID == intent.NodeID(id) && n.Location == other.location && n.Streams == other.advertise+":7947"
}

func TestCopiedDataDirectory(t *testing.T) {
	longtest.SampleUnderRace(t)
	const (
		running     = "running"
		brieflyDown = "briefly down"
		cutOff      = "cut off from the copy"
		retired     = "retired"
	)
	for name, tc := range map[string]struct {
		name, location, advertise string // of the copy, where they differ from the original
		ofPrimary                 bool
		original                  string
	}{
		"another node file":            {name: "jp", location: "japaneast", original: running},
		"same name":                    {original: running},
		"same node file":               {advertise: "10.0.0.2", original: running},
		"primary":                      {name: "jp", location: "japaneast", ofPrimary: true, original: running},
		"original returns":             {name: "jp", location: "japaneast", original: brieflyDown},
		"primary of that name returns": {ofPrimary: true, original: brieflyDown},
		"firewall":                     {name: "jp", location: "japaneast", original: cutOff},
		"moved":                        {ofPrimary: true, original: retired},
		"renamed":                      {name: "jp", location: "japaneast", original: retired},
	} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				net := simnet.New(1)
				us, eu := newMachine(t, net, "us", "westus2", "10.0.0.1"), newMachine(t, net, "eu", "westeurope", "10.0.0.2")
				original, witness := eu, us
				if tc.ofPrimary {
					original, witness = us, eu
				}
				clone := newMachine(t, net, cmp.Or(tc.name, original.name), cmp.Or(tc.location, original.location), "10.0.0.3")
				clone.advertise = cmp.Or(tc.advertise, clone.advertise)
				all := []*machine{us, eu, clone}
				defer func() {
					for _, m := range all {
						m.stop()
					}
					runMachines(time.Minute, nil) // memberlist's probes outlive it
				}()
				us.start()
				eu.start()
				runMachines(10*time.Second, nil)
				id, primary := original.Base.Members.ID(), us.Base.Members.ID()
				original.stop()
				clone.copyDataOf(original)

				var each func()
				switch tc.original {
				case running:
					each = func() {
						if !witness.lists(original, id) {
							t.Fatalf("the copy has displaced the original: %+v", witness.Base.Members.Registered())
						}
					}
					fallthrough
				case cutOff:
					original.start()
					runMachines(10*time.Second, nil)
				}
				if tc.original == cutOff {
					net.Cut([]string{clone.host.IP()}, []string{original.host.IP()})
				}
				clone.start()
				runMachines(15*time.Second, each, all...)
				if tc.original == brieflyDown {
					original.start()
				}
				runMachines(45*time.Second, each, all...)

				owner := original
				if tc.original == retired {
					owner = clone
				} else if own := clone.Base.Members.ID(); own == id || tc.name != "" && !witness.lists(clone, own) {
					t.Errorf("the copy has the ID %s, want it to join with another than %s", own, id)
				}
				reachable := slices.ContainsFunc(witness.Base.Members.Reachable(), func(r members.Registration) bool { return r.ID == id })
				if owner.Base.Members.ID() != id || !witness.lists(owner, id) || !reachable {
					t.Errorf("got %+v, want %s at %s to be reachable as %s", witness.Base.Members.Reachable(), owner.name, owner.advertise, id)
				}
				if witness.Declare.Plans.Role.Primary() != primary || owner.Base.Records.Cloned() {
					t.Errorf("got the primary %s and a reported clone = %t, want %s and none", witness.Declare.Plans.Role.Primary(),
						owner.Base.Records.Cloned(), primary)
				}
			})
		})
	}
}

// A copy has the registration time of its original, which must not win it the name of a younger node.
func TestCopyDoesNotDisplaceAThirdNode(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		net := simnet.New(1)
		us, eu := newMachine(t, net, "us", "westus2", "10.0.0.1"), newMachine(t, net, "eu", "westeurope", "10.0.0.2")
		third, clone := newMachine(t, net, "jp", "japaneast", "10.0.0.3"), newMachine(t, net, "jp", "japaneast", "10.0.0.4")
		all := []*machine{us, eu, third, clone}
		defer func() {
			for _, m := range all {
				m.stop()
			}
			runMachines(time.Minute, nil) // memberlist's probes outlive it
		}()
		for _, m := range all[:3] {
			m.start()
			runMachines(10*time.Second, nil)
		}
		original := eu.Base.Members.ID()
		eu.stop()
		clone.copyDataOf(eu)
		keepsName := func() {
			if !us.lists(third, third.Base.Members.ID()) {
				t.Fatalf("the copy has displaced the third node: %+v", us.Base.Members.Registered())
			}
		}
		clone.start()
		runMachines(20*time.Second, keepsName, all...)
		eu.start()
		runMachines(45*time.Second, keepsName, all...)
		if !us.lists(eu, original) {
			t.Errorf("the original has not got its identity back: %+v", us.Base.Members.Registered())
		}
	})
}
