package admin

import (
	"cmp"
	"time"
)

// Limits bounds the resources that callers can use. A zero field selects the default,
// which is given in parentheses. Requests, Streams and Plans apply separately to each team.
type Limits struct {
	Header      int           // request header size in bytes (16 KiB)
	Body        int64         // request body size in bytes (64 KiB)
	Plan        int64         // size in bytes of a request body that contains a plan (16 MiB)
	ReadHeader  time.Duration // timeout for reading the headers (5 s)
	Read        time.Duration // timeout for reading the whole request (10 s)
	Handle      time.Duration // timeout for a call to a source (25 s)
	Write       time.Duration // timeout for writing the response (30 s)
	StreamWrite time.Duration // timeout for one write to an event stream (5 s)
	Idle        time.Duration // idle timeout of keep-alive connections (60 s)
	Heartbeat   time.Duration // interval between keep-alive lines on an idle stream (15 s)
	Connections int           // open connections per listener (256)
	Requests    int           // concurrent requests, excluding /healthz and /readyz (64)
	Streams     int           // concurrent event streams (16)
	Probes      int           // concurrent on-demand probes (4)
	Changes     int           // mutating requests per second, per principal and per address (50)
	ChangeBurst int           // burst size for Changes (100)
	BadTokens   int           // failed authentications per second per address, and their burst size (10)
	Plans       int           // concurrent requests that contain a plan (2)
}

func (l Limits) withDefaults() Limits {
	l.Header = cmp.Or(l.Header, 16<<10)
	l.Body = cmp.Or(l.Body, 64<<10)
	l.Plan = cmp.Or(l.Plan, 16<<20)
	l.ReadHeader = cmp.Or(l.ReadHeader, 5*time.Second)
	l.Read = cmp.Or(l.Read, 10*time.Second)
	l.Handle = cmp.Or(l.Handle, 25*time.Second)
	l.Write = cmp.Or(l.Write, 30*time.Second)
	l.StreamWrite = cmp.Or(l.StreamWrite, 5*time.Second)
	l.Idle = cmp.Or(l.Idle, 60*time.Second)
	l.Heartbeat = cmp.Or(l.Heartbeat, 15*time.Second)
	l.Connections = cmp.Or(l.Connections, 256)
	l.Requests = cmp.Or(l.Requests, 64)
	l.Streams = cmp.Or(l.Streams, 16)
	l.Probes = cmp.Or(l.Probes, 4)
	l.Changes = cmp.Or(l.Changes, 50)
	l.ChangeBurst = cmp.Or(l.ChangeBurst, 100)
	l.BadTokens = cmp.Or(l.BadTokens, 10)
	l.Plans = cmp.Or(l.Plans, 2)
	return l
}
