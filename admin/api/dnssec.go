package api

import "time"

// DNSSEC is the DNSSEC status of all zones.
type DNSSEC struct {
	Zones List[DNSSECZone] `json:"zones" nullable:"false"`
}

// DNSSECZone is the DNSSEC status of one zone.
type DNSSECZone struct {
	Zone     string          `json:"zone"`
	State    string          `json:"state" enum:"unsigned,no-key,publishing,awaiting-ds,retiring,secure,removing-ds"`
	Rollover bool            `json:"rollover" doc:"Whether old keys are being replaced"`
	Waiting  string          `json:"waiting,omitempty" doc:"Condition for the next step"`
	Until    *time.Time      `json:"until,omitempty" doc:"Earliest time of the next step, if it waits for caches to expire"`
	DS       List[string]    `json:"ds" nullable:"false" doc:"DS records that the parent zone should have now. Empty until one is safe to publish"`
	ParentDS List[string]    `json:"parentDS" nullable:"false" doc:"Data of the DS records that were last seen in the parent zone"`
	Keys     List[DNSSECKey] `json:"keys" nullable:"false"`

	DSMayExist  bool               `json:"dsMayExist,omitempty" doc:"Whether resolvers may have a DS record. If so, name servers sign or refuse, even if the plan turns DNSSEC off"`
	DeletedKeys []DNSSECDeletedKey `json:"deletedKeys,omitempty" doc:"Keys that sign again if their DS record returns"`
}

// DNSSECDeletedKey is a key in its grace period.
type DNSSECDeletedKey struct {
	Tag       int       `json:"tag"`
	KeptUntil time.Time `json:"keptUntil"`
}

// DNSSECKey is the public part of a key.
type DNSSECKey struct {
	Tag       int       `json:"tag"`
	Algorithm string    `json:"algorithm" example:"ECDSAP256SHA256"`
	Role      string    `json:"role" enum:"CSK,KSK,ZSK"`
	State     string    `json:"state" enum:"current,old" doc:"Old keys keep signing until the rollover is complete"`
	Created   time.Time `json:"created" doc:"Time at which the key was created or imported"`
	DNSKEY    string    `json:"dnskey" doc:"Data of the DNSKEY record"`
}

// DNSSECRollover is a request to start or cancel the replacement of a zone's keys.
type DNSSECRollover struct {
	Reason
	Zone string `json:"zone,omitempty" maxLength:"255" doc:"Defaults to the zone of the service"`
}

// DSConfirmation is an operator's statement about the DS records in a zone's parent.
type DSConfirmation struct {
	Reason
	Zone   string `json:"zone,omitempty" maxLength:"255" doc:"Defaults to the zone of the service"`
	Key    int    `json:"key,omitempty" minimum:"0" maximum:"65535" doc:"Tag of the only key for which the parent has a DS record. Either key or absent is required"`
	TTL    int    `json:"ttl,omitempty" minimum:"0" maximum:"604800" doc:"TTL of the parent's DS records in seconds. Defaults to dnssec.cacheTime, or else to two days"`
	Absent bool   `json:"absent,omitempty" doc:"The parent has no DS record, none is about to be published, and earlier ones have expired from caches"`
}

// DNSSECImport is a request to add existing keys to their zone.
type DNSSECImport struct {
	Reason
	Keys List[DNSSECKeyFiles] `json:"keys" nullable:"false" minItems:"1" maxItems:"2" doc:"A combined signing key, or a KSK and a ZSK"`
}

// DNSSECKeyFiles is a key in the format of BIND.
type DNSSECKeyFiles struct {
	Public  string `json:"public" maxLength:"16384" doc:"Contents of the .key file"`
	Private []byte `json:"private" doc:"Contents of the .private file, in base64"`
}
