package api

import "time"

// Backup is the summary in the manifest of a backup.
type Backup struct {
	Node       string      `json:"node"`
	Release    string      `json:"release"`
	At         time.Time   `json:"at"`
	Plan       PlanVersion `json:"plan"`
	Incomplete bool        `json:"incomplete"` // the node knew that it lacked state
	Warnings   []string    `json:"warnings,omitempty"`
}

// Restored is the result of restoring a backup.
type Restored struct {
	Backup  Backup `json:"backup"`
	DataDir string `json:"dataDir"`
	NodeID  string `json:"nodeId"` // the new ID of the restored node
}
