package dnssec

import (
	"encoding/json"
	"fmt"
	"slices"

	"meridian/cluster"
	"meridian/internal/storage/secret"
	"meridian/node/base/replica"
)

const maxZones = 4096

func declare(s *replica.Set) *replica.Table[ZoneKeys] {
	return replica.Declare(s, replica.Spec[ZoneKeys]{
		Records: cluster.RecordType[ZoneKeys]{Kind: "dnssec", Parse: parseZoneKeys, Displaces: ZoneKeys.displaces, MaxKeys: maxZones},
		Policy:  replica.Policy{File: "dnssec"},

		Encrypted: func(z ZoneKeys) secret.Box { return z.Sealed.Box },
	})
}

// ZoneKeys is a replicated record, which is stored under the name of its zone.
type ZoneKeys struct {
	// History lists the additions and deletions of keys that the author knew, sorted. It is
	// not encrypted, so that nodes without the secrets key keep the same records.
	History []string      `json:"history"`
	Sealed  secret.Secret `json:"sealed"`
}

// displaces reports whether a is newer than b and accounts for all of its keys.
func (a ZoneKeys) displaces(b ZoneKeys) bool {
	return a.Sealed.Displaces(b.Sealed) && !slices.ContainsFunc(b.History, func(entry string) bool {
		_, known := slices.BinarySearch(a.History, entry)
		return !known
	})
}

func parseZoneKeys(r cluster.Record) (out ZoneKeys, err error) {
	if err := json.Unmarshal(r.Body, &out); err != nil {
		return out, fmt.Errorf("reading the DNSSEC keys of %s: %w", r.Key, err)
	}
	s := out.Sealed
	if s.Author != string(cluster.IDOf(r.Author)) || s.Version != r.Version.Major || s.Version > replica.MaxVersion || !slices.IsSorted(out.History) {
		return out, fmt.Errorf("the DNSSEC keys of %s have an invalid author, version or history", r.Key)
	}
	return out, s.Validate()
}
