package workload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/internal/testing/world"
)

// Result is what a client received.
type Result struct {
	Gateway int  // the region of the address that DNS gave
	Status  int  // 0 if there was no response, or it was cut short
	Expired bool // the client closed the connection after the request's timeout

	// Backend is the region of the backend that responded, or [world.Nowhere].
	Backend, Member int
	Hit             bool
	// Repeated is true if a backend had already received the request during the incident. A second attempt is no move.
	Repeated bool
}

// Tally counts the requests and DNS answers of one home in a period. Requests count when they were sent.
type Tally struct {
	Requests  int // except long polls that ended without news, of which the client knows nothing
	Failed    int
	Refused   int // failed with 429 or a 5xx status
	Elsewhere int
	Hits      int             // served from the cache at home
	Members   [maxMembers]int // served by each member at home

	Answers int

	// Moves counts relayed requests, and DNS answers for another region. Unlike Elsewhere, it leaves out the clients
	// that still use an earlier answer.
	Moves int
}

func (t *Tally) add(other Tally) {
	t.Requests += other.Requests
	t.Failed += other.Failed
	t.Refused += other.Refused
	t.Elsewhere += other.Elsewhere
	t.Hits += other.Hits
	t.Answers += other.Answers
	t.Moves += other.Moves
	for i, n := range other.Members {
		t.Members[i] += n
	}
}

// Record holds what a runner observed in one run. It is not safe for concurrent use.
type Record struct {
	End time.Duration // the results of all earlier requests are known

	tallies  [][]Tally // by home and second
	statuses []warnings
	usual    []string // codes of the warnings that were there before the first request
}

// warnings holds the codes of the warnings and errors in one status, except the usual ones.
type warnings struct {
	at    time.Duration
	node  int
	codes []string
}

// NewRecord returns an empty record. The statuses are those before the first request.
func (w World) NewRecord(statuses []world.Status) *Record {
	r := &Record{tallies: make([][]Tally, len(w.Regions))}
	for _, s := range statuses {
		r.usual = append(r.usual, r.newWarnings(s)...)
	}
	return r
}

func (r *Record) newWarnings(s world.Status) (codes []string) {
	for _, p := range s.Problems {
		// A location that returns from an outage gets its clients back gradually, which is only a note.
		if reported := p.Severity != "info" || p.Code == "warming_up"; reported && !slices.Contains(r.usual, p.Code) {
			codes = append(codes, p.Code)
		}
	}
	return codes
}

// AddStatuses records the statuses of the nodes.
func (r *Record) AddStatuses(at time.Duration, statuses []world.Status) {
	for _, s := range statuses {
		r.statuses = append(r.statuses, warnings{at, s.Region, r.newWarnings(s)})
	}
}

// AddAnswer records that DNS gave a client the address of a gateway.
func (r *Record) AddAnswer(at time.Duration, home, gateway int) {
	r.tally(home, at).add(Tally{Answers: 1, Moves: count(gateway != home)})
}

// AddResult records the result of a request.
func (r *Record) AddResult(request Request, result Result) {
	if request.Class == Poll && result.Status == 0 && result.Expired {
		return
	}
	failed, served := result.Status != request.Class.status(), result.Backend != world.Nowhere && !result.Repeated
	t := Tally{
		Requests:  1,
		Failed:    count(failed),
		Refused:   count(failed && (result.Status == 429 || result.Status >= 500)),
		Elsewhere: count(served && result.Backend != request.Home),
		Moves:     count(served && result.Backend != result.Gateway),
	}
	if result.Backend == request.Home {
		t.Members[result.Member], t.Hits = 1, count(result.Hit)
	}
	r.tally(request.Home, request.At).add(t)
}

func count(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

func (r *Record) tally(home int, at time.Duration) *Tally {
	second := int(at / time.Second)
	for len(r.tallies[home]) <= second {
		r.tallies[home] = append(r.tallies[home], Tally{})
	}
	return &r.tallies[home][second]
}

// sum adds up the tallies of a home in a period of whole seconds.
func (r *Record) sum(home int, from, to time.Duration) (sum Tally) {
	seconds := r.tallies[home]
	for i := max(int(from/time.Second), 0); i < min(int(to/time.Second), len(seconds)); i++ {
		sum.add(seconds[i])
	}
	return sum
}

// total adds up the tallies of all homes.
func (r *Record) total(from, to time.Duration) (sum Tally) {
	for home := range r.tallies {
		sum.add(r.sum(home, from, to))
	}
	return sum
}

// Timeline returns a table with the requests of each home and the warnings of each node over time.
func (r *Record) Timeline() string {
	const step = 5 * time.Second
	var text strings.Builder
	text.WriteString("for each home: requests, failed, served elsewhere, [served by each member at home]\n")
	for at := time.Duration(0); at < r.End; at += step {
		fmt.Fprintf(&text, "%6v", at)
		for home := range r.tallies {
			t := r.sum(home, at, at+step)
			fmt.Fprintf(&text, " | %3d %3d %3d %2d", t.Requests, t.Failed, t.Elsewhere, t.Members)
		}
		for _, s := range r.statuses {
			if s.at > at && s.at <= at+step && len(s.codes) > 0 {
				fmt.Fprintf(&text, " node %d: %s", s.node, strings.Join(s.codes, ","))
			}
		}
		text.WriteString("\n")
	}
	return text.String()
}
