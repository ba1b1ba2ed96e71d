//go:build linux

package disaster

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

const hookAddress = backboneAddress + ":9100"

// leaveUS is the playbook of the setups with services and a database. The service www writes to the database.
const leaveUS = `
playbooks:
  - name: leave-us
    from: us-east-1
    to: eu-west-1
    steps:
      - move: [pay, shop]
      - approve: Is the replica up to date?
      - pause: [www]
      - call: {url: "http://` + hookAddress + `/promote"}
      - move: [www]
    back:
      - pause: [www]
      - call: {url: "http://` + hookAddress + `/promote?back"}
      - move: [www]
      - move: [shop, pay]
`

// playbookRows rehearse a playbook, and then run it while the region of both primaries is dark.
func playbookRows() (rows []activeRow) {
	s := setup{nodes: []int{1, 1}, singleActive: true, services: true, database: promotedByHand, healthPath: readablePath}
	witnessed, alone, followed := s, s, s
	witnessed.name, witnessed.witness, witnessed.healthPath = "playbook", true, writablePath
	alone.name = "playbook-no-witness"
	followed.name, followed.database = "playbook-patroni", promotedByPatroni
	setups := []setup{witnessed, alone}
	if *patroni {
		setups = append(setups, followed)
	}
	for _, s := range setups {
		rows = append(rows, activeRow{row{setup: s, name: "drill-and-loss"}, func(t *testing.T, tr *activeTrial) {
			tr.serveHook(t)
			for _, other := range tr.others {
				defer other.startTraffic(t)()
			}
			tr.rehearsePlaybook(t)
			tr.failOverWithPlaybook(t)
		}, []int{0, 1, 0, 1, 0}})
	}
	return rows
}

// serveHook promotes a database. It stops the old primary if it can reach it, as an operator's script would.
func (tr *activeTrial) serveHook(t *testing.T) {
	var listener net.Listener
	var err error
	tr.internet.Inside(t, func() { listener, err = net.Listen("tcp", hookAddress) })
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		old, next := tr.regions[0].database, tr.regions[1].database
		if r.URL.Query().Has("back") {
			old, next = next, old
		}
		attempt := func(d *database, args ...string) string {
			out, _ := hosttest.Attempt(t, d.command(args...)...)
			return out
		}
		switch {
		case tr.database == promotedByHand:
			attempt(old, "pg_ctl", "stop")
			attempt(next, "pg_ctl", "promote")
		case old.machine.Alive():
			attempt(old, "patronictl", "-c", "patroni.yaml", "switchover", "--force", "--candidate", next.region.name)
		}
		for attempt(next, "psql", "-XAtc", "SELECT pg_is_in_recovery()") != "f\n" && sleep(r.Context(), time.Second/2) {
		}
		fmt.Fprintf(w, "%s is the primary", next.region.name)
	})}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}

// operate runs a command that follows a playbook, and checks its exit code and its last line.
func (tr *activeTrial) operate(t *testing.T, region, wantCode int, want, command string) {
	t.Helper()
	n := tr.regions[region].nodes[0]
	args := append([]string{"meridian", "--server", n.socket()}, strings.Fields(command)...)
	out, err := hosttest.Attempt(t, n.machine.Command(args...)...)
	code := 0
	if exit, exited := errors.AsType[*exec.ExitError](err); exited {
		code = exit.ExitCode()
	}
	if t.Logf("%s:\n%s", command, out); code != wantCode || !strings.Contains(out, want) {
		t.Fatalf("%s: got exit code %d, want %d and %q", command, code, wantCode, want)
	}
}

// rejoin makes the database of a region a replica of the other one.
func (tr *activeTrial) rejoin(t *testing.T, region int) {
	d := tr.regions[region].database
	if tr.database == promotedByHand {
		hosttest.Attempt(t, d.command("pg_ctl", "stop")...)
		d.copyFrom(t, tr.regions[1-region].database)
		d.start(t)
	}
	d.awaitStreaming(t)
}

// rehearsePlaybook moves out and back, with commands on both nodes. No request may fail, and no write be lost.
func (tr *activeTrial) rehearsePlaybook(t *testing.T) {
	tr.wantHealthyStandby(t)
	<-time.After(3 * tr.ttl)
	start := time.Now()
	tr.operate(t, 0, 3, "drill approve", "drill start --playbook leave-us --max-errors 0 --reason exercise")
	tr.operate(t, 1, 0, "Moved out of useast1: pay, shop, www", "drill approve")
	tr.rejoin(t, 0)
	tr.operate(t, 1, 0, "All steps have run", "drill back")
	tr.rejoin(t, 1)
	tr.wantStored(t, tr.regions[0].database, tr.endedRequests(t, start))
	for _, other := range tr.others {
		requests := other.requests.since(start)
		tr.wantNoFailures(t, requests)
		if len(requests.where(func(s sample) bool { return s.home.name == "us-east-1" && s.servedBy == "eu-west-1" })) == 0 {
			t.Errorf("no client of %s was served in the standby", other.host)
		}
	}
	report := tr.nodes[0].run(t, "drill", "report")
	t.Log(report)
	for _, want := range []string{`eu-west-1 is the primary`, `\| www \| [\d.]+ m?s \| [\d.]+ m?s \| \d+ \| 0 \|`} {
		if !regexp.MustCompile(want).MatchString(report) {
			t.Errorf("the report lacks %s", want)
		}
	}
}

// failOverWithPlaybook cuts the power of the first region, which later returns with its old data.
func (tr *activeTrial) failOverWithPlaybook(t *testing.T) {
	old, next := tr.regions[0].database, tr.regions[1].database
	restore := tr.cutPower(t, old.region)
	cut := time.Now()
	tr.operate(t, 1, 3, "drill approve", "location disable us-east-1 --playbook leave-us --reason outage")
	tr.operate(t, 1, 0, "Moved out of useast1: pay, shop, www", "drill approve")
	served := cut.Add(tr.awaitServed(t, next.region.nodes, cut.Add(longestWrite)) + longestWrite)
	t.Logf("writes succeed %s after the power cut", seconds(served.Sub(cut)))

	restore()
	tr.awaitServed(t, tr.gateways(), time.Now())
	tr.awaitProblem(t, false, "location_lost")
	if tr.database == promotedByHand {
		old.await(t, "SELECT NOT pg_is_in_recovery()")
		tr.operate(t, 0, 0, "is deposed", "drill back --dry-run")
		tr.wantStandby(t, 0, moveTime)
		if stale := old.ordersSince(t, cut); len(stale) > 0 {
			t.Errorf("the stale database got %d writes, want none", len(stale))
		}
	}
	tr.rejoin(t, 0)
	if tr.database == promotedByHand {
		tr.releaseDeposed(t, 0)
	}
	start := time.Now()
	tr.operate(t, 0, 0, "All steps have run", "location enable --playbook leave-us")
	tr.awaitActive(t, 0, moveTime)
	tr.wantNoFailures(t, tr.endedRequests(t, start))
	tr.wantStored(t, old, tr.endedRequests(t, served).where(func(s sample) bool { return s.home == next.region || !s.failed() }))
	for _, other := range tr.others {
		tr.wantNoFailures(t, other.requests.since(served.Add(3*tr.ttl)))
	}
	t.Log(tr.nodes[0].run(t, "drill", "report"))
}
