package dnsserver

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// CookieSecret is a key of DNS cookies (RFC 9018 §4.4).
type CookieSecret [16]byte

// CookieSecrets are the keys a server accepts. All name servers of a zone share
// them. To roll a key: add the new one to Others on all servers, make it
// Current on all with the old one in Others, remove the old one after an hour.
type CookieSecrets struct {
	Current CookieSecret
	Others  []CookieSecret // at most 4
}

const (
	clientCookieSize = 8
	serverCookieSize = 16
	cookieSize       = clientCookieSize + serverCookieSize

	cookieMaxAge = 3600 // seconds (RFC 9018 §4.3)
	cookieFuture = 300
	cookieRenew  = 1800
)

// cookieHash computes a cookie's hash. cookie[:16] holds the client cookie, version,
// reserved bytes and timestamp (RFC 9018 §4.4).
func cookieHash(secret *CookieSecret, cookie []byte, client netip.Addr) uint64 {
	input := append(make([]byte, 0, 16+16), cookie[:16]...)
	input, _ = client.WithZone("").AppendBinary(input) // never fails
	return sipHash24((*[16]byte)(secret), input)
}

// makeCookie returns the cookie for a client at now, in seconds since 1970.
func (s *CookieSecrets) makeCookie(clientPart []byte, client netip.Addr, now uint32) (cookie [cookieSize]byte) {
	copy(cookie[:], clientPart[:clientCookieSize])
	cookie[8] = 1 // version
	binary.BigEndian.PutUint32(cookie[12:], now)
	binary.LittleEndian.PutUint64(cookie[16:], cookieHash(&s.Current, cookie[:], client))
	return cookie
}

// check reports whether the cookie option data contains a valid server cookie for this
// client, neither expired nor from the future, and whether that cookie is recent enough
// to reuse.
func (s *CookieSecrets) check(option []byte, client netip.Addr, now uint32) (valid, fresh bool) {
	if len(option) != cookieSize || option[8] != 1 {
		return false, false
	}
	age := int32(now - binary.BigEndian.Uint32(option[12:])) // serial arithmetic (RFC 1982)
	if age > cookieMaxAge || age < -cookieFuture {
		return false, false
	}
	hash := binary.LittleEndian.Uint64(option[16:])
	if hash == cookieHash(&s.Current, option, client) {
		return true, age <= cookieRenew
	}
	for i := range s.Others {
		if hash == cookieHash(&s.Others[i], option, client) {
			return true, false
		}
	}
	return false, false
}

// sipState is the state of SipHash (Aumasson, Bernstein: "SipHash: a fast
// short-input PRF", 2012).
type sipState struct{ v0, v1, v2, v3 uint64 }

func (s *sipState) round() {
	s.v0 += s.v1
	s.v2 += s.v3
	s.v1 = bits.RotateLeft64(s.v1, 13) ^ s.v0
	s.v3 = bits.RotateLeft64(s.v3, 16) ^ s.v2
	s.v0 = bits.RotateLeft64(s.v0, 32)
	s.v2 += s.v1
	s.v0 += s.v3
	s.v1 = bits.RotateLeft64(s.v1, 17) ^ s.v2
	s.v3 = bits.RotateLeft64(s.v3, 21) ^ s.v0
	s.v2 = bits.RotateLeft64(s.v2, 32)
}

func (s *sipState) word(m uint64) {
	s.v3 ^= m
	s.round()
	s.round()
	s.v0 ^= m
}

// sipHash24 returns SipHash-2-4 of data under key.
func sipHash24(key *[16]byte, data []byte) uint64 {
	k0, k1 := binary.LittleEndian.Uint64(key[:8]), binary.LittleEndian.Uint64(key[8:])
	s := sipState{
		k0 ^ 0x736f6d6570736575, k1 ^ 0x646f72616e646f6d,
		k0 ^ 0x6c7967656e657261, k1 ^ 0x7465646279746573,
	}
	last := uint64(len(data)) << 56
	for ; len(data) >= 8; data = data[8:] {
		s.word(binary.LittleEndian.Uint64(data))
	}
	for i, c := range data {
		last |= uint64(c) << (8 * i)
	}
	s.word(last)
	s.v2 ^= 0xff
	for range 4 {
		s.round()
	}
	return s.v0 ^ s.v1 ^ s.v2 ^ s.v3
}
