package configs

import (
	"cmp"
	"encoding/json"
	"time"
)

// Programs that add profiles to a document use this file to leave out the keys that a profile inherits.

// Inherited returns the keys for which the document has chosen defaults, through profileDefaults or by naming
// an edition after the first. The values are those of a profile with targets.
func (b *Bundle) Inherited() map[string]any {
	d := b.doc.ProfileDefaults
	if b.doc.Edition > 1 {
		e := defaultsOf(b.doc.Edition)
		d.TTL, d.Steering = cmp.Or(d.TTL, e.direct.TTL), cmp.Or(d.Steering, e.direct.Steering)
		d.ClientCacheTime = cmp.Or(d.ClientCacheTime, Duration(time.Duration(max(1, *d.TTL))*time.Second))
		d.MonitorConfig = d.MonitorConfig.monitor().withTiming(e.checks[targetCheck]).timing()
	}
	return keysOf(d)
}

// Recommended returns the keys that a new profile must set to get the defaults of the latest edition. inherited
// comes from Bundle.Inherited, and proxied is set if the profile's clients reach Meridian's gateways.
func Recommended(proxied bool, inherited map[string]any) map[string]any {
	latest := defaultsOf(LatestEdition)
	d := latest.profile(proxied)
	if d.MonitorConfig = latest.checks[targetCheck]; proxied {
		d.MonitorConfig = latest.checks[gatewayCheck]
	}
	check, _ := inherited["monitorConfig"].(map[string]any)
	if check["intervalInSeconds"] != nil || check["timeoutInSeconds"] != nil { // these two must fit together
		d.MonitorConfig.IntervalInSeconds, d.MonitorConfig.TimeoutInSeconds = 0, 0
	}
	out := withoutKeys(keysOf(d), inherited)
	out["monitorConfig"] = withoutKeys(keysOf(d.MonitorConfig), check)
	return out
}

// DefaultTTL returns the TTL of a profile in the latest edition, in seconds.
func DefaultTTL(proxied bool) int { return *defaultsOf(LatestEdition).profile(proxied).TTL }

// DefaultMaxTeamTTL returns safety.maxTeamTTL in the latest edition.
func DefaultMaxTeamTTL() int { return defaultsOf(LatestEdition).maxTeamTTL }

// RootStatuses returns the statuses that a check without a path accepts from /, or nil if that is only 200.
func (b *Bundle) RootStatuses() []StatusRangeDocument { return defaultsOf(b.doc.Edition).rootStatuses }

// keysOf returns the keys that a part of a document sets.
func keysOf(document any) (out map[string]any) {
	data, _ := encodeJSON(document) // documents contain only plain values
	_ = json.Unmarshal(data, &out)
	return out
}

func withoutKeys(m, unwanted map[string]any) map[string]any {
	for key := range unwanted {
		delete(m, key)
	}
	return m
}
