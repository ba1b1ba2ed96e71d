// Package lru provides a map that knows which entry was least recently used. Its owner decides
// when to evict, and can protect entries that are still needed.
//
// Use golang-lru if the oldest entry can always be evicted. It does not fit the other cases,
// because it has to copy all keys to search for an entry.
package lru
