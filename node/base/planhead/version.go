package planhead

import (
	"fmt"
	"strconv"

	"meridian/admin/api"
	"meridian/cluster/intent"
)

// ShowVersion converts a version for the admin API.
func ShowVersion(v intent.PlanVersion) api.PlanVersion {
	return api.PlanVersion{Term: v.Term, Seq: v.Seq, Hash: v.Hash, Text: fmt.Sprintf("%d.%d.%.12s", v.Term, v.Seq, v.Hash)}
}

// IsNamed reports whether name is a version's text, with or without its hash,
// or its sequence number.
func IsNamed(v intent.PlanVersion, name string) bool {
	return name == ShowVersion(v).Text || name == v.String() || name == strconv.FormatUint(v.Seq, 10)
}
