package cache

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/prometheus/client_golang/prometheus"
)

const (
	// redisBackoff is how long Redis is skipped after a failure.
	redisBackoff = 2 * time.Second
	// redisConnections also limits the memory for replies that are being read.
	redisConnections = 16
	// redisIdleTimeout is shorter than the time after which load balancers forget a connection.
	redisIdleTimeout = 3 * time.Minute
	// redisPurgeTimeout limits each command of a purge, which can handle many keys.
	redisPurgeTimeout = 5 * time.Second
)

// RedisOptions configures the external store. The functions are called for each new
// connection, so that credentials can change without a restart.
// Each location usually has its own server. Address must follow the current primary, for example as a DNS
// name, a virtual IP address or a Kubernetes Service.
type RedisOptions struct {
	Address   string // host:port
	Database  int
	KeyPrefix string        // must not contain glob characters
	Timeout   time.Duration // for each command, including the time to connect
	Username  string
	Password  func() (string, error)      // nil if there is no password
	TLS       func() (*tls.Config, error) // nil for an unencrypted connection
}

func (o RedisOptions) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if o.TLS == nil {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	config, err := o.TLS()
	if err != nil {
		return nil, err
	}
	return (&tls.Dialer{Config: config}).DialContext(ctx, network, address)
}

// connect opens a connection, logs in and selects the database.
func (o RedisOptions) connect(ctx context.Context) (_ redis.Conn, err error) {
	var password string
	if o.Password != nil {
		if password, err = o.Password(); err != nil {
			return nil, err
		}
	}
	return redis.DialContext(ctx, "tcp", o.Address, redis.DialContextFunc(o.dial), redis.DialWriteTimeout(o.Timeout),
		redis.DialUsername(o.Username), redis.DialPassword(password), redis.DialDatabase(o.Database))
}

// redisStorage is the external store.
type redisStorage struct {
	opts    RedisOptions
	pool    *redis.Pool
	prefix  string
	log     *slog.Logger
	errors  prometheus.Counter
	failure atomic.Pointer[redisFailure] // nil if Redis is working

	generation atomic.Uint64 // connections of earlier generations are not used again
	connected  atomic.Bool   // a connection has been opened at some time
	lastCheck  time.Time     // used only by maintain

	backlog    backlog
	checkpoint checkpoint
	deferred   deferredPurges
}

type redisFailure struct {
	err error
	at  time.Time
}

// redisConn is a connection with the generation in which it was opened.
type redisConn struct {
	redis.ConnWithTimeout
	generation uint64
}

var errOldGeneration = errors.New("the connection may lead to a former primary")

func newRedisStorage(o RedisOptions, log *slog.Logger, failures prometheus.Counter) *redisStorage {
	s := &redisStorage{opts: o, prefix: o.KeyPrefix + ":", log: log, errors: failures}
	s.checkpoint.key = "c:" + rand.Text()
	s.pool = &redis.Pool{
		DialContext: s.connect, MaxActive: redisConnections, MaxIdle: redisConnections, Wait: true, IdleTimeout: redisIdleTimeout,
		TestOnBorrow: func(c redis.Conn, _ time.Time) error {
			if conn, _ := c.(redisConn); conn.generation != s.generation.Load() {
				return errOldGeneration
			}
			return nil
		},
	}
	return s
}

// connect opens a connection. If it leads to another server than the open ones, it retires those.
func (s *redisStorage) connect(ctx context.Context) (redis.Conn, error) {
	generation := s.generation.Load()
	conn, err := s.opts.connect(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.opts.Timeout) // connecting has used a part of the caller's
	defer cancel()
	behind, err := s.isBehind(ctx, conn)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	if behind {
		generation = s.generation.Add(1)
	}
	s.connected.Store(true)
	timed, _ := conn.(redis.ConnWithTimeout) // true of all network connections
	return redisConn{timed, generation}, nil
}

// hasCode reports whether err is an error reply that begins with one of the codes.
func hasCode(err error, codes ...string) bool {
	reply, _ := errors.AsType[redis.Error](err)
	return slices.ContainsFunc(codes, func(code string) bool { return strings.HasPrefix(string(reply), code+" ") })
}

