package plans

import (
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
)

// checkAccess refuses a rollback that would restore revoked access, or lock out whoever asks for it.
func checkAccess(active, next *configs.Bundle, o changeRequest) error {
	if o.To == "" || slices.Contains(o.Terms.Bypass, catalogue.CheckAccess) {
		return nil
	}
	if changes := active.AccessChanges(next); len(changes) > 0 {
		return api.Errorf(api.Conflict, "plan %s would change who can use the admin API (%s). "+
			"Apply its document with the present access section, or roll back with --bypass %s and a reason",
			o.To, strings.Join(changes, "; "), catalogue.CheckAccess)
	}
	return nil
}
