package challenges

import (
	"context"
	"time"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/text/shorten"
)

const (
	// updateLifetime is the lifetime of a record that was added by a DNS update. Updates
	// carry no lifetime, and their clients normally delete the record themselves.
	updateLifetime = 24 * time.Hour
	// updateTimeout is how long an update waits for the name servers. It must be shorter
	// than the timeouts of common clients.
	updateTimeout = 5 * time.Second
)

// Update applies the edits of a DNS update that was signed with key. It implements
// dnsserver.Options.Update.
// It returns once the reachable name servers serve the records, or after updateTimeout, so ACME clients
// need almost no propagation delay of their own.
func (c *Challenges) Update(ctx context.Context, key dnswire.Name, edits []dnsserver.TextEdit) error {
	var all []Edit
	for _, e := range edits {
		ttl := min(time.Duration(e.TTL)*time.Second, ChallengeTTL)
		all = append(all, Edit{Name: e.Name, Text: e.Text.Text, TTL: ttl, Life: updateLifetime, Delete: e.Delete})
	}
	by := "key:" + displayName(key)
	change, err := c.Change(ctx, all, api.ChangeOptions{By: by, Wait: api.WaitReachable, Timeout: updateTimeout})
	entry := api.AuditEntry{
		At: change.At, Principal: by, Operation: "dnsUpdate", Target: change.Object, Outcome: "done", Change: change.ID,
	}
	if err != nil {
		entry.At = time.Now().UTC()
		entry.Outcome, entry.Note = "refused", shorten.To(err.Error(), maxNote)
	}
	if c.opts.Audit != nil && !change.Noop {
		if err := c.opts.Audit(entry); err != nil {
			c.opts.Logger.Error("audit entry not written", "error", err)
		}
	}
	return err
}

// maxNote limits the length of an error in the audit log, in bytes.
const maxNote = 256
