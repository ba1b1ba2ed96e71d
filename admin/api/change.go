package api

import (
	"cmp"
	"strings"
	"time"
)

// How long a mutating call waits until nodes have the change in service.
const (
	WaitNone      = "none"      // no node
	WaitReachable = "reachable" // every registered node that is reachable
	WaitAll       = "all"       // every registered node
)

// Terms are the parameters that all mutating calls have besides the change
// itself. The server fills By and Names; the rest comes from the caller.
type Terms struct {
	By      string        // the caller: the name of a token, of a certificate, "socket:0"
	Reason  string        // why
	Bypass  []string      // safety rules to override, such as "minEnabledLocations"
	Wait    string        // WaitNone, WaitReachable or WaitAll; "" from a client: the server's default, reachable
	Timeout time.Duration // how long to wait; 0 from a client: the server's default, 10 s
	DryRun  bool          // return what would change, without changing it
	Names   string        // names whose records the caller may set, as Principal.Names; not sent
	Key     string        // Idempotency-Key; used by client and server, not by sources
}

// Reason is the body of mutating calls that have no other content.
type Reason struct {
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8"`
}

// Change is one accepted change, and which nodes have it in service.
type Change struct {
	ID       string         `json:"id" doc:"Under /v1/changes; empty for a dry run, and where nothing had to change"`
	Kind     string         `json:"kind" enum:"intent,plan,secret,token,drill,node,cluster,record,certificate,latency" doc:"Which kind of state changes"`
	Object   string         `json:"object" doc:"What is changed" example:"location/westus2"`
	Property string         `json:"property,omitempty" example:"disableGateway"`
	Value    string         `json:"value,omitempty" doc:"The new value; absent where a value is taken away" example:"true"`
	Clear    string         `json:"clear,omitempty" doc:"The value of a secret that was made here, for who has to give it to the backend. It is shown once"`
	At       time.Time      `json:"acceptedAt"`
	Until    *time.Time     `json:"until,omitempty" doc:"When the change ends by itself"`
	By       string         `json:"by" doc:"Who ordered it"`
	Reason   string         `json:"reason,omitempty"`
	Node     string         `json:"node" doc:"Node that accepted it"`
	Durable  int            `json:"durable" doc:"Nodes that have it on disk"`
	Wait     string         `json:"wait" enum:"none,reachable,all" doc:"What was waited for"`
	Applied  List[Applied]  `json:"applied" nullable:"false" doc:"Nodes that have it in what they serve, in the order they had it"`
	Missing  List[Missing]  `json:"missing" nullable:"false" doc:"Nodes that have not yet"`
	Reached  bool           `json:"reached" doc:"Whether what was waited for is the case"`
	Noop     bool           `json:"noop,omitempty" doc:"Nothing had to change"`
	DryRun   bool           `json:"dryRun,omitempty" doc:"Nothing has changed: this is what would"`
	Held     string         `json:"held,omitempty" doc:"Why the change is held back, where it is"`
	Notes    List[string]   `json:"notes,omitempty" nullable:"false" doc:"What else to know, one sentence each"`
	Findings List[Finding]  `json:"findings,omitempty" nullable:"false" doc:"What was checked first, and found"`
	Answers  *AnswerChanges `json:"answers,omitempty" doc:"The change in answers; only of dry runs and plan changes"`
	Forecast *Forecast      `json:"forecast,omitempty" doc:"What it would do to clients; only of dry runs that disable or enable a location"`
}

// Ordered returns the change an order made: itself.
func (c Change) Ordered() Change { return c }

// Applied is a node that has a change in service.
type Applied struct {
	Node     string  `json:"node" doc:"Id of the node"`
	Name     string  `json:"name"`
	Location string  `json:"location,omitempty" doc:"Id of its location"`
	Ms       float64 `json:"ms" doc:"Milliseconds from acceptance to the node's published snapshot"`
}

// Missing is a node that does not have a change in service yet.
type Missing struct {
	Node             string     `json:"node" doc:"Id of the node"`
	Name             string     `json:"name"`
	Location         string     `json:"location,omitempty" doc:"Id of its location"`
	Reachable        bool       `json:"reachable"`
	UnreachableSince *time.Time `json:"unreachableSince,omitempty"`
	Reason           string     `json:"reason" doc:"Why, for people"`
}

// Finding is the result of one check before a change.
type Finding struct {
	Rule     string `json:"rule" doc:"In snake_case, stable" example:"capacity"`
	Severity string `json:"severity" enum:"refusal,warning,info"`
	Text     string `json:"text"`
}

// AnswerChanges is a change in answers: those to groups of clients, and the
// records of the zone.
type AnswerChanges struct {
	Groups   int                 `json:"groups" doc:"Client groups compared"`
	Profiles List[ProfileChange] `json:"profiles" nullable:"false" doc:"Profiles with another answer for somebody"`
	Skipped  int                 `json:"skipped,omitempty" doc:"Profiles that were not compared"`
	Zone     List[string]        `json:"zone" nullable:"false" doc:"Records that come (+) and go (-)"`
	Gateway  List[string]        `json:"gateway,omitempty" nullable:"false" doc:"APIs, listeners, backends, policies and certificate settings that are added (+), removed (-) or changed (~)"`
	Other    List[string]        `json:"other,omitempty" nullable:"false" doc:"Other settings that are added (+), removed (-) or changed (~), such as drills and notifications"`
	Text     string              `json:"text,omitempty" doc:"The same for people"`
}

// Summary describes the changes in one line.
func (c AnswerChanges) Summary() string {
	first, _, _ := strings.Cut(c.Text, "\n")
	return cmp.Or(first, "the document is the one in service")
}

// ProfileChange is a change in the answers of one profile.
type ProfileChange struct {
	Name     string             `json:"name"`
	Kind     string             `json:"kind" enum:"added,removed,changed"`
	Groups   int                `json:"groups" doc:"Client groups that get another answer"`
	Examples List[AnswerChange] `json:"examples" nullable:"false"`
}

// AnswerChange is another answer for one client group.
type AnswerChange struct {
	Client string `json:"client" doc:"A network of the group"`
	Geo    string `json:"geo,omitempty"`
	Before string `json:"before"`
	After  string `json:"after"`
}

// Changes is a list of changes, newest first.
type Changes struct {
	Changes List[Change] `json:"changes" nullable:"false"`
}
