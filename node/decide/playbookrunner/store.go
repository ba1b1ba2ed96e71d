package playbookrunner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
	"meridian/internal/playbook"
	"meridian/node/base/replica"
)

const (
	// maxRuns is the number of runs that are kept. A run replaces the one that many numbers before it.
	maxRuns = 100
	// maxBody leaves room for the key and the signature of a record.
	maxBody = cluster.MaxRecord - 1024
)

// header is what a run was started with. Later changes of the plan do not affect it.
type header struct {
	Spec     drill.Spec        `json:"spec"`
	Playbook playbook.Playbook `json:"playbook"`
	RealLoss bool              `json:"realLoss,omitempty"`
	Bypass   []string          `json:"bypass,omitempty"`
}

// record is one part of a run: its header, the entries of one node, or its results.
type record struct {
	Number  uint64                 `json:"number"`
	Run     string                 `json:"run"`
	Header  *header                `json:"header,omitempty"`
	Log     []playbook.Entry       `json:"log,omitempty"`
	Results *drill.PlaybookResults `json:"results,omitempty"`
	Turn    int                    `json:"turn,omitempty"` // of the results, because an aborted run can still go back

	version uint64
	author  cluster.NodeID
}

func parse(r cluster.Record) (record, error) {
	v := record{version: r.Version.Major, author: cluster.IDOf(r.Author)}
	if err := json.Unmarshal(r.Body, &v); err != nil {
		return v, fmt.Errorf("reading playbook record %s: %w", r.Key, err)
	}
	if max(v.Number, v.version) > replica.MaxVersion {
		return v, fmt.Errorf("playbook record %s: the number %d or version %d is too large", r.Key, v.Number, v.version)
	}
	return v, nil
}

// displaces is the merge rule. Runs that began on both sides of a partition can have the same number.
func (a record) displaces(b record) bool {
	return a.Number > b.Number || a.Number == b.Number && a.Run == b.Run && a.author == b.author && a.version > b.version
}

func (a record) key() string {
	part := "log"
	if a.Header != nil {
		part = "header"
	} else if a.Results != nil {
		part = "results"
	}
	return fmt.Sprintf("%d/%s", a.Number%maxRuns, part)
}

// run is what the records of all nodes say about one run. It is immutable.
type run struct {
	*playbook.Run
	spec    drill.Spec
	bypass  []string
	number  uint64
	results *drill.PlaybookResults // nil until the run has ended and been measured
}

// store holds the runs.
type store struct {
	table *replica.Table[record]

	writing sync.Mutex // held from reading this node's record until it has been replaced

	mu       sync.Mutex
	revision uint64
	runs     []*run
}

func newStore(s *replica.Set) *store {
	return &store{table: replica.Declare(s, replica.Spec[record]{
		Records: cluster.RecordType[record]{Kind: "playbook", Parse: parse, Displaces: record.displaces},
		Policy:  replica.Policy{File: "playbook-runs"},
	})}
}

// all returns the runs, newest first. The result must not be modified.
func (s *store) all() []*run {
	s.mu.Lock()
	defer s.mu.Unlock()
	if revision := s.table.Ledger.Revision(); revision != s.revision {
		s.revision, s.runs = revision, combine(s.table.Entries())
	}
	return s.runs
}

func combine(records []cluster.Entry[record]) (out []*run) {
	slices.SortFunc(records, func(a, b cluster.Entry[record]) int { return cmp.Compare(a.Value.author, b.Value.author) })
	type turn struct {
		run    string
		number int
	}
	logs, results := map[string][]playbook.Entry{}, map[turn]*drill.PlaybookResults{}
	for _, e := range records {
		v, of := e.Value, turn{e.Value.Run, e.Value.Turn}
		logs[v.Run], results[of] = append(logs[v.Run], v.Log...), cmp.Or(results[of], v.Results)
	}
	for _, e := range records {
		if h, id := e.Value.Header, e.Value.Run; h != nil {
			if r := playbook.NewRun(&h.Playbook, h.RealLoss, logs[id]); r != nil {
				out = append(out, &run{r, h.Spec, h.Bypass, e.Value.Number, results[turn{id, r.Head().Turn}]})
			}
		}
	}
	slices.SortFunc(out, func(a, b *run) int {
		return cmp.Or(cmp.Compare(b.number, a.number), cmp.Compare(b.spec.ID, a.spec.ID))
	})
	return out
}

// find returns a run, or nil.
func (s *store) find(id string) *run {
	all := s.all()
	if i := slices.IndexFunc(all, func(r *run) bool { return r.spec.ID == id }); i >= 0 {
		return all[i]
	}
	return nil
}

// nextNumber returns a number that replaces no unfinished run.
func (s *store) nextNumber() (n uint64) {
	all := s.all()
	if len(all) > 0 {
		n = all[0].number
	}
	for range maxRuns {
		if n++; !slices.ContainsFunc(all, func(r *run) bool { return r.number%maxRuns == n%maxRuns && !r.Ended() }) {
			break
		}
	}
	return n
}

// log writes an entry of this node, and any other records with it. The entry replaces an unfinished one about the
// same attempt.
func (s *store) log(number uint64, id string, e playbook.Entry, c api.Change, more ...record) (*replica.Change, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	own := record{Number: number, Run: id}
	for _, held := range s.table.Of(own.key()) {
		if held.Value.Run == id && held.Value.author == s.table.Any.ID() {
			own = held.Value
		}
	}
	own.Log = append(slices.DeleteFunc(slices.Clone(own.Log), func(o playbook.Entry) bool {
		return o.Turn == e.Turn && o.Step == e.Step && o.Ended.IsZero() && e.Status != playbook.Alarm &&
			e.Status != playbook.Aborted
	}), e)
	// After very many retries, the oldest failures make room. The timeline still has them.
	for len(encode(own)) > maxBody {
		oldest := max(0, slices.IndexFunc(own.Log[:len(own.Log)-1], func(o playbook.Entry) bool { return !o.Passed() }))
		own.Log = slices.Delete(own.Log, oldest, oldest+1)
	}
	return s.commit(c, append(more, own)...)
}

// commit does not insist on a working disk, because that must not hold up a failover.
func (s *store) commit(c api.Change, records ...record) (*replica.Change, error) {
	batch := replica.Batch{Bypass: []string{catalogue.CheckStored}, Change: &c}
	for _, r := range records {
		version := cluster.Version{Major: r.version + 1}
		batch.Drafts = append(batch.Drafts, cluster.Draft{Key: r.key(), Version: version, Body: encode(r)})
	}
	return s.table.Any.Commit(context.Background(), batch)
}

func encode(r record) []byte {
	body, _ := json.Marshal(r) // the numbers in it are finite
	return body
}
