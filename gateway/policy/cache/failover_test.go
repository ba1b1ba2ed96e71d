package cache

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// redisPair is two servers behind one address, which leads to the old one at first.
type redisPair struct {
	old, next RedisOptions
	address   RedisOptions
	moved     atomic.Bool // new connections reach next
	silent    atomic.Bool // the replies of old are dropped
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func startRedisPair(t *testing.T) *redisPair {
	p := &redisPair{}
	p.old, _ = startRedis(t)
	p.next, _ = startRedis(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { l.Close(); running.Wait() })
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			running.Go(func() { p.forward(t, client) })
		}
	})
	p.address = p.old
	p.address.Address, p.address.TLS = l.Addr().String(), nil
	return p
}

func (p *redisPair) forward(t *testing.T, client net.Conn) {
	defer client.Close()
	to := &p.old
	if p.moved.Load() {
		to = &p.next
	}
	server, err := to.dial(t.Context(), "tcp", to.Address)
	if err != nil {
		return
	}
	go func() { io.Copy(server, client); server.Close() }()
	io.Copy(writerFunc(func(b []byte) (int, error) {
		if to == &p.old && p.silent.Load() {
			return len(b), nil
		}
		return client.Write(b)
	}), server)
}

// replicate copies the keys of the old server to the next, which gets no later writes.
func (p *redisPair) replicate(t *testing.T) {
	from := newCache(t, Options{Redis: &p.old}).redis
	keys, err := redis.Strings(from.send(t.Context(), time.Minute, "KEYS", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		value, _ := from.send(t.Context(), time.Minute, "GET", key)
		redisCommand(t, p.next, "SET", key, value)
	}
}

// fillPool opens all connections.
func fillPool(c *Cache) {
	for range redisConnections {
		defer c.redis.pool.Get().Close()
	}
}

// settleRedis does the periodic work, as if the backoff and the check interval had passed.
func settleRedis(t *testing.T, c *Cache) {
	for range 3 {
		c.redis.failure.Store(nil)
		c.redis.lastCheck = time.Time{}
		c.RepeatInvalidations(t.Context())
	}
}

func TestRedisFailover(t *testing.T) {
	demote := func(t *testing.T, p *redisPair) { redisCommand(t, p.old, "REPLICAOF", "127.0.0.1", 0) }
	for name, tc := range map[string]struct {
		fault func(*testing.T, *redisPair, *Cache)
		more  int // further invalidations that the new primary misses
	}{
		"READONLY": {fault: func(t *testing.T, p *redisPair, c *Cache) {
			demote(t, p)
			c.Store("").SetValue(t.Context(), "key", []byte("value"), time.Minute)
		}},
		"MASTERDOWN": {fault: func(t *testing.T, p *redisPair, _ *Cache) {
			redisCommand(t, p.old, "CONFIG", "SET", "replica-serve-stale-data", "no")
			demote(t, p)
		}},
		"connections closed": {fault: func(t *testing.T, p *redisPair, _ *Cache) {
			redisCommand(t, p.old, "CLIENT", "KILL", "TYPE", "normal")
		}},
		"silent": {fault: func(t *testing.T, p *redisPair, c *Cache) {
			p.silent.Store(true)
			c.redis.send(t.Context(), time.Millisecond, "PING")
			c.redis.failure.Store(nil)
		}},
		"only the address changes": {fault: func(t *testing.T, _ *redisPair, c *Cache) { c.redis.checkServer(t.Context()) }},
		"replica far behind":       {fault: func(t *testing.T, _ *redisPair, c *Cache) { c.redis.checkServer(t.Context()) }, more: maxBacklog},
	} {
		t.Run(name, func(t *testing.T) {
			p := startRedisPair(t)
			c, other := newCache(t, Options{Redis: &p.address}), newCache(t, Options{Redis: &p.next})
			for _, path := range []string{"/changed", "/purged", "/kept"} {
				expect(t, c, "GET "+path, "200 old|CC: max-age=3600", "miss 200 old")
			}
			p.replicate(t)
			expect(t, c, "PUT /changed", "204", "bypass 204")
			c.Purge(t.Context(), NewPurge(Selection{Path: "/purged"}))
			for range tc.more {
				c.redis.checkpoint.next(invalidation{key: "other"})
			}
			fillPool(c)

			p.moved.Store(true)
			tc.fault(t, p, c)
			expect(t, c, "GET /changed", "200 new|CC: no-store", "miss 200 new")
			settleRedis(t, c)
			for _, path := range []string{"/changed", "/purged"} {
				expect(t, other, "GET "+path, "200 new|CC: max-age=3600", "miss 200 new")
				expect(t, c, "GET "+path, "", "hit 200 new")
			}
			if tc.more == 0 {
				expect(t, c, "GET /kept", "", "hit 200 old")
			}
			if err := c.RedisError(); err != nil {
				t.Errorf("got error %v after the failover", err)
			}
		})
	}
}

func TestRepliesOfAFormerPrimary(t *testing.T) {
	for reply, want := range map[redis.Error]bool{"LOADING Redis is loading the dataset in memory": true, "OOM command not allowed": false} {
		if got := isNotPrimary(fmt.Errorf("wrapped: %w", reply)); got != want {
			t.Errorf("%s: got %t, want %t", reply, got, want)
		}
	}
}

// Checking an unchanged server under concurrent invalidations must not disturb the cache.
func TestNoFalseFailover(t *testing.T) {
	o, _ := startRedis(t)
	c := newCache(t, Options{Redis: &o})
	var running sync.WaitGroup
	for range 8 {
		running.Go(func() {
			for n := range 50 {
				c.Store("").RemoveValue(t.Context(), fmt.Sprint(n))
			}
		})
	}
	for range 5 {
		c.redis.checkServer(t.Context())
	}
	if running.Wait(); c.redis.generation.Load() != 0 || !c.redis.backlog.empty() {
		t.Errorf("got generation %d and the backlog %v, want no failover", c.redis.generation.Load(), c.redis.backlog.pending)
	}
}

func TestRedisUserWithFewCommands(t *testing.T) {
	admin, _ := startRedis(t)
	for i, allowed := range []string{"", "+del", "+scan", "+scan +del"} {
		o := admin
		o.Username, o.Database = fmt.Sprint("user", i), i
		rules := strings.Fields("on >right ~* +getrange +set +select " + allowed)
		redisCommand(t, admin, "ACL", redis.Args{"SETUSER", o.Username}.AddFlat(rules)...)
		c, canScan := newCache(t, Options{Redis: &o}), strings.Contains(allowed, "scan")
		expect(t, c, "GET /kept", "200 kept|CC: max-age=3600", "miss 200 kept")
		expect(t, c, "GET /", "200 first|CC: max-age=3600", "miss 200 first")
		replaced := func(body string) {
			t.Helper()
			expect(t, c, "GET /", "200 uncached|CC: no-store", "miss 200 uncached")
			redisCommand(t, admin, "BLPOP", "nothing", 0.002) // an overwritten key expires after a millisecond
			expect(t, c, "GET /", "200 "+body+"|CC: max-age=3600|ETag: \"1\"", "miss 200 "+body)
			expect(t, c, "GET /", "", "hit 200 "+body)
			expect(t, c, "GET /kept", "", "hit 200 kept")
		}
		expect(t, c, "PUT /", "204", "bypass 204")
		replaced("second")
		if _, err := c.Purge(t.Context(), NewPurge(Selection{Path: "/"})); (err == nil) != canScan {
			t.Errorf("%q: got %v from the purge", allowed, err)
		}
		replaced("third")
		c.Replay(NewPurge(Selection{Path: "/"}))
		settleRedis(t, c)
		replaced("fourth")
		if c.RedisError() != nil || (c.DeferredPurges() == 0) != canScan {
			t.Errorf("%q: got error %v and %d deferred purges", allowed, c.RedisError(), c.DeferredPurges())
		}

		c.Store("").SetValue(t.Context(), "key", []byte("old"), time.Hour)
		c.Purge(t.Context(), NewPurge(Selection{Key: "key"}))
		if got := c.Store("").Value(t.Context(), "key"); got != nil {
			t.Errorf("%q: got the purged value %q", allowed, got)
		}
		redisCommand(t, admin, "ACL", "SETUSER", o.Username, "+scan")
		if settleRedis(t, c); c.DeferredPurges() != 0 {
			t.Errorf("%q: %d purges are still deferred although SCAN is allowed", allowed, c.DeferredPurges())
		}
	}
}
