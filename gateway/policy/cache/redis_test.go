package cache

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/testing/certtest"
	"meridian/internal/testing/porttest"
)

// startRedis starts a server that requires TLS and a password.
func startRedis(t *testing.T) (o RedisOptions, stop func()) {
	if _, err := exec.LookPath("redis-server"); err != nil && os.Getenv("CI") != "true" {
		t.Skip("redis-server is not installed")
	}
	ca, address, file := certtest.NewCA(t, "ca"), porttest.Reserve(t, "127.0.0.1"), filepath.Join(t.TempDir(), "redis.pem")
	if err := os.WriteFile(file, ca.Issue("redis").Bundle(), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("redis-server", "--bind", "127.0.0.1", "--port", "0", "--tls-port", fmt.Sprint(address.Port()), "--save", "",
		"--tls-cert-file", file, "--tls-key-file", file, "--tls-auth-clients", "no", "--requirepass", "right")
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() { cmd.Process.Kill(); cmd.Wait() }
	t.Cleanup(stop)
	for lines, log := bufio.NewScanner(out), ""; !strings.Contains(log, "Ready to accept"); log += lines.Text() + "\n" {
		if !lines.Scan() {
			t.Fatalf("redis-server did not start:\n%s", log)
		}
	}
	return RedisOptions{
		Address: address.String(), KeyPrefix: "test", Timeout: time.Minute,
		Password: func() (string, error) { return "right", nil },
		TLS:      func() (*tls.Config, error) { return &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost"}, nil },
	}, stop
}

func TestRedis(t *testing.T) {
	o, stop := startRedis(t)
	otherService, wrongPassword, untrusted := o, o, o
	otherService.KeyPrefix = "other"
	wrongPassword.Password = func() (string, error) { return "wrong", nil }
	untrusted.TLS = func() (*tls.Config, error) { return &tls.Config{ServerName: "localhost"}, nil }
	a, b, other := newCache(t, Options{Redis: &o}), newCache(t, Options{Redis: &o}), newCache(t, Options{Redis: &otherService})

	expect(t, other, "GET /", "200 other|CC: max-age=3600", "miss 200 other")
	testStore(t, a)
	expect(t, other, "GET /", "", "hit 200 other")

	expect(t, a, "GET /", "200 shared|CC: max-age=3600", "miss 200 shared")
	expect(t, b, "GET /", "", "hit 200 shared")
	for want, o := range map[string]*RedisOptions{"WRONGPASS": &wrongPassword, "unknown authority": &untrusted} {
		c := newCache(t, Options{Redis: o})
		if expect(t, c, "GET /", "200 own", "miss 200 own"); !strings.Contains(fmt.Sprint(c.RedisError()), want) {
			t.Errorf("got error %v; want %s", c.RedisError(), want)
		}
	}
	b.redis.failure.Store(&redisFailure{net.ErrClosed, time.Now().Add(-redisBackoff)})
	if expect(t, b, "DELETE /", "204", "bypass 204"); b.RedisError() != nil {
		t.Errorf("got error %v after the backoff; want none", b.RedisError())
	}
	expect(t, a, "GET /", "200 new", "miss 200 new")

	stop()
	expect(t, a, "GET /", "200 own", "miss 200 own")
	if _, err := a.Purge(t.Context(), NewPurge(Selection{})); err == nil {
		t.Error("a purge succeeded without Redis")
	}
}

func TestUnresponsiveRedisIsSkipped(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var logins atomic.Int64
	c, start := newCache(t, Options{Redis: &RedisOptions{
		Address: l.Addr().String(), Timeout: 20 * time.Millisecond, Password: func() (string, error) { logins.Add(1); return "p", nil },
	}}), time.Now()
	for range 50 {
		expect(t, c, "GET /", "200 own", "miss 200 own")
	}
	if most := 1 + int64(time.Since(start)/redisBackoff); logins.Load() > most || c.RedisError() == nil {
		t.Errorf("got %d attempts and error %v; want at most %d and a timeout", logins.Load(), c.RedisError(), most)
	}
}

func redisCommand(t *testing.T, o RedisOptions, command string, args ...any) {
	t.Helper()
	if _, err := newCache(t, Options{Redis: &o}).redis.send(t.Context(), time.Minute, command, args...); err != nil {
		t.Fatal(err)
	}
}

func TestRedisClosesIdleConnections(t *testing.T) {
	o, _ := startRedis(t)
	c := newCache(t, Options{Redis: &o})
	expect(t, c, "GET /", "200 old", "miss 200 old")
	var release []func() error
	for range redisConnections {
		release = append(release, c.redis.pool.Get().Close)
	}
	for _, f := range release {
		f()
	}
	redisCommand(t, o, "CLIENT", "KILL", "TYPE", "normal")
	expect(t, c, "GET /", "", "hit 200 old")
}

func TestFullRedisIsRead(t *testing.T) {
	o, _ := startRedis(t)
	c := newCache(t, Options{Redis: &o})
	expect(t, c, "GET /a", "200 a", "miss 200 a")
	redisCommand(t, o, "CONFIG", "SET", "maxmemory", 1)
	expect(t, c, "GET /b", "200 b", "miss 200 b")
	expect(t, c, "GET /a", "", "hit 200 a")
}

func TestMissedInvalidationsAreRepeated(t *testing.T) {
	admin, _ := startRedis(t)
	redisCommand(t, admin, "ACL", "SETUSER", "gateway", "on", ">right", "~*", "+@all")
	for i, invalidate := range []func(*Cache){
		func(c *Cache) { expect(t, c, "PUT /", "204", "bypass 204") },
		func(c *Cache) { c.Purge(t.Context(), NewPurge(Selection{API: "api"})) },
		func(c *Cache) { c.Replay(NewPurge(Selection{Path: "/"})) },
		func(c *Cache) {
			expect(t, c, "PUT /", "204", "bypass 204")
			for n := range maxBacklog {
				c.Store("").RemoveValue(t.Context(), fmt.Sprint(n))
			}
		},
	} {
		o := admin
		o.Username, o.Database = "gateway", i
		c := newCache(t, Options{Redis: &o})
		expect(t, c, "GET /", "200 old", "miss 200 old")
		redisCommand(t, admin, "ACL", "SETUSER", "gateway", "off")
		redisCommand(t, admin, "CLIENT", "KILL", "USER", "gateway")
		invalidate(c)
		c.RepeatInvalidations(t.Context())
		redisCommand(t, admin, "ACL", "SETUSER", "gateway", "on")
		c.redis.failure.Store(nil)
		expect(t, c, "GET /", "200 new", "miss 200 new")
		c.RepeatInvalidations(t.Context())
		expect(t, c, "GET /", "200 new", "miss 200 new")
		expect(t, c, "GET /", "", "hit 200 new")
	}
}

func TestNewGatewayDoesNotRepeatPurge(t *testing.T) {
	o, _ := startRedis(t)
	a, b, p := newCache(t, Options{Redis: &o}), newCache(t, Options{Redis: &o}), NewPurge(Selection{})
	a.Purge(t.Context(), p)
	expect(t, a, "GET /", "200 new", "miss 200 new")
	b.Replay(p)
	b.RepeatInvalidations(t.Context())
	expect(t, b, "GET /", "", "hit 200 new")
}
