package cache

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"log/slog"
	"net/url"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/membudget"
)

const (
	// MaxBody is the size of the largest response body or value that is stored.
	MaxBody = 2 << 20
	// maxHeader limits the encoded headers of a stored response.
	maxHeader = 64 << 10
	// defaultSize is the default of Options.Size.
	defaultSize = 64 << 20
	// maxKeyPath is how much of a path a key contains, so that a purge can match it.
	maxKeyPath = 256
)

// Options configures a Cache.
type Options struct {
	Size       int64                 // of the internal store, in bytes; the default is 64 MiB
	Redis      *RedisOptions         // nil if there is no external store
	Memory     *membudget.Budget     // for bodies that are being stored or served; may be nil
	Now        func() time.Time      // the default is time.Now
	Logger     *slog.Logger          // may be nil
	Registerer prometheus.Registerer // may be nil
}

// Cache is the cache of a node. It is safe for concurrent use.
type Cache struct {
	opts      Options
	memory    *memoryStorage
	redis     *redisStorage // nil if there is no external store
	metrics   *metrics
	fetches   fetchTable
	inUse     usageTable
	refreshes refreshGroup
}

// New returns an empty Cache. It starts no goroutines and opens no connections until it is
// used.
func New(o Options) (*Cache, error) {
	o.Size, o.Logger = cmp.Or(o.Size, defaultSize), cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	c := &Cache{opts: o, memory: &memoryStorage{limit: o.Size, now: o.Now}, inUse: usageTable{budget: o.Memory}}
	var err error
	if c.metrics, err = newMetrics(o.Registerer, c.memory); err != nil {
		return nil, err
	}
	if o.Redis != nil {
		c.redis = newRedisStorage(*o.Redis, o.Logger, c.metrics.redisErrors)
	}
	return c, nil
}

// Close cancels background revalidations, waits for them and closes the stores.
func (c *Cache) Close() {
	c.refreshes.stop()
	c.memory.close()
	if c.redis != nil {
		_ = c.redis.pool.Close() // nothing is waiting to be written
	}
}

// storage holds byte strings, which nobody may modify. A failed read is a miss.
type storage interface {
	get(ctx context.Context, key string) []byte
	set(ctx context.Context, key string, data []byte, ttl time.Duration, when condition) bool
	remove(ctx context.Context, key string) error
}

// condition says when storage.set writes. The values are the options of Redis's SET.
type condition string

const (
	always    condition = ""
	ifAbsent  condition = "NX"
	ifPresent condition = "XX"
)

// The values of the caching-type attribute.
const (
	Internal       = "internal"
	External       = "external"
	PreferExternal = "prefer-external"
)

// Store is the internal or the external store of a Cache.
type Store struct {
	cache *Cache
	data  storage
}

// Store returns the store for a caching type, where "" means PreferExternal. It returns nil
// for External if Redis is not configured.
func (c *Cache) Store(cachingType string) *Store {
	switch {
	case cachingType != Internal && c.redis != nil:
		return &Store{c, c.redis}
	case cachingType == External:
		return nil
	}
	return &Store{c, c.memory}
}

// Value returns a stored value, or nil. The caller must not modify it.
func (s *Store) Value(ctx context.Context, key string) []byte {
	data, result := s.data.get(ctx, valueKey(key)), Hit
	if data == nil {
		result = Miss
	}
	s.cache.metrics.values.WithLabelValues(string(result)).Inc()
	return data
}

// SetValue replaces a value and reports whether the new one was stored. If it is empty, too
// large or already expired, the old one is only removed.
func (s *Store) SetValue(ctx context.Context, key string, data []byte, ttl time.Duration) bool {
	if len(data) == 0 || len(data) > MaxBody || ttl <= 0 {
		_ = s.RemoveValue(ctx, key) // the storage reports its own failures
		return false
	}
	return s.data.set(ctx, valueKey(key), data, ttl, always)
}

// RemoveValue removes a value, if it exists.
func (s *Store) RemoveValue(ctx context.Context, key string) error {
	return s.data.remove(ctx, valueKey(key))
}

// Selection says which entries to purge. The zero value selects all responses and values.
type Selection struct {
	API  string // selects the responses of this API
	Path string // selects the responses for this decoded path; a final * matches any suffix
	Key  string // selects only the value with this key
}

