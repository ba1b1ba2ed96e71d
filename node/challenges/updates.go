package challenges

import (
	"context"
	"time"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/node/replica"
)

const (
	// updateLife is how long a record is answered that a DNS update has set: these
	// have no lifetime, and who sets one deletes it.
	updateLife = 24 * time.Hour
	// updateTime is how long an update waits for name servers. Its client waits
	// little longer.
	updateTime = 5 * time.Second
)

// Update makes the edits of a DNS update that a key has signed. It implements
// dnsserver.Options.Update.
func (c *Challenges) Update(ctx context.Context, key dnswire.Name, edits []dnsserver.TextEdit) error {
	var all []Edit
	for _, e := range edits {
		ttl := min(time.Duration(e.TTL)*time.Second, ChallengeTTL)
		all = append(all, Edit{Name: e.Name, Text: e.Text.Text, TTL: ttl, Life: updateLife, Delete: e.Delete})
	}
	by := "key:" + shown(key)
	change, err := c.Change(ctx, all, api.Terms{By: by, Wait: api.WaitReachable, Timeout: updateTime})
	entry := api.AuditEntry{
		At: change.At, Principal: by, Operation: "dnsUpdate", Target: change.Object, Outcome: "done", Change: change.ID,
	}
	if err != nil {
		entry.Outcome, entry.Note = "refused", replica.Cut(err.Error(), maxNote)
	}
	if c.Audit != nil && !change.Noop {
		if err := c.Audit(entry); err != nil {
			c.Log.Error("audit entry not written", "error", err)
		}
	}
	return err
}

// maxNote is the most bytes of a reason in the audit log.
const maxNote = 256