func isFull(err error) bool { return hasCode(err, "OOM") }

// isDenied reports whether a command is forbidden by an ACL, or disabled with rename-command.
func isDenied(err error) bool { return hasCode(err, "NOPERM", "ERR unknown command") }

// isNotPrimary reports whether the server has been demoted or is not serving yet.
func isNotPrimary(err error) bool { return hasCode(err, "READONLY", "LOADING", "MASTERDOWN") }

// send runs a command, which must be safe to repeat. If the connection fails or the server is
// not the primary, the same is likely for all open connections, so it tries again on a new one.
func (s *redisStorage) send(ctx context.Context, timeout time.Duration, command string, args ...any) (any, error) {
	// A client that disconnects must not cancel an invalidation or make Redis look dead.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	for retried := false; ; retried = true {
		conn, err := s.pool.GetContext(ctx)
		if err != nil {
			return nil, s.observe(err)
		}
		generation := s.generation.Load()
		reply, err := redis.DoWithTimeout(conn, timeout, command, args...)
		unusable := conn.Err() != nil || isNotPrimary(err)
		if unusable {
			s.generation.CompareAndSwap(generation, generation+1)
		}
		_ = conn.Close() // returns it to the pool
		if !unusable || retried || errors.Is(err, os.ErrDeadlineExceeded) {
			return reply, s.observe(err)
		}
	}
}

// observe records the result of a command, and returns err. The caller decides what a denied
// command means, because most have a substitute.
func (s *redisStorage) observe(err error) error {
	switch {
	case err == nil:
		if s.failure.Swap(nil) != nil {
			s.log.Info("external cache is available again")
		}
	case isFull(err): // a full server can still be read
		s.errors.Inc()
	case !isDenied(err):
		s.fail(err)
	}
	return err
}

func (s *redisStorage) fail(err error) {
	s.errors.Inc()
	if s.failure.Swap(&redisFailure{err, time.Now()}) == nil {
		s.log.Warn("external cache is unavailable", "error", err)
	}
}

// do runs a command on one key. While Redis is failing, it lets one command through in each
// redisBackoff and fails the others immediately.
func (s *redisStorage) do(ctx context.Context, command, key string, args ...any) (any, error) {
	if f := s.failure.Load(); f != nil && (time.Since(f.at) < redisBackoff || !s.failure.CompareAndSwap(f, &redisFailure{f.err, time.Now()})) {
		s.errors.Inc()
		return nil, unavailableError{f.err}
	}
	return s.send(ctx, s.opts.Timeout, command, append([]any{s.prefix + key}, args...)...)
}

// unavailableError is the error of a command that was not sent. It does not unwrap, because its
// cause says nothing about that command.
type unavailableError struct{ error }

// require is do for a command that the cache cannot work without.
func (s *redisStorage) require(ctx context.Context, command, key string, args ...any) (any, error) {
	reply, err := s.do(ctx, command, key, args...)
	if isDenied(err) {
		s.fail(err)
	}
	return reply, err
}

func (s *redisStorage) get(ctx context.Context, key string) []byte {
	const limit = MaxBody + maxHeader
	if !s.backlog.empty() {
		s.errors.Inc()
		return nil
	}
	if upTo, purged := s.deferred.selects(key); purged {
		if s.remove(ctx, key) == nil {
			s.deferred.markChecked(key, upTo)
		}
		return nil
	}
	data, err := redis.Bytes(s.require(ctx, "GETRANGE", key, 0, limit)) // unlike GET, this limits the reply
	// The command may have opened a connection, and found that the server has missed invalidations.
	if err != nil || len(data) == 0 || len(data) > limit || !s.backlog.empty() {
		return nil
	}
	return data
}

func (s *redisStorage) set(ctx context.Context, key string, data []byte, ttl time.Duration, when condition) bool {
	args := []any{data, "PX", max(ttl.Milliseconds(), 1)}
	if when != always {
		args = append(args, string(when))
	}
	upTo, purged := s.deferred.selects(key)
	reply, err := s.require(ctx, "SET", key, args...)
	if err == nil && purged && when == always {
		s.deferred.markChecked(key, upTo)
	}
	return err == nil && reply != nil
}

