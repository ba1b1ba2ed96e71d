// Package ballast gives a busy gateway a minimum heap size, so that it collects garbage less often.
//
// Go collects when the heap has doubled, which is many times a second for a small heap under load.
// The ballast is an allocation that is never used. It counts as live, so each cycle has room for that
// much more garbage. Unlike a higher GOGC, it costs no more memory when the live heap suddenly grows.
package ballast
