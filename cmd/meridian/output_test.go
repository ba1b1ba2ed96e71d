package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"meridian/admin/api"
	"meridian/cmd/meridian/output"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
)

// longName is the name of a node in a location with a long name.
const longName = "germanywestcentral-1"

// longAnswers holds responses in which every text is long.
func longAnswers() map[string]any {
	all := answers()
	long := strings.Repeat("because of the works ", 20)
	l := api.Location{ID: "westus2", Name: "West US 2", Status: "Disabled", DisableGateway: true, Why: long, Settings: settings("disableGateway", "true", "false")}
	l.Settings[0].Intent.Reason = long
	all["GET /v1/locations"] = api.Locations{Locations: []api.Location{l, {ID: "東京", Name: "東京\x1b[31m\n", Status: "Online"}}}
	all["GET /v1/changes"] = api.Changes{Changes: []api.Change{{ID: strings.Repeat("0123456789abcdef", 3), Object: "location/westus2", Property: "disableGateway", Value: "true", By: "token:alice", Reason: long}}}
	all["GET /v1/nodes"] = api.Nodes{Nodes: []api.Node{{Name: longName, Primary: true, ID: strings.Repeat("f", 32), Roles: []string{"dns", "gateway", "probe", "admin"}, Why: long}}}
	all["GET /v1/locations/westus2"] = l
	all["GET /v1/status"] = api.Status{Causes: []api.Cause{{Severity: "warning", Text: long}}}
	all["POST /v1/zone/check"] = api.ZoneCheck{Asked: []api.ZoneProbe{{Server: "10.0.0.1:53", Detail: long}}, Text: []string{long}}
	return all
}

// TestFormats checks that a query result has the requested format, JSON by default,
// and that its columns are in the order of the query.
func TestFormats(t *testing.T) {
	node := fakeNode(t, longAnswers())
	const pairs = "locations[].{status: status, id: id}"
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"--query", "locations[0].id"}, "\"westus2\"\n"},
		{[]string{"--query", pairs, "-o", "table"}, "STATUS    ID\nDisabled  westus2\nOnline    東京\n"},
		{[]string{"--query", pairs, "-o", "tsv"}, "Disabled\twestus2\nOnline\t東京\n"},
		{[]string{"--query", "locations[].id", "-o", "tsv"}, "westus2\n東京\n"},
		{[]string{"--query", "locations[].[id, disableGateway]", "-o", "table"}, "westus2  true\n東京     false\n"},
		{[]string{"--query", "length(locations)", "-o", "table"}, "2\n"},
	} {
		code, out, errs := lineOf(append([]string{"location", "list", "--server", node}, tt.args...)...)
		if code != exitOK || out != tt.want {
			t.Errorf("%q: got exit %d, %q, %q; want %q", tt.args, code, out, errs, tt.want)
		}
	}
	if _, out, _ := lineOf("location", "list", "--server", node, "-o", "tsv"); strings.Count(out, "\n") != 2 || !strings.HasPrefix(out, "westus2\tWest US 2\tDisabled\t") || strings.Contains(out, output.Ellipsis) {
		t.Errorf("tsv: got %q, want whole cells of two lines", out)
	}
}

// TestEverythingIsJSON checks that with -o json every successful command writes JSON,
// including offline commands.
func TestEverythingIsJSON(t *testing.T) {
	longtest.Mark(t)
	all := answers()
	all["GET /v1/drills"] = api.Drills{Drills: []api.Drill{{ID: "d1"}}}
	all["GET /v1/drills/d1/report"] = map[string]any{"seconds": 1.5430000000000001}
	node := fakeNode(t, all)
	service := write(t, t.TempDir(), "service.yaml", good)
	for _, args := range [][]string{
		{"version"},
		{"check", service},
		{"drill", "report"},
		{"zone", "delegation"},
		{"events"},
		{"status"},
		{"status", "--ready"},
		{"location", "get", "westus2"},
		{"import", "azure", "../../configs/importing/azure/testdata/backends.json", "--out", t.TempDir()},
		{"policy", "test", "../../configs/examples/policies/create.xml", "--scope", "operation"},
	} {
		_, out, errs := lineOf(append(args, "--server", node, "-o", "json")...)
		if !json.Valid([]byte(out)) && !strings.Contains(errs, "no such thing") {
			t.Errorf("%q: got %q, %q, want JSON", args, out, errs)
		}
	}
	if _, out, _ := lineOf("drill", "report", "--server", node, "--query", "seconds"); out != "1.543\n" {
		t.Errorf("a number with the traces of its binary fraction: got %q, want 1.543", out)
	}
}

// TestNames checks shell completion of names with and without a reachable node, and
// the suggestion for a misspelled name.
func TestNames(t *testing.T) {
	node := fakeNode(t, answers())
	for _, tt := range []struct{ line, want string }{
		{"location disable", "westus2"},
		{"location get", "westus2"},
		{"drill start", "westus2"},
		{"profile show", "shop"},
		{"resolve", "shop"},
		{"health probe", "shop/us"},
		{"health --profile", "shop"},
	} {
		args := append([]string{"__complete", "--server", node}, append(strings.Fields(tt.line), "")...)
		if _, out, _ := lineOf(args...); !strings.Contains(out, tt.want+"\n") {
			t.Errorf("%s: got %q, want %s", tt.line, out, tt.want)
		}
		args[2] = "127.0.0.1:9"
		if code, out, _ := lineOf(args...); code != exitOK || strings.Contains(out, tt.want) {
			t.Errorf("%s without a node: got exit %d, %q, want nothing", tt.line, code, out)
		}
	}
	for line, want := range map[string]string{"location show westsu2": "westus2", "profile disable shpo": "shop", "health probe shop/su": "shop/us"} {
		if code, _, errs := lineOf(append(strings.Fields(line), "--server", node)...); code != exitRefused || !strings.Contains(errs, `(did you mean "`+want+`"?)`) {
			t.Errorf("%s: got exit %d, %q, want %s", line, code, errs, want)
		}
	}
}

