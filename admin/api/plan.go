package api

import "time"

// PlanVersion names one plan.
type PlanVersion struct {
	Term uint64 `json:"term" doc:"Term, which increases with each promotion. It is 0 for a provisional plan"`
	Seq  uint64 `json:"seq" doc:"SOA serial of the zone. It rises with each plan, and jumps at a promotion"`
	Hash string `json:"hash" doc:"SHA-256 of the service document and its files, in hexadecimal"`
	Text string `json:"text" doc:"The version as term.seq.hash12. This is also the ETag" example:"1.42.0123456789ab"`
}

// PlanState is the plan of the cluster.
type PlanState struct {
	Version     PlanVersion         `json:"version" doc:"Version that is active on this node"`
	Source      string              `json:"planSource" enum:"file,api" doc:"With file, the primary applies the edits of its service document. This API can change the plan in both cases"`
	File        string              `json:"file,omitempty" doc:"Path of the service document on the primary, if planSource is file"`
	LocalFile   *NodeFile           `json:"localFile,omitempty" doc:"Service document of the node that handled the request, if its planSource is file"`
	Writer      PlanWriter          `json:"writer"`
	At          *time.Time          `json:"committedAt,omitempty"`
	By          string              `json:"by,omitempty"`
	Reason      string              `json:"reason,omitempty"`
	Provisional bool                `json:"provisional,omitempty" doc:"Whether the plan was read from a file by a node other than the primary. Any plan from the primary replaces it"`
	Fork        bool                `json:"fork,omitempty" doc:"Set if two different plans had the same version. All nodes keep the one with the greater hash"`
	Held        *PlanHeld           `json:"held,omitempty" doc:"Newer plan that has not been applied"`
	Rejected    *PlanRejected       `json:"rejected,omitempty" doc:"Newer service document that is invalid. The previous plan stays active"`
	Nodes       List[PlanNode]      `json:"nodes" nullable:"false" doc:"Plan version of each registered node"`
	Schedules   List[DrillSchedule] `json:"schedules" nullable:"false" doc:"Scheduled drills"`
	Trial       string              `json:"trial,omitempty" doc:"Progress of a new plan that is being tried on live requests"`
}

// NodeFile is the service document of a node.
type NodeFile struct {
	Path   string `json:"path"`
	Source string `json:"source" doc:"Source to send with that file, so that it is compared with its own earlier content"`
}

// PlanWriter is the primary, the only node that may write the plan.
type PlanWriter struct {
	Node      string `json:"node,omitempty" doc:"ID of the primary. Absent if no node is eligible"`
	Name      string `json:"name,omitempty"`
	Location  string `json:"location,omitempty"`
	Here      bool   `json:"here" doc:"Whether this is the node that handled the request"`
	Reachable bool   `json:"reachable"`
	Why       string `json:"why" doc:"Explanation of why this node is the primary, or why it is unreachable"`
}

// PlanHeld is a plan that was proposed but has not been applied.
type PlanHeld struct {
	Version  *PlanVersion      `json:"version,omitempty"`
	Since    time.Time         `json:"since"`
	Why      string            `json:"why"`
	Problems List[PlanRefusal] `json:"problems" nullable:"false" doc:"Errors from nodes that cannot compile the plan"`
	Rules    List[string]      `json:"rules" nullable:"false" doc:"Safety checks that hold the plan"`
}

// PlanRejected is a service document that cannot be used.
type PlanRejected struct {
	Node  string    `json:"node" doc:"Name of the node that has the file"`
	File  string    `json:"file"`
	Since time.Time `json:"since" doc:"Time since which the document has been invalid"`
	Why   string    `json:"why" doc:"The errors, with file, line and column. They are truncated if the file is on another node"`
}

// PlanNode is the active plan on one node.
type PlanNode struct {
	Node      string       `json:"node"`
	Name      string       `json:"name"`
	Location  string       `json:"location,omitempty"`
	Version   *PlanVersion `json:"version,omitempty" doc:"Version that is active on the node. Absent if it has no plan or has never reported one"`
	Current   bool         `json:"current" doc:"Whether that is the newest version"`
	Reachable bool         `json:"reachable"`
	Refusal   *PlanRefusal `json:"refusal,omitempty" doc:"Reason that the node has not applied a newer version"`
	LastSeen  *time.Time   `json:"heardAt,omitempty"`
}

