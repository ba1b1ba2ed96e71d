package node

import (
	"cmp"
	"fmt"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/node/base"
	"meridian/routing"
	"meridian/routing/geo"
)

// AuditDir returns the directory of the audit log inside a data directory.
func AuditDir(dataDir string) string { return base.AuditDir(dataDir) }

// VerifyAudit verifies the files of an audit log without a running node. If noted is
// not zero, it is a previously recorded head that the log must contain.
func VerifyAudit(dir string, noted api.AuditHead) (api.AuditReport, error) {
	return admin.VerifyAudit(dir, noted)
}

// IsCloudRegion reports whether name is a cloud region with known coordinates.
func IsCloudRegion(name string) bool {
	_, known := geo.RegionOf(name)
	return known
}

// LocationID derives a location's ID from its name. It returns "" if that is
// impossible.
func LocationID(name string) string { return string(routing.ParseLocationName(name)) }

// NamesLocation reports whether text refers to the location with the given name and ID.
// If id is empty, it is derived from the name.
func NamesLocation(text, name, id string) bool {
	names := routing.LocationNames{}
	names.Add(routing.LocationName(cmp.Or(id, LocationID(name))), name)
	_, named := names.Find(text)
	return named
}

// EmbeddedGeo describes the built-in table of client locations and its licence.
func EmbeddedGeo() (string, error) {
	o, err := geo.BuiltInOrigin()
	built := o.Built.Format(time.DateOnly)
	return fmt.Sprintf("regions of clients: %s, built %s, licence %s; %s", o.Source, built, o.Licence, o.Note), err
}
