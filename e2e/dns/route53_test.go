//go:build linux

package dns

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
)

// TestRoute53 serves an imported hosted zone, and checks the answers of each routing policy while
// servers fail and a region is disabled or drilled.
func TestRoute53(t *testing.T) {
	harness.Parallel(t)
	data, err := os.ReadFile("testdata/route53.txt")
	if err != nil {
		t.Fatal(err)
	}
	records, answers, _ := strings.Cut(string(data), "-- answers --")
	var down atomic.Value
	down.Store("")
	dir := hosttest.Folder(t)
	hosttest.Write(t, dir, "records.json", route53Records(records), "checks.json", startRoute53Servers(t, &down),
		"blocks.json",
		`{"CidrBlocks":[{"CidrBlock":"10.0.0.0/22","LocationName":"wide"},{"CidrBlock":"10.0.1.0/24","LocationName":"narrow"}]}`)
	t.Log(hosttest.Run(t, "meridian", "import", "route53", dir+"/checks.json", dir+"/records.json", dir+"/blocks.json",
		"--out", dir))
	document, err := os.ReadFile(dir + "/service.yaml")
	if err != nil {
		t.Fatal(err)
	}
	subnets, overrides := map[string]string{}, "geo:\n  overrides:\n"
	for i, code := range []string{"US-VA", "DE", "US-TX", "TR", "JP", "AE"} {
		subnets[code] = fmt.Sprintf(" +subnet=10.0.%d.0/24", i)
		overrides += fmt.Sprintf("    - {cidr: 10.0.%d.0/24, code: %s}\n", i, code)
	}
	resolver, err := dnstest.NewServer("127.0.0.1:0", false, func(name, rrtype string) (a dnstest.Answer) {
		if rrtype == "A" && strings.Contains(name, ".elb.") {
			a.Answer = []string{name + " 60 A " + route53Value(name[:2])}
		}
		return a
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(resolver.Close)
	nodeFile := strings.NewReplacer("127.0.0.1:1", resolver.Addr().String(), "West US 2", "eu-west-1", "dns: {",
		"dns: {rateLimit: {enabled: false}, ").Replace(harness.PlainNode)
	n := harness.Serve(t, "", nodeFile, string(document)+overrides)
	at := n.DNS(t)
	expect := func(state int) {
		t.Helper()
		for _, row := range route53Rows(answers) {
			awaitAlternatives(t, at, row[1]+" "+route53Name(row[0])+subnets[row[2]], row[min(3+state, len(row)-1)])
		}
	}

	allUp(t, n)
	hosttest.Eventually(t, harness.StartTime, "healthy locations without gateways", func() (bool, string) {
		problem, reported := n.Problem(t, "serving_nothing")
		list := n.Command(t, "location", "list")
		return !reported && strings.Count(list, "Online") == 4, problem.Text + list
	})
	hosttest.Eventually(t, harness.StartTime, "shares of 3 to 1", func() (bool, string) {
		got := countAnswers(t, at, "A weighted.gtm.test.", 1000)
		return got[route53Value("us")] > 700 && got[route53Value("eu")] > 200, fmt.Sprint(got)
	})
	for state, servers := range []string{"", "us", "us eu", "us eu jp"} {
		t.Logf("down: %q", servers)
		down.Store(servers)
		expect(state)
	}
	down.Store("")
	allUp(t, n)
	t.Log(n.Command(t, "location", "disable", "us-east-1"))
	expect(4)
	n.Command(t, "location", "enable", "us-east-1")
	expect(0)
	t.Log(n.Command(t, "drill", "start", "us-east-1", "--for", "10m", "--reason", "test"))
	expect(5)
}

// awaitAlternatives waits until a query gets all the given answers, and no others.
func awaitAlternatives(t *testing.T, at netip.AddrPort, query, alternatives string) {
	t.Helper()
	var want []string
	for answer := range strings.SplitSeq(alternatives, "|") {
		want = append(want, strings.Join(route53Values(answer), ","))
	}
	hosttest.Eventually(t, harness.StartTime, query+" being answered with "+alternatives, func() (bool, string) {
		got := countAnswers(t, at, query, 20)
		return slices.Equal(slices.Sorted(maps.Keys(got)), want), fmt.Sprint(got)
	})
}

func countAnswers(t *testing.T, at netip.AddrPort, query string, times int) map[string]int {
	counts := map[string]int{}
	for range times {
		r := harness.MustAsk(t, at, query)
		if answers := r.Answers(); len(answers) == 1 && strings.HasPrefix(answers[0], "meridian-no-") {
			// A resolver follows the alias that stands for an empty answer.
			words := strings.Fields(query)
			words[1] = answers[0]
			r = harness.MustAsk(t, at, strings.Join(words, " "))
		}
		counts[cmp.Or(strings.Join(r.Answers(), ","), strings.Replace(r.Status(), "NOERROR", "-", 1))]++
	}
	return counts
}

// startRoute53Servers starts three servers, which fail while down names them, and returns their
// health checks. They pass only with Route 53's rules for redirects and certificates.
func startRoute53Servers(t *testing.T, down *atomic.Value) string {
	checks := []string{`{"Id":"two","HealthCheckConfig":{"Type":"CALCULATED","HealthThreshold":2,"ChildHealthChecks":["us","eu","jp"]}}`}
	for _, name := range []string{"us", "eu", "jp"} {
		listener, err := net.Listen("tcp", route53Value(name)+":0")
		if err != nil {
			t.Fatal(err)
		}
		server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch healthy := !strings.Contains(down.Load().(string), name); {
			case r.URL.Path == "/body":
				fmt.Fprint(w, healthy)
			case healthy && r.URL.Path == "/health" && strings.HasPrefix(r.Host, "app.example.test:"):
				w.WriteHeader(http.StatusFound)
			default:
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})}}
		t.Cleanup(server.Close)
		add := func(id, config string) {
			checks = append(checks, fmt.Sprintf(`{"Id":%q,"HealthCheckConfig":{"IPAddress":%q,"Port":%d,"FullyQualifiedDomainName":"app.example.test","RequestInterval":2,"FailureThreshold":1,%s}}`,
				id, route53Value(name), listener.Addr().(*net.TCPAddr).Port, config))
		}
		if name == "jp" {
			server.StartTLS()
			add(name, `"Type":"HTTPS","ResourcePath":"/health"`)
			continue
		}
		server.Start()
		add(name, `"Type":"HTTP","ResourcePath":"health"`)
		if name == "us" {
			add("body", `"Type":"HTTP_STR_MATCH","ResourcePath":"/body","SearchString":"true"`)
			add("tcp", `"Type":"TCP"`)
		}
	}
	return `{"HealthChecks":[` + strings.Join(checks, ",") + "]}"
}

