package policy

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"meridian/internal/testing/longtest"
)

// repeated repeats a format with the numbers from 0 to n-1.
func repeated(n int, format string) string {
	var out strings.Builder
	for i := range n {
		fmt.Fprintf(&out, format, i)
	}
	return out.String()
}

func fragmentsOf(texts ...string) map[string]Document {
	out := map[string]Document{}
	for i, text := range texts {
		out[fmt.Sprint("f", i)] = Document{Name: fmt.Sprint("f", i, ".xml"), Text: []byte("<fragment>" + text + "</fragment>")}
	}
	return out
}

func readInbound(name, text string, s Scope, o Options) (*Tree, Problems) {
	return Read(Document{Name: name, Text: []byte("<inbound><base/>" + text + "</inbound>")}, s, o)
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the first one does not empty pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// This test needs its own process, because the timers and connections of other tests free memory at any time.
func TestMemoryEstimate(t *testing.T) {
	longtest.MarkUnlessRace(t)
	if alone := "-test.run=^" + t.Name() + "$"; !slices.Contains(os.Args, alone) {
		if out, err := exec.CommandContext(t.Context(), os.Args[0], alone).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	const include = `<include-fragment fragment-id="f0"/>`
	regex := func(pattern string) string {
		return `<set-variable name="a" value='@(Regex.IsMatch(context.Request.Method, @"` + pattern + `"))'/>`
	}
	addresses := `<ip-filter action="allow">` + repeated(500, "<address>2001:db8::%x</address>") + "</ip-filter>"
	for name, tt := range map[string]struct{ text, fragment string }{
		"empty":       {},
		"addresses":   {text: addresses},
		"named value": {text: "<set-body>{{large}}</set-body>"},
		"headers":     {text: repeated(100, `<set-header name="X-%d"><value>a</value></set-header>`)},
		"expressions": {text: repeated(20, `<set-variable name="a" value='@(context.Request.Headers.GetValueOrDefault("X-%d", "").Length > 3)'/>`)},
		"dense code":  {text: `<set-variable name="a" value="@{var a=1;` + strings.Repeat("a=a+a*a;", 200) + `return a;}"/>`},
		"pattern":     {text: regex("DOC" + strings.Repeat("[a-z]{900}", 3))},
		"anchored":    {text: regex(`^DOC-\w{1,20}$`)},
		"template":    {text: `<set-body template="liquid">{{ body.a }}</set-body>`},
		"long liquid": {text: `<set-body template="liquid">` + repeated(30, `{%% if body.a %%}{{ body.b | Plus: %d }}{%% endif %%}`) + "</set-body>"},
		"fragment":    {text: include, fragment: addresses},
		"references":  {text: include, fragment: repeated(200, `<set-backend-service base-url="http://b%d.example.com"/>`)},
	} {
		o := Options{
			Library: NewLibrary(math.MaxInt64), Fragments: fragmentsOf(tt.fragment),
			NamedValues: map[string]string{"large": strings.Repeat("x", 50_000)},
		}
		var programs []*Program
		before := liveHeap()
		for i := range 50 {
			tree, problems := readInbound(fmt.Sprint(i), strings.ReplaceAll(tt.text, "DOC", fmt.Sprint(i)), ScopeOperation, o)
			if tree == nil {
				t.Fatalf("%s: %v", name, problems)
			}
			programs = append(programs, o.Library.Link(tree))
		}
		heap, estimate := liveHeap()-before, o.Library.Used()
		if estimate < heap*2/3 || estimate > 6*heap {
			t.Errorf("%s: estimated %d bytes, but the heap grew by %d", name, estimate, heap)
		}
		runtime.KeepAlive(programs)
	}
}

func TestSharedPartsAreCompiledOnce(t *testing.T) {
	fragments := fragmentsOf(repeated(2000, `<set-variable name="v%d" value="a"/>`), `<include-fragment fragment-id="f0"/>`)
	for name, text := range map[string]string{
		"fragment":        `<include-fragment fragment-id="f0"/>`,
		"nested fragment": `<include-fragment fragment-id="f1"/>`,
		"pattern":         `<set-variable name="a" value='@(Regex.IsMatch("a", @"^\w{1,100}$"))'/>`,
	} {
		o := Options{Library: NewLibrary(math.MaxInt64), Fragments: fragments}
		readInbound("first", text, ScopeOperation, o)
		first := o.Library.Used()
		readInbound("second", text+`<rewrite-uri template="/a"/>`, ScopeOperation, o)
		if second := o.Library.Used() - first; second > first/100 {
			t.Errorf("%s: the first document needs %d bytes and the second %d, want less than a hundredth", name, first, second)
		}
	}
}

// TestSharingChangesNothing compares documents that share a Library with the same documents alone.
func TestSharingChangesNothing(t *testing.T) {
	pieces := rapid.SampledFrom([]string{
		`<include-fragment fragment-id="f0"/>`, `<include-fragment fragment-id="f1"/>`, `<include-fragment fragment-id="f2"/>`,
		`<choose><when condition="@(context.Subscription != null)"><include-fragment fragment-id="f2"/></when></choose>`,
		`<choose><when condition="true"><include-fragment fragment-id="f2"/></when></choose>`,
		`<rate-limit calls="1" renewal-period="10"/>`, `<set-variable name="a" value="@(context.Subscription.Id)"/>`,
		`<set-backend-service base-url="http://a.example.com"/>`, `<set-body>{{secret}}</set-body>`, `<http-cache/>`,
	})
	text := rapid.Map(rapid.SliceOfN(pieces, 0, 2), func(list []string) string { return strings.Join(list, "") })
	describe := func(tree *Tree, problems Problems) any {
		if tree == nil {
			return "invalid"
		}
		var steps []string
		for _, s := range appendSteps(nil, tree.parts[inbound].steps) {
			steps = append(steps, fmt.Sprint(s.scope, s.path, s.file, s.at))
		}
		return []any{
			problems, steps, tree.digest(), tree.secrets, tree.references, tree.dependencies, len(tree.bases),
			tree.limitsRate, tree.usesHTTPCache,
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		alone := Options{
			Fragments:   fragmentsOf(rapid.SliceOfN(text, 3, 3).Draw(t, "fragments")...),
			NamedValues: map[string]string{"secret": "hunter2"}, Secret: func(string) bool { return true },
		}
		library := NewLibrary(math.MaxInt64)
		for _, document := range rapid.SliceOfN(text, 8, 8).Draw(t, "documents") {
			scope := rapid.SampledFrom([]Scope{ScopeAPI, ScopeOperation}).Draw(t, "scope")
			alone.Subscriptions = rapid.Bool().Draw(t, "subscriptions")
			shared := alone
			shared.Library = library
			want, got := describe(readInbound("p", document, scope, alone)), describe(readInbound("p", document, scope, shared))
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("%s (-alone +shared):\n%s", document, diff)
			}
		}
	})
}

func TestLibraryStopsAtItsLimit(t *testing.T) {
	const limit = 4 << 20
	hugePattern := strings.Repeat("[a-z]{1000}", 300)
	for want, text := range map[string]string{
		`named value "large"`: "<set-body>{{large}}</set-body>",
		`named value "list"`:  `<ip-filter action="allow">{{list}}</ip-filter>`,
		"f0.xml":              `<include-fragment fragment-id="f0"/>`,
	} {
		o := Options{
			Library:     NewLibrary(limit),
			Fragments:   fragmentsOf(`<set-variable name="a" value='@(Regex.IsMatch("a", "` + hugePattern + `"))'/>`),
			NamedValues: map[string]string{"large": strings.Repeat("x", 100_000), "list": repeated(500, "<address>::%x</address>")},
		}
		var trees []*Tree
		before := liveHeap()
		for i := range 1000 {
			tree, problems := readInbound(fmt.Sprint(i), text, ScopeOperation, o)
			if trees = append(trees, tree); len(problems) > 0 {
				t.Fatalf("%s: got %v, want no problems", want, problems)
			}
		}
		heap := liveHeap() - before
		if got, _ := o.Library.Largest(); !o.Library.Exceeded() || got != want || heap > limit*3/2 {
			t.Errorf("got exceeded=%t because of %s after %d bytes, want it because of %s", o.Library.Exceeded(), got, heap, want)
		}
		runtime.KeepAlive(trees)
	}
}
