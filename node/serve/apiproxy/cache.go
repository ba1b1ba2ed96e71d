package apiproxy

import (
	"crypto/tls"
	"fmt"
	"os"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/gateway/policy/cache"
	"meridian/internal/catalogue"
	"meridian/internal/certfile"
)

// cacheOptions converts gateway.cache in the node file.
func (s *Server) cacheOptions() cache.Options {
	o := cache.Options{Size: s.opts.Config.CacheSize}
	if available := s.opts.AvailableMemory; o.Size == 0 && available > 0 {
		o.Size = int64(min(max(available/16, 8<<20), 64<<20))
	}
	c := s.opts.Config.Redis
	if c == nil {
		return o
	}
	o.Redis = &cache.RedisOptions{
		Address: c.Address, Database: c.Database, KeyPrefix: c.KeyPrefix, Timeout: time.Duration(c.Timeout),
		Username: c.Username, Password: s.redisPassword,
	}
	if c.TLS {
		o.Redis.TLS = s.redisTLS
	}
	return o
}

func (s *Server) redisPassword() (string, error) {
	switch c := s.opts.Config.Redis; {
	case c.PasswordFile != "":
		data, err := os.ReadFile(c.PasswordFile)
		password := strings.TrimRight(string(data), "\r\n")
		s.opts.Redactor.Learn(c.PasswordFile, password)
		return password, err
	case c.PasswordSecret != "":
		value, ok := s.opts.Secret(c.PasswordSecret)
		if !ok {
			return "", fmt.Errorf("secret %q is not set", c.PasswordSecret)
		}
		return value, nil
	}
	return "", nil
}

func (s *Server) redisTLS() (*tls.Config, error) {
	file, config := s.opts.Config.Redis.CAFile, &tls.Config{MinVersion: tls.VersionTLS12}
	if file == "" {
		return config, nil
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if config.RootCAs, err = certfile.Pool(data); err != nil {
		return nil, fmt.Errorf("reading %s: %w", file, err)
	}
	return config, nil
}

// cacheProblems reports a failing external cache.
func (s *Server) cacheProblems() []api.Problem {
	if err := s.pipeline.Cache().RedisError(); err != nil {
		return []api.Problem{api.NewProblem(catalogue.CacheUnavailable, "cache",
			"Redis at %s is unavailable, so every lookup in the external cache is a miss: %v", s.opts.Config.Redis.Address, err)}
	}
	if n := s.pipeline.Cache().DeferredPurges(); n > 0 {
		return []api.Problem{api.NewProblem(catalogue.CachePurgeDeferred, "cache",
			"Redis at %s does not allow this gateway to run SCAN, so the entries of %s are removed only when "+
				"they are next requested. Add +scan to the ACL of its user", s.opts.Config.Redis.Address, api.Counted(n, "purge"))}
	}
	return nil
}

// ReplayPurges applies the purges that this gateway has missed.
func (s *Server) ReplayPurges() {
	for _, p := range s.opts.MissedPurges() {
		s.pipeline.Cache().Replay(p)
	}
}
