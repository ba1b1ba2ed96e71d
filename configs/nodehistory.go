package configs

import (
	"cmp"
	"time"
)

// HistorySection limits the history that a node keeps.
type HistorySection struct {
	// How long events, routing inputs and traffic counts are kept, between 1h and 366 days.
	// Default: 720h.
	Retention Duration `json:"retention,omitempty"`
	// Disk space for the history, in MiB. The oldest records are deleted to stay within it.
	// Default: 180.
	MaxSizeMiB int `json:"maxSizeMiB,omitempty" rule:"min=16,max=16384"`
}

// NodeHistory is a validated HistorySection.
type NodeHistory struct {
	Retention  time.Duration
	MaxBytes   int64
	AuditBytes int64
}

func (c *nodeCompiler) history() NodeHistory {
	const day = 24 * time.Hour
	d, p := c.doc.History, top("history").key("retention")
	if _, given := c.r.root.find(p); given && !c.r.hasError(p) {
		c.r.checkDuration(time.Duration(d.Retention), time.Hour, 366*day, p)
	}
	return NodeHistory{
		Retention: cmp.Or(time.Duration(d.Retention), 30*day), MaxBytes: int64(cmp.Or(d.MaxSizeMiB, 180)) << 20,
		AuditBytes: int64(cmp.Or(c.doc.Admin.AuditCopiesMiB, c.defaults.auditCopiesMiB)) << 20,
	}
}
