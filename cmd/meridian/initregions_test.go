package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/cmd/meridian/setup"
	"meridian/configs/nodefile"
	"meridian/internal/testing/longtest"
)

const (
	twoNodes    = " --zone=gtm.test --node=westus2=192.0.2.1/10.0.1.4 --node=westeurope=192.0.2.2/10.0.2.4"
	twoTargets  = twoNodes + " --target=westus2=192.0.2.11 --target=westeurope=192.0.2.12"
	twoBackends = twoNodes + " --backend=westus2=http://10.0.1.5 --backend=westeurope=http://10.0.2.5 --tls=private-ca"
	twoClusters = twoBackends + " --kubernetes --image=meridian:1" +
		" --cluster-address=westus2=192.0.2.21 --cluster-address=westeurope=192.0.2.22"
	byPriority = " --routing-method=Priority"
	oneActive  = byPriority + " --tied-to-region=yes"
)

// initWith runs init, which must succeed without a warning, and returns its directory and output.
func initWith(t *testing.T, flags string) (dir, out string) {
	t.Helper()
	dir = t.TempDir()
	code, out, errs := lineOf(append([]string{"init", dir}, strings.Fields(flags)...)...)
	if code != exitOK || errs != "" {
		t.Fatalf("%s: got exit %d\n%s\nwant 0 without a warning", flags, code, errs)
	}
	return dir, out
}

func TestInitTiedToRegion(t *testing.T) {
	longtest.Mark(t)
	const single, noWitness = "singleActive: true", "the standby does not take over"
	for _, tt := range []struct {
		flags     string
		want, not []string // in the files and the output
	}{
		{twoBackends + oneActive, []string{single, noWitness, "add --witness", "no automatic failback"}, []string{"one TTL"}},
		{twoTargets + oneActive, []string{single, noWitness, "one TTL"}, nil},
		{twoClusters + oneActive, []string{single, noWitness}, []string{"--witness"}},
		{twoBackends + byPriority + " --witness=Lab=192.0.2.3", []string{single, "most of the 3"}, []string{noWitness}},
		{
			twoTargets + oneActive + " --node=eastus=192.0.2.3",
			[]string{single, "primaryCheck"},
			[]string{noWitness, "most of"},
		},
		{twoBackends + byPriority, []string{"Plain Priority"}, []string{single, noWitness}},
		{twoTargets + byPriority + " --witness=Lab=192.0.2.3 --tied-to-region=no", []string{"Plain"}, []string{single}},
		{twoBackends + byPriority + " --tied-to-region=no", nil, []string{"steering:", single, noWitness}},
		{
			twoNodes + oneActive + " --backend=westeurope=http://10.0.2.5 --tls=none",
			[]string{single, "endpoints:\n      - {name: westeurope,", "starting with westeurope", "without backends"},
			[]string{"{name: westus2, location"},
		},
		{twoBackends, nil, []string{"steering:", "singleActive", "exploration"}},
		{
			twoBackends + " --tied-to-region=yes",
			[]string{"steering: observe", "--routing-method Priority"},
			[]string{"\n    singleActive", "exploration", "balance"},
		},
		{twoBackends + " --tied-to-region=yes --backend=westus2=http://10.0.1.6", []string{"balance: hash"}, nil},
	} {
		dir, out := initWith(t, tt.flags)
		_, files := contents(t, dir)
		for _, text := range slices.Concat(tt.want, tt.not) {
			if got, want := strings.Contains(files+out, text), slices.Contains(tt.want, text); got != want {
				t.Errorf("%s: contains %q: got %t, want %t", tt.flags, text, got, want)
			}
		}
		if code, _, errs := lineOf("check", filepath.Join(dir, "service.yaml")); code != exitOK || errs != "" {
			t.Errorf("%s: check: got exit %d, %s, want neither a warning nor a note", tt.flags, code, errs)
		}
	}
}

