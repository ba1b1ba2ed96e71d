package configs

// DNSSECDocument configures DNSSEC for the zone and for hostnames with dns: zone.
type DNSSECDocument struct {
	// Whether answers are signed, unless zones says otherwise. The primary and all name servers
	// need the same node.secretsKeyFile. Default: false.
	Enabled bool `json:"enabled,omitempty"`
	// Algorithm of new keys. Existing keys stay in use until you run meridian dnssec
	// rollover. Default: ECDSAP256SHA256.
	Algorithm string `json:"algorithm,omitempty" rule:"enum=ECDSAP256SHA256|ED25519"`
	// Whether the CDS and CDNSKEY records ask the parent zones to delete their DS records
	// (RFC 8078). Set this before turning DNSSEC off. Default: false.
	DeleteDS bool `json:"deleteDS,omitempty"`
	// TTL of the DNSKEY, CDS and CDNSKEY records, between 1s and 24h. Default: 1h.
	KeyTTL Duration `json:"keyTTL,omitempty"`
	// Longest time for which resolvers cache any record of the zones, between 1s and 168h. A
	// new key signs for this long before its DS record is offered. Lower it only if all
	// resolvers limit their caches accordingly. Default: the largest TTL in the zones.
	CacheTime Duration `json:"cacheTime,omitempty"`
	// Safety margin that is added whenever a key change waits for caches to expire, between
	// 0s and 168h. Default: 1h.
	PropagationDelay *Duration `json:"propagationDelay,omitempty"`
	// Interval at which nodes check the name servers and the parents' DS records,
	// between 1s and 1h. Default: 5m.
	CheckInterval Duration `json:"checkInterval,omitempty"`
	// Whether key changes continue although a delegated name server does not answer the
	// primary's DNS queries. Set this if the primary cannot reach the public addresses of
	// its own cluster. Default: false.
	IgnoreUnreachableServers bool `json:"ignoreUnreachableServers,omitempty"`
	// Settings for individual zones, which take precedence over enabled and deleteDS.
	Zones []DNSSECZoneDocument `json:"zones,omitempty" rule:"items=1001"`
}

// DNSSECZoneDocument switches DNSSEC for one zone.
type DNSSECZoneDocument struct {
	// Name of the zone: the value of zone, or an entry of hostnames with dns: zone.
	Name string `json:"name" rule:"required,length=254"`
	// Whether this zone is signed. Must be true for a zone inside a signed one. Default: dnssec.enabled.
	Enabled *bool `json:"enabled,omitempty"`
	// Whether the parent of this zone is asked to delete its DS record. Default: dnssec.deleteDS.
	DeleteDS *bool `json:"deleteDS,omitempty"`
}