func (s *redisStorage) remove(ctx context.Context, key string) error {
	generation := s.generation.Load()
	_, err := s.do(ctx, "DEL", key)
	if isDenied(err) {
		err = s.overwrite(ctx, s.prefix+key)
	}
	return s.settle(ctx, invalidation{key: key}, generation, err)
}

// overwrite removes keys without DEL or UNLINK. An empty value is a miss until it has expired.
// It needs one command for each key, so purges are slower.
func (s *redisStorage) overwrite(ctx context.Context, keys ...string) error {
	for _, key := range keys {
		if _, err := s.send(ctx, s.opts.Timeout, "SET", key, "", "PX", 1, string(ifPresent)); err != nil {
			return err
		}
	}
	return nil
}

// removeAll removes keys with the best command that Redis allows.
func (s *redisStorage) removeAll(ctx context.Context, keys []string) error {
	for _, command := range []string{"UNLINK", "DEL"} {
		if _, err := s.send(ctx, redisPurgeTimeout, command, redis.Args{}.AddFlat(keys)...); !isDenied(err) {
			return err
		}
	}
	return s.overwrite(ctx, keys...)
}

// errNoScan is the result of a purge that has been deferred.
// It makes the purge appear as incomplete to the operator.
var errNoScan = errors.New("its user may not run SCAN, so the entries stay in Redis, but this gateway no longer serves them")

// purge removes the matching keys. It then stores a marker, so that gateways which learn of
// the purge later do not remove newer entries.
func (s *redisStorage) purge(ctx context.Context, p Purge) (removed int, err error) {
	generation := s.generation.Load()
	removed, err = s.removeMatching(ctx, p.Pattern)
	switch {
	case isDenied(err):
		s.deferred.add(p)
		return removed, fmt.Errorf("purging Redis: %w", errNoScan)
	case err == nil:
		s.set(ctx, p.markerKey(), []byte{1}, PurgeLifetime, always)
		if s.generation.Load() != generation {
			p.ID = rand.Text() // the marker may be on a server that has not been scanned
		}
	}
	if err = s.settle(ctx, invalidation{purge: p}, generation, err); err != nil {
		return removed, fmt.Errorf("purging Redis: %w", err)
	}
	return removed, nil
}

func (s *redisStorage) removeMatching(ctx context.Context, pattern string) (removed int, err error) {
	for cursor := "0"; ctx.Err() == nil; {
		var keys []string
		page, err := redis.Values(s.send(ctx, redisPurgeTimeout, "SCAN", cursor, "MATCH", s.prefix+pattern, "COUNT", 1000))
		if err == nil {
			_, err = redis.Scan(page, &cursor, &keys)
		}
		if err == nil && len(keys) > 0 {
			err = s.removeAll(ctx, keys)
		}
		if err != nil {
			return removed, err
		}
		removed += len(slices.DeleteFunc(keys, isIndexKey))
		if cursor == "0" {
			return removed, nil
		}
	}
	return removed, ctx.Err()
}

// repeat applies an invalidation from the backlog.
func (s *redisStorage) repeat(ctx context.Context, i invalidation) error {
	if i.key != "" {
		return s.remove(ctx, i.key)
	}
	marker, err := redis.Bytes(s.require(ctx, "GETRANGE", i.purge.markerKey(), 0, 0))
	if err == nil && len(marker) == 0 {
		_, err = s.purge(ctx, i.purge)
	}
	if errors.Is(err, errNoScan) {
		return nil
	}
	return err
}

// maintain does the periodic work. Calls must not overlap.
func (s *redisStorage) maintain(ctx context.Context) {
	if s.connected.Load() && time.Since(s.lastCheck) >= serverCheckInterval {
		s.lastCheck = time.Now()
		s.checkServer(ctx)
		s.retryDeferred(ctx)
	}
	s.backlog.drain(ctx, s.repeat)
}
