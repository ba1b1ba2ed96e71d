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
	Operation string       `json:"operation" doc:"API operation, or audit_gap, audit_skipped or audit_pruned for entries about the log itself" example:"patchLocation"`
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
	Subject   string       `json:"subject,omitempty" doc:"Stable identity of the caller: the issuer and subject at an identity provider, or the user ID on the Unix socket"`
	Prev      string       `json:"prev" doc:"Hash of the previous entry. All zeros for the first entry"`
	Hash      string       `json:"hash" doc:"SHA-256, hexadecimal"`
}

// AuditHead is the end of an audit log. If it is stored elsewhere, it proves
// later whether the end was cut off or the log rewritten.
type AuditHead struct {
	Seq    uint64 `json:"seq"`
	Hash   string `json:"hash"`
	Missed uint64 `json:"missed,omitempty" doc:"Number of entries that could not be written since the last successful write"`

	Skipped uint64 `json:"skipped,omitempty" doc:"Number of rejected requests since the last entry that were not logged because of rate limiting"`
}

// Audit is a page of an audit log, oldest first.
type Audit struct {
	Entries List[AuditEntry] `json:"entries" nullable:"false"`
	Head    AuditHead        `json:"head"`
	Oldest  uint64           `json:"oldest" doc:"Sequence number of the oldest stored entry, or 0 if the log is empty"`
	Page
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

// AuditQuery selects a page of the merged audit log. Empty filters match all entries.
type AuditQuery struct {
	Node   string    `query:"node" maxLength:"63" doc:"Return only the entries of this node"`
	Caller string    `query:"caller" maxLength:"1024" doc:"Return only the entries with this principal or subject. The prefix of a principal, such as token:, is optional"`
	Since  time.Time `query:"since" doc:"Return only the entries at or after this time"`
	Until  time.Time `query:"until" doc:"Return only the entries at or before this time"`
	Before string    `query:"before" maxLength:"128" doc:"Cursor from the field older of the previous page"`
	Limit  int       `query:"limit" default:"100" minimum:"1" maximum:"1000" doc:"Maximum number of entries to return"`

	Operation string `query:"operation" maxLength:"64" doc:"Return only the entries of this operation, ignoring case" example:"patchLocation"`
}

// ClusterAudit is a page of the merged audit logs of all nodes.
type ClusterAudit struct {
	Entries List[ClusterAuditEntry] `json:"entries" nullable:"false" doc:"Newest matching entries, oldest first"`
	Older   string                  `json:"older,omitempty" doc:"Cursor for the page of older entries, if any"`
	Nodes   List[AuditNode]         `json:"nodes" nullable:"false"`
	Notes   List[string]            `json:"notes" nullable:"false" doc:"Reasons why entries may be missing"`
	Head    AuditHead               `json:"head" doc:"End of the responding node's own log"`
}

// ClusterAuditEntry is an entry of the merged audit log.
type ClusterAuditEntry struct {
	AuditEntry
	Chain    string `json:"chain" doc:"ID of the entry's chain"`
	Conflict bool   `json:"conflict,omitempty" doc:"A different entry with this sequence number was copied earlier"`
}

// The states of an AuditNode.
// A node is gone if it has left the cluster or was removed. Its copied entries are still listed.
const (
	AuditNodeReachable   = "reachable"
	AuditNodeUnreachable = "unreachable"
	AuditNodeGone        = "gone"
)

// AuditNode describes the audit logs of a current or former node.
type AuditNode struct {
	Name   string           `json:"name"`
	State  string           `json:"state" enum:"reachable,unreachable,gone"`
	Chains List[AuditChain] `json:"chains" nullable:"false" doc:"Oldest first. A rebuilt node starts a new chain"`
}

// AuditChain is the result of verifying the copy of one audit log.
type AuditChain struct {
	ID       string           `json:"id" doc:"ID of the node when it wrote the log"`
	Verified bool             `json:"verified"`
	Fault    *AuditChainFault `json:"fault,omitempty" doc:"First fault, if the chain is not verified"`
	First    uint64           `json:"first" doc:"Sequence number of the oldest copied entry"`
	Head     AuditHead        `json:"head" doc:"Last copied entry"`
	LastAt   time.Time        `json:"lastAt,omitzero" doc:"Time of the last copied entry"`
}

// AuditChainFault is a fault in a node's audit files or in their copy.
type AuditChainFault struct {
	Seq  uint64 `json:"seq" doc:"Sequence number of the entry, or 0 if it is unknown"`
	What string `json:"what" enum:"edited,removed,reordered,truncated,unreadable,missing"`
	Text string `json:"text"`
}
