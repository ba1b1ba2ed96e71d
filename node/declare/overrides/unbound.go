package overrides

import (
	"meridian/cluster/intent"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// stillAnswered lists the endpoints and records that would keep sending clients to the
// locations that commands disable or drain.
func stillAnswered(l *snapshot.Live, commands []intent.Command) (notes []string) {
	for _, c := range commands {
		if id, location, ok := l.ProfileLocationOf(c.Object); ok && movesProfile(c) {
			notes = append(notes, l.StillAnswered(l.Snapshot, location, l.Tree(id)...)...)
		}
		disables := c.Property == intent.DisableGateway && c.Text == snapshot.True
		drains := c.Property == intent.Shed && c.Text != "0"
		if c.Object.Kind() == "location" && !c.Reset && (disables || drains) {
			notes = append(notes, l.StillAnswered(l.Snapshot, routing.LocationName(c.Object.Name()))...)
		}
	}
	return notes
}