// pattern returns a glob pattern for the keys of the selected entries.
// API names and paths match regardless of case.
func (s Selection) pattern() string {
	switch {
	case s.Key != "":
		return valueKey(s.Key)
	case s == Selection{}:
		return "[rv]:*"
	}
	path, isPrefix := strings.CutSuffix(cmp.Or(s.Path, "*"), "*")
	pattern := "r:" + cmp.Or(keyText(s.API), "*") + ":" + keyText(path)
	if isPrefix {
		return pattern + "*"
	}
	return pattern + ":*"
}

// PurgeLifetime is how long a purge is remembered for gateways that have missed it.
const PurgeLifetime = 30 * 24 * time.Hour

// Purge is one request to remove entries. It does not reveal the key of a value.
type Purge struct {
	ID      string `json:"id"`
	Pattern string `json:"pattern"`
}

// NewPurge returns a Purge with a random ID.
func NewPurge(s Selection) Purge { return Purge{ID: rand.Text(), Pattern: s.pattern()} }

func (p Purge) markerKey() string { return "p:" + p.ID }

// Purge removes entries from both stores and returns their number. Selected responses that
// are being fetched will not be stored. If Redis fails, RepeatInvalidations completes the purge.
func (c *Cache) Purge(ctx context.Context, p Purge) (int, error) {
	c.fetches.invalidateMatching(p.Pattern)
	removed := c.memory.purge(p.Pattern)
	if c.redis == nil {
		return removed, nil
	}
	n, err := c.redis.purge(ctx, p)
	return removed + n, err
}

// Replay applies an earlier purge without waiting for Redis. RepeatInvalidations applies it
// there, unless another gateway has done so.
func (c *Cache) Replay(p Purge) {
	c.fetches.invalidateMatching(p.Pattern)
	c.memory.purge(p.Pattern)
	if c.redis != nil {
		c.redis.backlog.add(invalidation{purge: p})
	}
}

// RepeatInvalidations sends Redis the removals and purges that it has missed. It must be
// called periodically from one goroutine, because every lookup in Redis is a miss until they
// have succeeded. It also looks for a failover.
func (c *Cache) RepeatInvalidations(ctx context.Context) {
	if c.redis != nil {
		c.redis.maintain(ctx)
	}
}

// RedisError returns why Redis is failing, or nil if it works or has not been used recently.
func (c *Cache) RedisError() error {
	if c.redis == nil {
		return nil
	}
	if f := c.redis.failure.Load(); f != nil && time.Since(f.at) < 5*time.Minute {
		return f.err
	}
	return nil
}

// DeferredPurges returns the number of purges that Redis has not executed because it denies SCAN.
func (c *Cache) DeferredPurges() int {
	if c.redis == nil {
		return 0
	}
	return len(c.redis.deferred.list())
}

const valuePrefix = "v:"

func valueKey(key string) string { return valuePrefix + digest(key) }

// urlKey returns the prefix of all keys that belong to a URL.
// It contains the request's path, which anyone with access to Redis can therefore read.
func urlKey(api string, u *url.URL) string {
	return "r:" + keyText(api) + ":" + keyText(u.Path) + ":" + digest(strings.ToLower(u.Host), u.EscapedPath(), u.RawQuery) + ":"
}

// keyText returns s without separators and glob characters.
func keyText(s string) string {
	s = strings.ToLower(s)
	return url.QueryEscape(s[:min(len(s), maxKeyPath)])
}

// digest returns a collision-resistant hash of a list of strings. It hashes the encoding of
// appendStrings in pieces, so that large cookies need no allocation.
func digest(parts ...string) string {
	const piece = 512
	hash := sha256.New()
	b := binary.AppendVarint(make([]byte, 0, piece+binary.MaxVarintLen64), int64(len(parts)))
	for _, s := range parts {
		b = binary.AppendVarint(b, int64(len(s)))
		for len(b)+len(s) > piece {
			n := max(0, piece-len(b))
			hash.Write(append(b, s[:n]...))
			b, s = b[:0], s[n:]
		}
		b = append(b, s...)
	}
	hash.Write(b)
	return hex.EncodeToString(hash.Sum(b[:0]))
}
