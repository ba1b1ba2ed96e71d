package policy

import (
	"context"
	"errors"
	"math"
	"time"

	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/expr"
	"meridian/gateway/record"
)

// ReasonCacheRemoval is the context.LastError.Reason of a failed <cache-remove-value>.
const ReasonCacheRemoval = "CacheRemovalFailure"

func cachingTypeAttr() attr {
	return attr{name: "caching-type", want: wantChoice, choices: []string{cache.Internal, cache.External, cache.PreferExternal}}
}

func cacheDurationAttr() attr {
	return attr{name: "duration", required: true, code: true, want: wantNumber, max: math.MaxInt32}
}

// cacheStore returns the store that an element selects, or nil if it cannot be used.
func (r *run) cacheStore(t terms) *cache.Store {
	if r.x.DryRun || r.x.Services == nil || r.x.Services.Cache == nil {
		r.noteCache("not used for a traced request")
		return nil
	}
	s := r.x.Services.Cache.Store(t["caching-type"].constant())
	if s == nil {
		r.noteCache("no external cache is configured")
	}
	return s
}

// resultStore is like cacheStore, for an element that can store a backend's response or replace it. A request
// that tests a location must get that location's result, and other clients must not.
func (r *run) resultStore(ctx context.Context, t terms) *cache.Store {
	if record.Of(ctx).Direct {
		return nil
	}
	return r.cacheStore(t)
}

func (r *run) noteCache(message string) {
	if r.x.Trace != nil {
		r.note("cache: " + message)
	}
}

// typedValue returns the value of a term without converting it to text.
func (t *term) typedValue(r *run) expr.Value {
	if t.program == nil {
		return expr.Text(t.literal)
	}
	value, err := t.program.Eval(&r.x.Context)
	must(err)
	return value
}

// cacheLookupValueKind is <cache-lookup-value>.
func cacheLookupValueKind() kind {
	return kind{
		name: "cache-lookup-value", in: everywhere,
		attributes: []attr{
			{name: "key", required: true, code: true, refers: RefKey},
			{name: "variable-name", required: true, want: wantName},
			{name: "default-value", code: true},
			cachingTypeAttr(),
		},
		compile: func(c *compiler, _ *element, t terms) runner {
			name := t["variable-name"].constant()
			c.flow = func(_ *analysis, s *flowState) *flowState {
				s.variables[name] = nil // unknown
				return s
			}
			return func(ctx context.Context, r *run) error {
				var data []byte
				if key, s := t["key"].text(r), r.cacheStore(t); s != nil {
					data = s.Value(ctx, key)
				}
				if r.x.Trace != nil {
					r.hidden.name(name) // cached values are often tokens
				}
				value, found, err := r.x.DecodeValue(data)
				if found {
					r.store(name, value)
					r.noteCache("hit")
					return nil
				}
				if fallback := t["default-value"]; fallback != nil && err == nil {
					r.store(name, fallback.typedValue(r))
				}
				r.noteCache("miss")
				return err
			}
		},
	}
}

// cacheStoreValueKind is <cache-store-value>.
// Values keep their types in both stores, and each lookup returns a copy. Strings, numbers, Booleans, dates,
// time spans, Guid, Uri, JSON, Jwt, IResponse and collections of these can be stored. Other types fail with
// status 500.
func cacheStoreValueKind() kind {
	duration := cacheDurationAttr()
	duration.min = math.MinInt32 // a duration that is computed from a token's expiry can be negative
	return kind{
		name: "cache-store-value", in: everywhere,
		attributes: []attr{{name: "key", required: true, code: true, refers: RefKey}, {name: "value", required: true, code: true}, duration, cachingTypeAttr()},
		compile: func(_ *compiler, _ *element, t terms) runner {
			return func(ctx context.Context, r *run) error {
				key, ttl := t["key"].text(r), time.Duration(t["duration"].number(r, 0))*time.Second
				data, err := r.x.EncodeValue(t["value"].typedValue(r), cache.MaxBody)
				if _, ok := errors.AsType[*expr.Error](err); ok {
					return err
				} else if err != nil {
					return &valueError{err.Error()}
				}
				if s := r.resultStore(ctx, t); s != nil && s.SetValue(ctx, key, data, ttl) {
					r.noteCache("stored")
				} else {
					r.noteCache("not stored")
				}
				return nil
			}
		},
	}
}

// cacheRemoveValueKind is <cache-remove-value>.
func cacheRemoveValueKind() kind {
	return kind{
		name: "cache-remove-value", in: everywhere,
		attributes: []attr{
			{name: "key", required: true, code: true, refers: RefKey},
			{name: "fail-on-cache-removal-error", code: true, want: wantBool},
			cachingTypeAttr(),
		},
		compile: func(_ *compiler, _ *element, t terms) runner {
			return func(ctx context.Context, r *run) error {
				key, s := t["key"].text(r), r.cacheStore(t)
				switch {
				case s == nil:
				case s.RemoveValue(ctx, key) == nil:
					r.noteCache("removed")
				case t["fail-on-cache-removal-error"].isTrue(r, false):
					return &Failure{Reason: ReasonCacheRemoval, Message: "The value could not be removed because the external cache is unavailable."}
				}
				return nil
			}
		},
	}
}
