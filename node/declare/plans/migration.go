package plans

import (
	"fmt"
	"slices"
	"strings"

	"meridian/internal/catalogue"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// maxListedKeys limits the keys in the message of checkMigration.
const maxListedKeys = 40

// checkMigration fails if g lacks keys that the migration of a stored plan has written. before may be nil.
func checkMigration(before, g *snapshot.Generation) []safety.Violation {
	if before == nil {
		return nil
	}
	keys := g.Bundle.DroppedKeys(before.Bundle)
	if len(keys) == 0 {
		return nil
	}
	return []safety.Violation{{Rule: catalogue.CheckMigration, Text: fmt.Sprintf(
		"the upgrade has added keys to the plan that keep what backends and clients see, and this change would remove them. "+
			"Add these keys, with these values or with others of your choice: %s. "+
			"To see the plan with all of them, export it to a new directory with: meridian plan show --out DIR",
		strings.Join(firstOf(keys, maxListedKeys), ", "))}}
}

// continueMigration makes checkMigration protect g if it protects before, which may be nil.
func continueMigration(before, g *snapshot.Generation) {
	if before != nil {
		g.Bundle.Succeed(before.Bundle)
	}
}

// endsMigration reports whether an operator has accepted today's defaults for the whole plan.
func (p proposal) endsMigration() bool {
	return p.whole && p.isShared() && slices.Contains(p.bypass, catalogue.CheckMigration)
}
