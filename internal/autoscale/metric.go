package autoscale

// Metrics of a gateway that rules can name. Each unit has one value in a grain:
// the mean of what was measured every second, and of Requests their number.
const (
	// Capacity is the greatest of CPUPercent, MemoryPercent and ConnectionsPercent:
	// how full the unit is.
	Capacity = "Capacity"
	// CPUPercent is the processor time used, in percent of what the process may
	// use: the limit of its cgroup, else all cores of the machine. If the machine
	// as a whole is busier than that, it is the machine's.
	CPUPercent = "CpuPercent_Gateway"
	// MemoryPercent is the memory in use, in percent of the limit of the process's
	// cgroup, else of the machine. Page cache that can be given back is not in use.
	MemoryPercent = "MemoryPercent_Gateway"
	// ConnectionsPercent is the number of open connections as a percentage of
	// gateway.limits.maxConnections. The limit applies to each listener, so the busiest
	// listener is used.
	ConnectionsPercent = "ConnectionsPercent"
	// Requests is the number of requests handled in the grain, of clients and of
	// other gateways that relay them here.
	Requests = "Requests"
	// RequestsPerSecond is that number for each second.
	RequestsPerSecond = "RequestsPerSecond"
	// Latency95 is how many milliseconds 95 % of the requests served here took at
	// most, to the end of the answer.
	Latency95 = "Latency95"
	// QueueLength is the number of requests that could go on, but wait for a
	// processor; not those that wait for a backend or a client.
	QueueLength = "QueueLength"
)

// Metrics lists the metrics of a gateway.
func Metrics() []string {
	return []string{Capacity, CPUPercent, MemoryPercent, ConnectionsPercent, Requests, RequestsPerSecond, Latency95, QueueLength}
}
