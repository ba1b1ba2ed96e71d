package workload

// SampleSeeds returns the seeds of a few small worlds that contain every kind of traffic and every incident.
func SampleSeeds() []uint64 {
	return []uint64{
		503671, // uniform, fast-404, Performance
		36654,  // regional-sessions, brief-errors, Performance
		660885, // long-polls, no-incident, Performance
		384406, // caches, emptied-cache, Performance
		280398, // remote-writes, no-incident, Performance
		497454, // uniform, neighbours-fail, Performance
		181479, // uniform, member-429, Performance
		110291, // uniform, mix-changes, Geographic
		954178, // uniform, slow, Performance
		414743, // streams, errors-30, Weighted
		333216, // uploads, hang, Geographic
		161026, // near-silence, errors-100, Performance
		311120, // mixed-latencies, all-fail, Performance
		495112, // caches, member-404, Weighted
		257499, // regional-sessions, member-fails, Geographic
		181980, // load-shedding, overload, Performance
		62,     // regional-sessions, overload, Geographic
	}
}
