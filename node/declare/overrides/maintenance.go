package overrides

import (
	"encoding/json"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/state/snapshot"
)

// pageDetail returns the detail of a command that starts maintenance. Without a new page, an
// extension keeps the current one.
func (o *Overrides) pageDetail(c intent.Command, page string) (json.RawMessage, error) {
	if len(page) > api.MaxPage {
		return nil, api.Errorf(api.Invalid, "page: has %d bytes, and the limit is %d. Load images and styles from another host",
			len(page), api.MaxPage)
	}
	if page != "" {
		return intent.PageDetail(page), nil
	}
	if l := o.opts.Publisher.Load(); l != nil {
		if current := l.Outcome.At(intent.Target{Object: c.Object, Property: c.Property}).By; current != nil {
			return current.Detail, nil
		}
	}
	return nil, nil
}

// checkMaintenance validates a command if it starts or ends maintenance. Overrides can always be reset.
func checkMaintenance(g *snapshot.Generation, in intent.Input, c intent.Command) error {
	if c.Property != intent.Maintenance || c.Reset && hasOverride(in, c.Object) {
		return nil
	}
	name := c.Object.Name()
	id, err := g.NamedProfile(name)
	switch {
	case err != nil:
		return err
	case !g.IsService(id):
		return api.Errorf(api.Invalid, "profile %s is only a part of a service; name the service that uses it (%s)",
			name, configs.Listed(g.Users(id, id)))
	case len(g.GatewayLocations(id)) == 0:
		return api.Errorf(api.Invalid, "the clients of %s do not connect to gateways, so no page can be shown to them. "+
			"To withdraw it from DNS, run: meridian service disable %[1]s", name)
	}
	return nil
}

// maintenanceNotes describes the effect of a command that starts maintenance, which changes no DNS answer.
func maintenanceNotes(l *snapshot.Live, c intent.Command) []string {
	name := c.Object.Name()
	id, err := l.NamedProfile(name)
	if c.Property != intent.Maintenance || c.Reset || err != nil {
		return nil
	}
	notes := []string{"during the maintenance, every request for " + name + " gets status 503"}
	if name == l.Service.Name {
		notes[0] += ", and so do those for host names that belong to no other service"
	}
	if shared := l.SharedBackends(id); len(shared) > 0 {
		notes = append(notes, "keep these backends running, because other services use them too: "+configs.Listed(shared))
	}
	return notes
}