// PlanRefusal lists the problems that one node finds in a plan.
type PlanRefusal struct {
	Node     string            `json:"node"`
	Name     string            `json:"name,omitempty"`
	Problems List[PlanProblem] `json:"problems" nullable:"false"`
}

// PlanProblem is one problem in a document.
type PlanProblem struct {
	File    string `json:"file,omitempty"`
	Line    int    `json:"line,omitempty"`
	Column  int    `json:"column,omitempty"`
	Path    string `json:"path,omitempty" example:"profiles[1].ttl"`
	Message string `json:"message"`
	Warning bool   `json:"warning,omitempty"`
}

// Bundle is a whole plan: the service document and the files it names.
type Bundle struct {
	Version  *PlanVersion `json:"version,omitempty" doc:"Version of the plan. In a request, the plan from which the document was exported"`
	Document string       `json:"document" minLength:"1" redact:"no" doc:"The service document. Requests can use YAML or JSON, and responses use canonical JSON"`
	Name     string       `json:"name,omitempty" maxLength:"255" doc:"File name to use in error messages" example:"service.yaml"`
	Files    List[File]   `json:"files,omitempty" nullable:"false" maxItems:"20000"`

	Source    string       `json:"source,omitempty" maxLength:"255" doc:"Name under which the document is remembered, so that the next request applies only what has changed in it. Default: name"`
	Overwrite List[string] `json:"overwrite,omitempty" nullable:"false" maxItems:"1000" doc:"Objects for which the document takes precedence over the changes of others, such as backend/pay-eu, or all"`
}

// File is a file that a plan refers to.
type File struct {
	Path   string `json:"path" minLength:"1" maxLength:"512" doc:"Path relative to the service document's directory, with forward slashes"`
	SHA256 string `json:"sha256,omitempty" doc:"SHA-256 in hexadecimal. It is ignored in requests"`
	Data   []byte `json:"data" doc:"Base64"`
}

// PlanCheck is the result of compiling a plan.
type PlanCheck struct {
	OK       bool                `json:"ok"`
	Version  *PlanVersion        `json:"version,omitempty" doc:"Version that the plan would get"`
	Problems List[PlanProblem]   `json:"problems" nullable:"false" doc:"Errors and warnings from this node"`
	Nodes    List[PlanRefusal]   `json:"nodes" nullable:"false" doc:"Other nodes that cannot compile the plan"`
	Rules    List[string]        `json:"rules" nullable:"false" doc:"Safety checks that would hold the plan"`
	Hidden   List[HiddenSetting] `json:"hidden" nullable:"false" doc:"Overrides that would take precedence over settings in the plan"`
	Answers  *AnswerChanges      `json:"answers,omitempty"`
	Notes    []string            `json:"notes,omitempty" doc:"Changes made outside the document that would be kept"`
}

// HiddenSetting is a plan setting that an operator has overridden.
type HiddenSetting struct {
	Object   string `json:"object" example:"location/westus2"`
	Property string `json:"property" example:"disableGateway"`
	Plan     string `json:"plan"`
	Intent   Intent `json:"intent"`
}

// PlanEntry is one plan of the history.
type PlanEntry struct {
	Version PlanVersion `json:"version"`
	At      time.Time   `json:"committedAt"`
	By      string      `json:"by,omitempty"`
	Reason  string      `json:"reason,omitempty"`
	Writer  string      `json:"writer,omitempty" doc:"Name of the primary that published the plan"`
	Serving bool        `json:"serving" doc:"Whether the plan is active on this node"`
	Bytes   int         `json:"bytes" doc:"Size of the service document and its files"`

	Objects     []string `json:"objects,omitempty" doc:"The first 100 objects that the plan changed" example:"backend/pay-eu"`
	MoreObjects bool     `json:"moreObjects,omitempty" doc:"Whether the plan changed more objects than are listed"`

	Parent     *PlanVersion `json:"parent,omitempty" doc:"The plan that this one replaced; absent for the first plan and for plans written by earlier releases"`
	Superseded bool         `json:"superseded,omitempty" doc:"Whether the plan was accepted and then dropped, because a promoted node continued from an earlier plan"`
	Restore    string       `json:"restore,omitempty" doc:"Command that restores a superseded plan; absent once it is restored or dismissed"`
}

