package api

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"
)

// Wait conditions, which select the nodes that must apply a change before a mutating
// call returns.
const (
	WaitNone      = "none"      // do not wait
	WaitReachable = "reachable" // every registered node that is reachable
	WaitAll       = "all"       // every registered node
)

// ChangeOptions holds the parameters common to all mutating calls. The server sets By, Names
// and Profiles, and the caller provides the rest.
type ChangeOptions struct {
	By      string        // the caller: a token name, a certificate name or "socket:root", for example
	Reason  string        // reason for the change
	Bypass  []string      // safety rules to override, such as "minEnabledLocations"
	Wait    string        // WaitNone, WaitReachable or WaitAll; the server defaults to WaitReachable
	Timeout time.Duration // how long to wait; the server defaults to 10 s
	DryRun  bool          // return what would change, without changing it
	Names   string        // names whose records the caller may set, as Principal.Names; not sent
	Key     string        // Idempotency-Key; used by client and server, not by sources

	// IfState is the Change.State of a dry run. The change is refused if a dry run would now give another.
	IfState string `json:",omitempty"`
	// StateChecked is set by the server, to the time at which it began to check IfState.
	StateChecked time.Time `json:"-"`
	// Forecast is set by the server if a dry run should have a forecast, which has to wait for other nodes.
	Forecast bool `json:"-"`

	// Profiles limits the caller to the objects of these profiles. It is empty if the caller is unrestricted.
	Profiles []string `json:",omitempty"`
	// AllowedAddresses are the destinations that a limited caller may add. The server sets them from the token.
	AllowedAddresses []string `json:",omitempty"`
	// Expiring is set by the server if the caller's credential expires.
	Expiring bool `json:",omitempty"`
}

// UsePermanentCredential is the advice for a change that needs a credential which does not expire.
const UsePermanentCredential = "use an admin token that does not expire, " +
	"or run the command as root on a node without signing in"

// IsPreview reports whether this is a dry run that someone will read, rather than the check of IfState.
func (t ChangeOptions) IsPreview() bool { return t.DryRun && t.StateChecked.IsZero() }

// NewChange describes a change that a node accepts now. Reached is true until the caller waits for other nodes.
func (t ChangeOptions) NewChange(kind, object, node string) Change {
	return Change{
		Kind: kind, Object: object, At: time.Now().UTC(), By: t.By, Reason: t.Reason,
		Node: node, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
}

// Reason is the body of mutating calls that have no other content.
type Reason struct {
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8"`
}

// Change is an accepted change and the nodes that have applied it.
type Change struct {
	ID       string         `json:"id" doc:"ID of the change under /v1/changes. Empty for a dry run, or if nothing had to change"`
	Kind     string         `json:"kind" enum:"intent,plan,secret,token,subscription,drill,node,cluster,record,certificate,latency,dnssec" doc:"Kind of state that was changed. intent means an override"`
	Object   string         `json:"object" doc:"Object that was changed" example:"location/westus2"`
	Property string         `json:"property,omitempty" example:"disableGateway"`
	Value    string         `json:"value,omitempty" doc:"New value. Absent if an override was removed" example:"true"`
	ETag     string         `json:"etag,omitempty" doc:"New ETag of the resource, if the change wrote exactly one"`
	Clear    string         `json:"clear,omitempty" doc:"Plain text of a generated secret. It is returned only once"`
	At       time.Time      `json:"acceptedAt"`
	Until    *time.Time     `json:"until,omitempty" doc:"Time at which the change expires"`
	By       string         `json:"by" doc:"Caller who requested the change"`
	Reason   string         `json:"reason,omitempty"`
	Node     string         `json:"node" doc:"Node that accepted the change"`
	Durable  int            `json:"durable" doc:"Number of nodes that have stored the change on disk"`
	Wait     string         `json:"wait" enum:"none,reachable,all" doc:"Nodes that the call waited for"`
	Applied  List[Applied]  `json:"applied" nullable:"false" doc:"Nodes that have applied the change, in the order in which they did"`
	Missing  List[Missing]  `json:"missing" nullable:"false" doc:"Nodes that have not applied the change yet"`
	Reached  bool           `json:"reached" doc:"Whether all requested nodes have applied the change"`
	Noop     bool           `json:"noop,omitempty" doc:"Whether the request left everything as it was"`
	DryRun   bool           `json:"dryRun,omitempty" doc:"Whether this was a dry run, which changes nothing"`
	State    string         `json:"state,omitempty" doc:"In a dry run, the version of the state that the change depends on. Send it as ifState"`
	Held     string         `json:"held,omitempty" doc:"Reason that the change is held, if it is"`
	Notes    List[string]   `json:"notes,omitempty" nullable:"false" doc:"Additional information"`
	Findings List[Finding]  `json:"findings,omitempty" nullable:"false" doc:"Findings of the checks that ran before the change"`
	Answers  *AnswerChanges `json:"answers,omitempty" doc:"Effect on DNS answers. Included only for dry runs and plan changes"`
	Forecast *Forecast      `json:"forecast,omitempty" doc:"Predicted effect on clients. Included only for dry runs of overrides and drills that move clients"`

	Deletions []ResourceChange `json:"deletions,omitempty" doc:"Changes that will finish the removal of a location"`
}

// StateOf returns a Change.State that depends on the printed form of its arguments.
func StateOf(parts ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, parts...))
	return hex.EncodeToString(sum[:8])
}

