package api

import "time"

// AuditEntry is a line of a node's audit log: an attempt to change something,
// or an event of the log itself. Hash covers all fields before it, including
// Prev, exactly as they are in the file.
type AuditEntry struct {
	Seq       uint64       `json:"seq" doc:"Sequence number of the entry, starting at 1"`
	At        time.Time    `json:"at"`
	Node      string       `json:"node,omitempty"`
	Principal string       `json:"principal,omitempty" doc:"Authenticated caller. Absent if the caller is unknown" example:"token:alice"`
	Role      Role         `json:"role,omitempty"`
	Profiles  List[string] `json:"profiles,omitempty" nullable:"false" doc:"Profiles that the caller is limited to"`
	Remote    string       `json:"remote,omitempty" doc:"Address that the request came from, or socket for the Unix socket" example:"203.0.113.7"`
	Method    string       `json:"method,omitempty"`
	Path      string       `json:"path,omitempty"`
	Operation string       `json:"operation" doc:"API operation, or audit_gap or audit_pruned for entries about the log itself" example:"patchLocation"`
	Target    string       `json:"target,omitempty" example:"location/westus2"`
	Reason    string       `json:"reason,omitempty" doc:"Reason that the caller gave"`
	Bypass    List[string] `json:"bypass,omitempty" nullable:"false" doc:"Safety checks that were skipped"`
	DryRun    bool         `json:"dryRun,omitempty"`
	Status    int          `json:"status,omitempty" doc:"HTTP status of the response"`
	Outcome   string       `json:"outcome" enum:"done,refused,failed,note"`
	Code      Kind         `json:"code,omitempty" doc:"Error code, if the request was rejected"`
	Change    string       `json:"change,omitempty" doc:"ID of the change"`
	Set       string       `json:"set,omitempty" doc:"Setting that was overridden, as name=value. The value is empty if the override was removed" example:"disableGateway=true"`
	Skipped   uint64       `json:"skipped,omitempty" doc:"Number of rejected requests before this entry that were not logged because of rate limiting"`
	Missed    uint64       `json:"missed,omitempty" doc:"For audit_gap, the number of entries that could not be written"`
	Note      string       `json:"note,omitempty"`
	Prev      string       `json:"prev" doc:"Hash of the previous entry. All zeros for the first entry"`
	Hash      string       `json:"hash" doc:"SHA-256, hexadecimal"`
}

// AuditHead is the end of an audit log. If it is stored elsewhere, it proves
// later whether the end was cut off or the log rewritten.
type AuditHead struct {
	Seq    uint64 `json:"seq"`
	Hash   string `json:"hash"`
	Missed uint64 `json:"missed,omitempty" doc:"Number of entries that could not be written since the last successful write"`
}

// Audit is a page of an audit log, oldest first.
type Audit struct {
	Entries List[AuditEntry] `json:"entries" nullable:"false"`
	Head    AuditHead        `json:"head"`
	Oldest  uint64           `json:"oldest" doc:"Sequence number of the oldest stored entry, or 0 if the log is empty"`
}

// AuditReport is the result of verifying an audit log.
type AuditReport struct {
	OK       bool         `json:"ok"`
	Files    int          `json:"files"`
	Entries  uint64       `json:"entries" doc:"Number of valid entries before the first invalid one"`
	First    uint64       `json:"first" doc:"Sequence number of the oldest stored entry"`
	Head     AuditHead    `json:"head" doc:"Last valid entry"`
	Gaps     uint64       `json:"gaps" doc:"Number of entries that could not be written"`
	Bad      *AuditFault  `json:"bad,omitempty" doc:"First invalid entry"`
	Warnings List[string] `json:"warnings" nullable:"false"`
}

// AuditFault gives the position and cause of the first error in an audit log.
type AuditFault struct {
	File string `json:"file"`
	Line int    `json:"line" doc:"Line number, starting at 1. If entries are missing at the end, this is the line after the last one"`
	Seq  uint64 `json:"seq" doc:"Actual or expected sequence number of the entry"`
	What string `json:"what" enum:"edited,removed,reordered,truncated,unreadable"`
	Text string `json:"text"`
}