// PlanHistory lists plans, newest first.
type PlanHistory struct {
	Plans List[PlanEntry] `json:"plans" nullable:"false"`
	Page
}

// PlanDiff compares two plans.
type PlanDiff struct {
	From     PlanVersion   `json:"from"`
	To       PlanVersion   `json:"to"`
	Answers  AnswerChanges `json:"answers"`
	Document string        `json:"document" redact:"no" doc:"Unified diff of the service documents, and of the names and checksums of their files"`
}

// OverwriteAll in Bundle.Overwrite stands for every object that the document has, or had when it was last applied.
const OverwriteAll = "all"

// DocumentDiff compares a document with the active plan.
type DocumentDiff struct {
	Version PlanVersion      `json:"version" doc:"The active plan"`
	Zone    string           `json:"zone"`
	Changes List[ObjectDiff] `json:"changes" nullable:"false" doc:"What applying the document would change"`
	Drift   List[ObjectDiff] `json:"drift" nullable:"false" doc:"What was changed outside the document, and would be kept"`
	Pulled  Bundle           `json:"pulled" doc:"The document with the drift. It has the conflicts only if overwrite names them"`
}

// ObjectDiff is an object that differs between a document and the active plan.
type ObjectDiff struct {
	Object   string     `json:"object" example:"backend/pay-eu"`
	Action   string     `json:"action" enum:"added,changed,removed"`
	Document string     `json:"document,omitempty" redact:"no" doc:"The object in the document, as JSON, or the checksum of a file"`
	Plan     string     `json:"plan,omitempty" redact:"no" doc:"The object in the plan"`
	Conflict bool       `json:"conflict,omitempty" doc:"Whether the document has changed it too, and would be refused"`
	Change   *PlanEntry `json:"change,omitempty" doc:"For drift, the plan that last changed the object, if that is known"`
}

// PlanOrder is a request to apply a document.
type PlanOrder struct {
	Plan   Bundle       `json:"plan"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// ExternalDNSReason begins the reason of each change that ExternalDNS makes.
const ExternalDNSReason = "ExternalDNS in cluster "

// PreviousPlan is the RollbackOrder.To that undoes the latest change.
const PreviousPlan = "previous"

// RollbackOrder is a request to roll back to an earlier plan.
type RollbackOrder struct {
	To     string       `json:"to" minLength:"1" maxLength:"64" doc:"Version, as term.seq.hash12 or seq, or previous to undo the latest change" example:"41"`
	Reason string       `json:"reason" minLength:"1" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8"`
}

// UndoRequest is a request to revert one change.
type UndoRequest struct {
	Change string       `json:"change" minLength:"1" maxLength:"64" doc:"ID of the change, or the version of the plan that it made" example:"plan-1.42.0123456789ab"`
	Reason string       `json:"reason" minLength:"1" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8"`
}

// DismissRequest stops nodes from reporting a superseded plan.
type DismissRequest struct {
	Version string `json:"version" minLength:"1" maxLength:"64" doc:"Version of the superseded plan, as term.seq.hash12 or seq" example:"41"`
	Reason  string `json:"reason,omitempty" maxLength:"1024"`
}

// PlanEdit is a single change that the primary makes to the plan, as an alternative to
// submitting a whole document.
type PlanEdit struct {
	Add    *LocationOrder // add a location; Disabled is never nil
	Remove string         // id of a location to remove
	Now    bool           // with Remove, do not wait for traffic to drain
	Scale  string         // id of a location whose capacity changes
	To     int            // with Scale: the new capacity
}
