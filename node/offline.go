package node

import (
	"cmp"
	"fmt"
	"path/filepath"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/routing"
	"meridian/routing/geo"
)

// AuditDir returns where a node with the given data directory keeps its audit
// log.
func AuditDir(dataDir string) string { return filepath.Join(dataDir, "audit") }

// VerifyAudit checks an audit log's files; the node need not run. noted is a
// head recorded earlier, which must be in the log; zero: none.
func VerifyAudit(dir string, noted api.AuditHead) (api.AuditReport, error) {
	return admin.VerifyAudit(dir, noted)
}

// IsCloudRegion reports whether the place of a cloud region of that name is
// known.
func IsCloudRegion(name string) bool {
	_, known := geo.RegionOf(name)
	return known
}

// LocationID returns the id of a location's name; empty where it has none.
func LocationID(name string) string { return string(routing.ParseLocationName(name)) }

// NamesLocation reports whether text means the location with a name and an id;
// an empty id is the one that follows from the name.
func NamesLocation(text, name, id string) bool {
	names := routing.LocationNames{}
	names.Add(routing.LocationName(cmp.Or(id, LocationID(name))), name)
	_, named := names.Find(text)
	return named
}

// EmbeddedGeo describes the built-in tables of client locations and their
// licences, one table per line.
func EmbeddedGeo() (string, error) {
	regions, err := geo.Regions.Origin()
	if err != nil {
		return "", err
	}
	countries, err := geo.Countries.Origin()
	describe := func(o *geo.Origin) string {
		return fmt.Sprintf("%s, built %s, licence %s", o.Source, o.Built.Format(time.DateOnly), o.Licence)
	}
	return fmt.Sprintf("regions of clients: %s; %s\ncountries of clients: %s", describe(&regions), regions.Note, describe(&countries)), err
}
