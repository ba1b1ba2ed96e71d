package latency

import "time"

const (
	// smallTable is the size in bytes up to which a table is pushed to all nodes,
	// and is published whenever it has new samples.
	smallTable = 256 << 10

	// sustainedRate limits the average of what is published, in bytes per second. The
	// largest table then gets a new version about every two minutes.
	sustainedRate = 100 << 10
	// burstAllowance is how far the learner may get ahead of sustainedRate.
	burstAllowance = 5 * time.Minute
	// refreshRate is the limit, in bytes per second, for versions that only update
	// the measured times.
	refreshRate = 16 << 10
)

// pacer limits the network traffic and the disk writes that new versions cause.
type pacer struct {
	last    time.Time // of the last version
	size    int       // of the last version
	paidOff time.Time // when all versions so far would have been sent at sustainedRate
}

// published records a new version of a size in bytes.
func (p *pacer) published(now time.Time, size int) {
	if p.paidOff.Before(now) {
		p.paidOff = now
	}
	p.last, p.size, p.paidOff = now, size, p.paidOff.Add(transferTime(size, sustainedRate))
}

// mayPublish reports whether there is room for another version.
func (p *pacer) mayPublish(now time.Time) bool { return p.paidOff.Sub(now) <= burstAllowance }

// refreshDue reports whether it is time for a version that changes no route.
func (p *pacer) refreshDue(now time.Time) bool {
	return p.size <= smallTable || now.Sub(p.last) >= transferTime(p.size, refreshRate)
}

func transferTime(size, bytesPerSecond int) time.Duration {
	return time.Duration(size) * time.Second / time.Duration(bytesPerSecond)
}