// Ordered returns the change itself.
func (c Change) Ordered() Change { return c }

// Applied is a node that has applied a change.
type Applied struct {
	Node     string  `json:"node" doc:"ID of the node"`
	Name     string  `json:"name"`
	Location string  `json:"location,omitempty" doc:"ID of the node's location"`
	Ms       float64 `json:"ms" doc:"Milliseconds from accepting the change until the node applied it"`
}

// Missing is a node that has not applied a change yet.
type Missing struct {
	Node             string     `json:"node" doc:"ID of the node"`
	Name             string     `json:"name"`
	Location         string     `json:"location,omitempty" doc:"ID of the node's location"`
	Reachable        bool       `json:"reachable"`
	UnreachableSince *time.Time `json:"unreachableSince,omitempty"`
	Reason           string     `json:"reason" doc:"Reason that the node has not applied the change"`
}

// Finding is the result of one check before a change.
type Finding struct {
	Rule     string `json:"rule" doc:"Stable name of the check" example:"capacity"`
	Severity string `json:"severity" enum:"refusal,warning,info"`
	Text     string `json:"text"`
}

// AnswerChanges describes how a change affects the DNS answers for client groups and
// the records of the zone.
type AnswerChanges struct {
	Groups   int                 `json:"groups" doc:"Number of client groups that were compared"`
	Profiles List[ProfileChange] `json:"profiles" nullable:"false" doc:"Profiles whose answer changes for at least one client"`
	Skipped  int                 `json:"skipped,omitempty" doc:"Profiles that were not compared"`
	Zone     List[string]        `json:"zone" nullable:"false" doc:"Records that are added (+) or removed (-)"`
	Gateway  List[string]        `json:"gateway,omitempty" nullable:"false" doc:"APIs, listeners, backends, policies and certificate settings that are added (+), removed (-) or changed (~)"`
	Other    List[string]        `json:"other,omitempty" nullable:"false" doc:"Other settings that are added (+), removed (-) or changed (~), such as drills and notifications"`
	Text     string              `json:"text,omitempty" doc:"The changes as readable text"`
}

// Summary describes the changes in one line.
func (c AnswerChanges) Summary() string {
	first, _, _ := strings.Cut(c.Text, "\n")
	return cmp.Or(first, "the document is identical to the active one")
}

// ProfileChange is a change in the answers of one profile.
type ProfileChange struct {
	Name     string             `json:"name"`
	Kind     string             `json:"kind" enum:"added,removed,changed"`
	Groups   int                `json:"groups" doc:"Number of client groups whose answer changes"`
	Examples List[AnswerChange] `json:"examples" nullable:"false"`
}

// AnswerChange is a changed DNS answer for one client group.
type AnswerChange struct {
	Client string `json:"client" doc:"An example network from the group"`
	Geo    string `json:"geo,omitempty"`
	Before string `json:"before"`
	After  string `json:"after"`
}

// Changes is a list of changes, newest first.
type Changes struct {
	Changes List[Change] `json:"changes" nullable:"false"`
	Page
}
