package nodefile

import (
	"cmp"
	"net"
	"time"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
)

// QueryLogSection configures the query log.
type QueryLogSection struct {
	// Path of the log file, relative to the node file. Set exactly one of file, socket and
	// address.
	// It must be a regular file, not a FIFO, a device or a symbolic link. You can read it while it is written. If
	// another program moves or deletes it, the node starts a new one.
	File string `json:"file,omitempty" rule:"env,length=4096"`
	// Path of the Unix socket on which a dnstap reader listens, relative to the node file.
	// The systemd unit hides /tmp and /home from the node.
	Socket string `json:"socket,omitempty" rule:"env,length=4096"`
	// TCP address of a dnstap reader, as host:port. The connection is not encrypted.
	Address string `json:"address,omitempty" rule:"env"`
	// Size at which the file is rotated, in MiB. Default: 64.
	MaxSizeMiB int `json:"maxSizeMiB,omitempty" rule:"min=1,max=1024"`
	// Number of files to keep, including the current one. Default: 4.
	MaxFiles int `json:"maxFiles,omitempty" rule:"min=2,max=1000"`
	// Percentage of queries to log, chosen at random. Default: 100.
	SamplePercent *float64 `json:"samplePercent,omitempty" rule:"min=0,max=100"`
	// Whether to shorten source addresses and client subnets, and to remove other EDNS
	// options that can identify a client. Default: false.
	TruncateAddresses bool `json:"truncateAddresses,omitempty"`
	// Number of bits that truncateAddresses keeps of an IPv4 address. Default: 24.
	IPv4PrefixLength *int `json:"ipv4PrefixLength,omitempty" rule:"min=0,max=32"`
	// Number of bits that truncateAddresses keeps of an IPv6 address. Default: 48.
	IPv6PrefixLength *int `json:"ipv6PrefixLength,omitempty" rule:"min=0,max=64"`
}

// QueryLog is a validated QueryLogSection.
type QueryLog struct {
	Kind     string // "file", "unix" or "tcp"
	Target   string // a path or host:port
	MaxBytes int64  // of each file
	MaxFiles int
	Fraction float64 // probability that a query is logged

	Truncate           bool
	IPv4Bits, IPv6Bits int
}

// queryLog compiles dns.queryLog. It returns nil if the log is disabled.
func (c *compiler) queryLog() *QueryLog {
	d, p := c.doc.DNS.QueryLog, yamldoc.Top("dns").Key("queryLog")
	if d == nil || c.r.HasError(p) {
		return nil
	}
	out := &QueryLog{
		MaxBytes: int64(cmp.Or(d.MaxSizeMiB, 64)) << 20, MaxFiles: cmp.Or(d.MaxFiles, 4), Fraction: yamldoc.Or(d.SamplePercent, 100) / 100,
		Truncate: d.TruncateAddresses, IPv4Bits: yamldoc.Or(d.IPv4PrefixLength, 24), IPv6Bits: yamldoc.Or(d.IPv6PrefixLength, 48),
	}
	out.Kind, out.Target = c.queryLogTarget(d, p)
	if d.File == "" && (d.MaxSizeMiB != 0 || d.MaxFiles != 0) {
		c.r.Fail(p, "maxSizeMiB and maxFiles can be used only with file")
	}
	if !d.TruncateAddresses && (d.IPv4PrefixLength != nil || d.IPv6PrefixLength != nil) {
		c.r.Fail(p, "ipv4PrefixLength and ipv6PrefixLength require truncateAddresses: true")
	}
	return out
}

func (c *compiler) queryLogTarget(d *QueryLogSection, p *yamldoc.Path) (kind, target string) {
	switch {
	case d.File == "-":
		c.r.Fail(p.Key("file"), "must be a path; the query log cannot be written to standard output")
	case d.File != "" && d.Socket+d.Address == "":
		return "file", c.file(d.File)
	case d.Socket != "" && d.File+d.Address == "":
		return "unix", c.file(d.Socket)
	case d.Address != "" && d.File+d.Socket == "":
		if host, port, _ := net.SplitHostPort(d.Address); !netparse.ValidHostPort(host, port, true) {
			c.r.Fail(p.Key("address"), "%s must be host:port, such as 127.0.0.1:6000", yamldoc.Quote(d.Address))
		}
		return "tcp", d.Address
	default:
		c.r.Fail(p, "must have exactly one of file, socket and address")
	}
	return "", ""
}

// HistorySection limits the history that a node keeps.
type HistorySection struct {
	// How long events, routing inputs and traffic counts are kept, between 1h and 366 days.
	// Default: 720h.
	Retention yamldoc.Duration `json:"retention,omitempty"`
	// Disk space for the history, in MiB. The oldest records are deleted to stay within it.
	// Default: 180.
	MaxSizeMiB int `json:"maxSizeMiB,omitempty" rule:"min=16,max=16384"`
}

// History is a validated HistorySection.
type History struct {
	Retention  time.Duration
	MaxBytes   int64
	AuditBytes int64
}

func (c *compiler) history() History {
	const day = 24 * time.Hour
	d, p := c.doc.History, yamldoc.Top("history").Key("retention")
	return History{
		Retention:  c.r.DurationOr(d.Retention, 30*day, time.Hour, 366*day, p),
		MaxBytes:   int64(cmp.Or(d.MaxSizeMiB, 180)) << 20,
		AuditBytes: int64(cmp.Or(c.doc.Admin.AuditCopiesMiB, 128)) << 20,
	}
}
