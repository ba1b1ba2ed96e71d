package cache

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Redis replicates asynchronously, so a new primary may still have entries that were removed
// from the old one. The gateway therefore numbers its invalidations, and stores the latest number
// in Redis as a checkpoint. Replication keeps the order of writes, so a server with a lower
// checkpoint has missed the invalidations after it. Each new connection checks for that.
// If more than maxBacklog are lost, all responses and values are removed. Invalidations from before a restart
// of the gateway are not repeated.

// serverCheckInterval is how often the gateway checks that its connections still lead to the
// server at the configured address.
const serverCheckInterval = 5 * time.Second

// checkpoint tracks the invalidations that Redis has acknowledged.
type checkpoint struct {
	key     string     // unique to this process
	storing sync.Mutex // held while writing to Redis, so that the number there only grows

	mu      sync.Mutex
	latest  uint64
	stored  uint64
	recent  []numberedInvalidation // at most maxBacklog, oldest first
	dropped uint64                 // number of the last one that did not fit
}

type numberedInvalidation struct {
	invalidation
	number uint64
}

// next returns a new number, and remembers the invalidations under it.
func (c *checkpoint) next(applied ...invalidation) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest++
	for _, i := range applied {
		if len(c.recent) == maxBacklog {
			c.dropped, c.recent = c.recent[0].number, c.recent[1:]
		}
		c.recent = append(c.recent, numberedInvalidation{i, c.latest})
	}
	return c.latest
}

func (c *checkpoint) numbers() (latest, stored uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest, c.stored
}

func (c *checkpoint) setStored(number uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stored = number
}

// rewind moves the invalidations after a number to the backlog.
func (c *checkpoint) rewind(number uint64, to *backlog) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if number < c.dropped {
		to.add(invalidation{purge: NewPurge(Selection{})})
		c.recent, c.dropped = nil, 0
	}
	c.recent = slices.DeleteFunc(c.recent, func(i numberedInvalidation) bool {
		if i.number > number {
			to.add(i.invalidation)
		}
		return i.number > number
	})
	c.stored = number
}

// storeCheckpoint raises the checkpoint in Redis to at least number. Concurrent calls share a write.
func (s *redisStorage) storeCheckpoint(ctx context.Context, number uint64) error {
	c := &s.checkpoint
	c.storing.Lock()
	defer c.storing.Unlock()
	latest, stored := c.numbers()
	if stored >= number {
		return nil
	}
	_, err := s.do(ctx, "SET", c.key, latest, "PX", PurgeLifetime.Milliseconds())
	switch {
	case err == nil:
		c.setStored(latest)
	case isFull(err), isDenied(err): // the cache is usable without a checkpoint
		return nil
	}
	return err
}

// settle takes the result of an invalidation that began in the given generation, and makes sure
// that neither a failure nor a failover undoes it.
func (s *redisStorage) settle(ctx context.Context, i invalidation, generation uint64, err error) error {
	if err == nil {
		err = s.storeCheckpoint(ctx, s.checkpoint.next(i))
	}
	// After a reconnection, the checkpoint may have gone to another server than the invalidation.
	if err != nil || s.generation.Load() != generation {
		s.backlog.add(i)
	}
	return err
}

// isBehind reports whether the server of a new connection has an outdated checkpoint. If so, it
// adds the invalidations that the server has missed to the backlog.
func (s *redisStorage) isBehind(ctx context.Context, conn redis.Conn) (bool, error) {
	_, want := s.checkpoint.numbers()
	if want == 0 {
		return false, nil
	}
	const maxDigits = 20
	text, err := redis.String(redis.DoContext(conn, ctx, "GETRANGE", s.prefix+s.checkpoint.key, 0, maxDigits))
	got, _ := strconv.ParseUint(text, 10, 64) // a missing key counts as 0
	if err != nil || got >= want {
		return false, err
	}
	s.checkpoint.rewind(got, &s.backlog)
	s.log.Info("external cache has changed servers or lost data, repeating invalidations")
	return true, nil
}

// checkServer writes a checkpoint through the open connections, and looks for it through a new
// one. That finds an old primary which keeps responding after its DNS name has moved on.
func (s *redisStorage) checkServer(ctx context.Context) {
	if s.storeCheckpoint(ctx, s.checkpoint.next()) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, redisPurgeTimeout)
	defer cancel()
	if conn, err := s.connect(ctx); err == nil { // otherwise the open connections are still the best there are
		_ = conn.Close()
	}
}
