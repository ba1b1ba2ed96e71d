package plans

import (
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/plandiff"
	"meridian/internal/catalogue"
)

// checkAccess refuses a change by which a caller could get access that outlives its credential. It also
// refuses a rollback that would restore revoked access, or lock out whoever asks for it.
func checkAccess(active, next *configs.Bundle, o changeRequest) error {
	if o.Terms.Expiring && plandiff.GrantsAccess(active, next) {
		return api.Errorf(api.NotPermitted, "the credential of %s expires, so it can only remove rules and providers "+
			"from the access section, and only if nobody gains a role (%s). To make this change, %s",
			o.Terms.By, strings.Join(plandiff.AccessChanges(active, next), "; "), api.UsePermanentCredential)
	}
	if o.To+o.Undo == "" || slices.Contains(o.Terms.Bypass, catalogue.CheckAccess) {
		return nil
	}
	if changes := plandiff.AccessChanges(active, next); len(changes) > 0 {
		return api.Errorf(api.Conflict, "that would change who can use the admin API (%s). "+
			"Edit the plan instead, or add --bypass %s and a reason",
			strings.Join(changes, "; "), catalogue.CheckAccess)
	}
	return nil
}