// route53Records converts a table of record sets to a listing.
func route53Records(table string) string {
	var sets []string
	for i, row := range route53Rows(table) {
		set := fmt.Sprintf(`{"Name":%q,"Type":%q,`, route53Name(row[0]), row[1])
		if target, alias := strings.CutPrefix(row[2], ">"); alias {
			target, evaluated := strings.CutPrefix(target, ">")
			set += fmt.Sprintf(`"AliasTarget":{"HostedZoneId":"Z1","DNSName":%q,"EvaluateTargetHealth":%v}`, target, evaluated)
		} else {
			set += `"TTL":60,"ResourceRecords":[{"Value":"` + strings.Join(route53Values(row[2]), `"},{"Value":"`) + `"}]`
		}
		if row[3] != "-" {
			set += fmt.Sprintf(`,"HealthCheckId":%q`, row[3])
		}
		if len(row) > 4 {
			set += fmt.Sprintf(`,"SetIdentifier":"set/%d",%s`, i, row[4])
		}
		sets = append(sets, set+"}")
	}
	return `{"ResourceRecordSets":[` + strings.Join(sets, ",") + "]}"
}

func route53Rows(table string) (rows [][]string) {
	for line := range strings.Lines(table) {
		if row := strings.Fields(line); len(row) > 0 && row[0] != "#" {
			rows = append(rows, row)
		}
	}
	return rows
}

func route53Name(relative string) string { return strings.TrimPrefix(relative+".gtm.test.", "@.") }

// route53Value replaces the name of a server with its address.
func route53Value(text string) string {
	return cmp.Or(map[string]string{"us": "127.0.53.1", "eu": "127.0.53.2", "jp": "127.0.53.3"}[text], text)
}

func route53Values(list string) (values []string) {
	for text := range strings.SplitSeq(list, ",") {
		values = append(values, route53Value(text))
	}
	return values
}