// TestWatch checks that --watch repeats until it is canceled, and stops on a usage
// error.
func TestWatch(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		shown := 0
		err := watch(ctx, func(bool) error { shown++; return exitError(exitRefused) })
		if err != nil || shown != 3 {
			t.Errorf("got %v after %d times, want 3 in 5 s", err, shown)
		}
	})
	wrong := errors.New("wrong")
	if err := watch(t.Context(), func(bool) error { return wrong }); !errors.Is(err, wrong) {
		t.Errorf("got %v, want %v", err, wrong)
	}
}

// TestColors checks that color is used only on terminals, and not if NO_COLOR is set.
func TestColors(t *testing.T) {
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "")
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0) // a character device, as terminals are
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = null.Close() }()
	if !output.PrinterOf(null).Color || output.PrinterOf(&strings.Builder{}).Color {
		t.Error("got no colours on a terminal, or some elsewhere")
	}
	var b strings.Builder
	colored := output.PrinterOf(&b)
	colored.Color = true
	output.Rows(colored, []any{"A", "B"}, [][]any{{"x", "Online"}, {"y", "fine"}})
	if got, want := b.String(), "\x1b[1mA\x1b[0m  \x1b[1mB\x1b[0m\nx  \x1b[32mOnline\x1b[0m\ny  fine\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	t.Setenv("NO_COLOR", "1")
	if output.PrinterOf(null).Color {
		t.Error("got colours in spite of NO_COLOR")
	}
}

func TestTSVEscapesFormulas(t *testing.T) {
	for prefix, all := range map[string][]string{
		"'": {"=1+1", " =A1", `"=A1"`, "@SUM(A1)", "+SUM(A1)", "-2+3+app|x!A0"},
		"":  {"", "-", "-1.5e+06", "+20%", "@westus2/gw-1", "@eu/[2001:db8::1]:80", "+ab/c+d=", "a=b (c)"},
	} {
		for _, cell := range all {
			var out strings.Builder
			output.Rows(output.NewPrinter(&out, true), nil, [][]any{{"x", cell}})
			if want := "x\t" + prefix + cell + "\n"; out.String() != want {
				t.Errorf("got %q, want %q", out.String(), want)
			}
		}
	}
}

func TestFailingApplicationChangesNoTSVValue(t *testing.T) {
	output := func(tsv bool, failing ...string) string {
		var out strings.Builder
		w := output.NewPrinter(&out, tsv)
		p := api.Profile{MonitorStatus: "Online", FailingIn: failing}
		p.Endpoints = []api.Endpoint{{MonitorStatus: "Online", Home: "eu"}}
		writeProfile(w, &p)
		writeProfiles(w, &api.Profiles{Profiles: []api.Profile{p}})
		writeLocations(w, &api.Locations{Locations: []api.Location{{Status: "Online", Failing: failing}}})
		writeStatus(w, &api.Status{Profiles: api.Count{Total: 1, Good: 1, Failing: len(failing)}}, true)
		return out.String()
	}
	if got, want := output(true, "eu"), output(true); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := output(false, "eu"); strings.Contains(got, "Online") {
		t.Errorf("a table shows a failing application as online:\n%s", got)
	}
}

func TestStatusLeavesOutGeneratedProfiles(t *testing.T) {
	s := api.Status{Profiles: api.Count{Total: 5, Good: 5}, Endpoints: api.Count{Total: 8, Good: 8}}
	s.Defined = &api.DefinedCounts{Profiles: api.Count{Total: 1, Good: 1}, Endpoints: api.Count{Total: 2, Good: 2}}
	for tsv, want := range map[bool]string{false: "profiles 1 1 0 0 endpoints 2 2", true: "profiles 5 5 0 0 endpoints 8 8"} {
		var out strings.Builder
		writeCounts(output.NewPrinter(&out, tsv), &s)
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, want) {
			t.Errorf("tsv %t: got %q, want %q", tsv, got, want)
		}
	}
}

// TestNoOutputControlsTheTerminal prints text with control characters in every format. JSON and YAML
// must still decode to the same text.
func TestNoOutputControlsTheTerminal(t *testing.T) {
	for _, control := range []string{"\x1b", "\r", "\u009b", "\u202e", "\u2066"} {
		text := "a" + control + "31m"
		for _, format := range []string{"table", "tsv", "json", "yaml", "error"} {
			var out bytes.Buffer
			if format == "error" {
				printError(&out, errors.New(text))
			} else if err := (&globalFlags{format: format}).show(&out, map[string]string{"title": text}, func(w io.Writer) {
				fmt.Fprintln(w, text)
			}); err != nil {
				t.Fatal(err)
			}
			if got := out.String(); strings.Contains(got, control) || !strings.Contains(got, "31m") {
				t.Errorf("%s: got %q, want the text without %q", format, got, control)
			}
			var decoded map[string]string
			if format == "json" || format == "yaml" {
				if err := yaml.Unmarshal(out.Bytes(), &decoded); err != nil || decoded["title"] != text {
					t.Errorf("%s: %q decodes to %q, error %v, want %q", format, &out, decoded, err, text)
				}
			}
		}
	}
}
