package configs

// ProfileDefaultsDocument holds the values of keys that a profile does not set.
type ProfileDefaultsDocument struct {
	// TTL of the answers, in seconds.
	TTL *int `json:"ttl,omitempty" rule:"min=0,max=2147483647"`
	// Automatic steering. Use observe if sessions or data are tied to a region.
	Steering string `json:"steering,omitempty" rule:"enum=off|observe|apply"`
	// How long clients may keep an address despite a shorter TTL, between 1s and 10m.
	ClientCacheTime Duration `json:"clientCacheTime,omitempty"`
	// Whether only one location may get requests at a time. Only Priority profiles without
	// steerToStandby inherit it.
	SingleActive bool `json:"singleActive,omitempty"`
	// Timing of the health checks of endpoints and gateways.
	MonitorConfig ProbeTimingDocument `json:"monitorConfig,omitzero"`
}

// ProbeTimingDocument holds the keys of a monitorConfig that say when to probe and how to count the results.
type ProbeTimingDocument struct {
	// Time between probes, in seconds.
	IntervalInSeconds int `json:"intervalInSeconds,omitempty" rule:"min=1,max=600"`
	// Timeout for one probe, in seconds. It must not be longer than the interval.
	TimeoutInSeconds int `json:"timeoutInSeconds,omitempty" rule:"min=1,max=600"`
	// Number of consecutive failed probes to tolerate.
	ToleratedNumberOfFailures *int `json:"toleratedNumberOfFailures,omitempty" rule:"min=0,max=9"`
	// Time between probes while a failure is suspected, between 100ms and the interval.
	FastInterval DurationOrOff `json:"fastInterval,omitempty"`
	// Number of consecutive successful probes after which an endpoint is healthy again.
	Rise int `json:"rise,omitempty" rule:"min=1,max=10"`
	// Whether a recovered endpoint returns to DNS answers automatically, or waits for an operator.
	Failback string `json:"failback,omitempty" rule:"enum=auto|manual"`
	// Whether an endpoint is included in answers while its health status is not yet known.
	Initial string `json:"initial,omitempty" rule:"enum=serve|wait"`
	// Maximum time for which a flapping endpoint is kept out of DNS answers, between 0 and 1h.
	HoldDown *Duration `json:"holdDown,omitempty"`
}
