package cache

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/redis/go-redis/v9/maintnotifications"
)

const (
	// redisBackoff is how long Redis is skipped after a failure.
	redisBackoff = 2 * time.Second
	// redisConnections also limits the memory for replies that are being read.
	redisConnections = 16
)

// RedisOptions configures the external store. The functions are called for each new
// connection, so that credentials can change without a restart.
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

func (o RedisOptions) credentials(context.Context) (username, password string, err error) {
	if o.Password != nil {
		password, err = o.Password()
	}
	return o.Username, password, err
}

// redisStorage is the external store.
type redisStorage struct {
	client  *redis.Client
	prefix  string
	timeout time.Duration
	log     *slog.Logger
	errors  prometheus.Counter
	failure atomic.Pointer[redisFailure] // nil if Redis is working
}

type redisFailure struct {
	err error
	at  time.Time
}

func newRedisStorage(o RedisOptions, log *slog.Logger, failures prometheus.Counter) *redisStorage {
	logging.Disable() // the library would write unstructured lines to stderr
	return &redisStorage{prefix: o.KeyPrefix + ":", timeout: o.Timeout, log: log, errors: failures, client: redis.NewClient(&redis.Options{
		Addr: o.Address, DB: o.Database, Dialer: o.dial, CredentialsProviderContext: o.credentials,
		Protocol: 2, PoolSize: redisConnections, MaxRetries: -1, DialerRetries: 1, ContextTimeoutEnabled: true, DisableIdentity: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})}
}

// do runs a command. While Redis is failing, it lets one command through in each
// redisBackoff and fails the others immediately.
func (s *redisStorage) do(ctx context.Context, command func(context.Context) error) error {
	if f := s.failure.Load(); f != nil && (time.Since(f.at) < redisBackoff || !s.failure.CompareAndSwap(f, &redisFailure{f.err, time.Now()})) {
		s.errors.Inc()
		return f.err
	}
	// A client that disconnects must not cancel an invalidation or make Redis look dead.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.timeout)
	defer cancel()
	err := command(ctx)
	if err == nil || errors.Is(err, redis.Nil) {
		if s.failure.Swap(nil) != nil {
			s.log.Info("external cache is available again")
		}
		return err
	}
	s.errors.Inc()
	if redis.IsOOMError(err) { // a full server can still be read
		return err
	}
	if s.failure.Swap(&redisFailure{err, time.Now()}) == nil {
		s.log.Warn("external cache is unavailable", "error", err)
	}
	return err
}

func (s *redisStorage) get(ctx context.Context, key string) (data []byte) {
	const limit = MaxBody + maxHeader
	err := s.do(ctx, func(ctx context.Context) (err error) {
		data, err = s.client.GetRange(ctx, s.prefix+key, 0, limit).Bytes() // unlike GET, this limits the reply
		return err
	})
	if err != nil || len(data) == 0 || len(data) > limit {
		return nil
	}
	return data
}

func (s *redisStorage) set(ctx context.Context, key string, data []byte, ttl time.Duration, when condition) bool {
	return s.do(ctx, func(ctx context.Context) error {
		return s.client.SetArgs(ctx, s.prefix+key, data, redis.SetArgs{Mode: string(when), TTL: max(ttl, time.Millisecond)}).Err()
	}) == nil
}

func (s *redisStorage) remove(ctx context.Context, key string) error {
	return s.do(ctx, func(ctx context.Context) error { return s.client.Del(ctx, s.prefix+key).Err() })
}

func (s *redisStorage) purge(ctx context.Context, pattern string) (removed int, err error) {
	for cursor := uint64(0); ; {
		var keys []string
		keys, cursor, err = s.client.Scan(ctx, cursor, s.prefix+pattern, 1000).Result()
		if err == nil && len(keys) > 0 {
			err = s.client.Unlink(ctx, keys...).Err()
		}
		if err != nil {
			return removed, fmt.Errorf("purging Redis: %w", err)
		}
		removed += len(slices.DeleteFunc(keys, isIndexKey))
		if cursor == 0 {
			return removed, nil
		}
	}
}