// TestInitAsksAboutRegions checks that the question is asked unless a flag has answered it.
func TestInitAsksAboutRegions(t *testing.T) {
	for _, tt := range []struct {
		method, reply string
		flagged, tied bool
	}{
		{"Priority", "\n", false, false},
		{"Priority", "perhaps\nYes\n", false, true},
		{"Priority", "yes\n", true, false},
		{"Performance", "\n", false, false},
		{"Performance", "yes\n", false, true},
	} {
		s := &setup.Init{
			NodeFlags:   []string{"westus2=192.0.2.1"},
			TargetFlags: []string{"westus2=192.0.2.2", "westeurope=192.0.2.3"},
			// The replies give the zone, and accept the defaults up to the question about regions.
			In:      strings.NewReader("gtm.test\n\n\n\n\n\n\n\n" + tt.reply),
			Err:     io.Discard,
			HasFlag: func(name string) bool { return name == "target" || name == "tied-to-region" && tt.flagged },
		}
		s.Method, s.Protocol = tt.method, "HTTP"
		if tt.flagged {
			s.TiedToRegion = "no"
		}
		if err := s.Complete(); err != nil || (s.SingleActive() || s.KeepsClientsInPlace()) != tt.tied {
			t.Errorf("%+v: got %q, %v", tt, s.TiedToRegion, err)
		}
	}
}

func TestInitWitness(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir, out := initWith(t, twoBackends+byPriority+" --private-peering --dashboard=https --witness=Lab=192.0.2.3/10.0.3.4")
	load := func(name string) *nodefile.Node {
		n, err := nodefile.Load(filepath.Join(dir, name), os.LookupEnv)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	if got := load("lab-witness.yaml").Roles; got != (nodefile.Roles{Probe: true, Admin: true}) {
		t.Errorf("got the roles %+v, want probe and admin", got)
	}
	for name, want := range map[string][]string{
		"lab-witness.yaml":  {"10.0.1.4:7946", "10.0.2.4:7946"},
		"westus2-1.yaml":    {"10.0.2.4:7946", "10.0.3.4:7946"},
		"westeurope-1.yaml": {"10.0.1.4:7946", "10.0.3.4:7946"},
	} {
		if diff := cmp.Diff(want, load(name).Cluster.Join); diff != "" {
			t.Errorf("%s: join (-want +got):\n%s", name, diff)
		}
	}
	if keys := "scp " + dir + "/gossip.key " + dir + "/secrets.key root@192.0.2.3:"; !strings.Contains(out, keys) {
		t.Errorf("got\n%s\nwant %s, without the key of the certificate", out, keys)
	}
	if _, files := contents(t, dir); strings.Contains(files+out, "ns3.") || strings.Contains(files, "- name: Lab") {
		t.Errorf("got\n%s\nwant the witness to be neither a name server nor a location of the plan", files)
	}
}

func TestInitWitnessErrors(t *testing.T) {
	const oneNode = " --zone=gtm.test --node=westus2=192.0.2.1 --target=westus2=192.0.2.11"
	for flags, want := range map[string]string{
		twoTargets + " --witness=192.0.2.3":                       "must have the form LOCATION=VALUE",
		twoTargets + " --witness=WestUS2=192.0.2.3":               "a location of its own",
		twoTargets + " --witness=Lab=192.0.2.2":                   "another node already has the address",
		twoTargets + " --witness=Lab=192.0.2.3 --private-peering": "a private address",
		twoClusters + " --witness=Lab=192.0.2.3":                  "cannot be used with --kubernetes",
		oneNode + " --witness=Lab=192.0.2.3":                      "at least two",
		twoTargets + " --tied-to-region=perhaps":                  "must be one of yes, no",
	} {
		code, _, errs := lineOf(append([]string{"init", t.TempDir()}, strings.Fields(flags)...)...)
		if code != exitRefused || !strings.Contains(errs, want) {
			t.Errorf("%s: got exit %d, %s, want 1 and %s", flags, code, errs, want)
		}
	}
}

func TestCheckMentionsSingleActive(t *testing.T) {
	longtest.SkipUnderRace(t)
	document := strings.Replace(good, "Enabled}]", "Enabled}, {name: b, target: 192.0.2.2}]", 1)
	file := write(t, t.TempDir(), "service.yaml", document)
	code, out, errs := lineOf("check", file, "-o", "json")
	if code != exitOK || !strings.Contains(errs, ":5:5: note: profiles[0].singleActive: is not set") {
		t.Errorf("got exit %d, %s, want 0 and a note", code, errs)
	}
	if !strings.Contains(out, `"problems": []`) || !strings.Contains(out, `"notes": [`) {
		t.Errorf("got %s, want a note that is not a problem", out)
	}
}
