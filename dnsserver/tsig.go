package dnsserver

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"meridian/internal/network/dnswire"
)

// fudge is the number of seconds by which clocks may differ (RFC 8945 §10).
const fudge = 300

// verify checks the signature of a message (RFC 8945 §5.2). It returns the key, and
// the TSIG error if the signature is not valid.
// Several clients default to HMAC-MD5 or HMAC-SHA1, which are refused, so the error names the alternatives.
func (v *View) verify(msg []byte, signature *dns.TSIG) (Key, *refusal) {
	algorithm := dns.CanonicalName(signature.Algorithm)
	if !slices.Contains([]string{dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512}, algorithm) {
		return Key{}, refused(dns.RcodeBadKey,
			"TSIG algorithm %.64s is not supported; configure the client to use hmac-sha256, hmac-sha384 or hmac-sha512 with the same key",
			strings.TrimSuffix(algorithm, "."))
	}
	name, err := dnswire.ParseName(signature.Hdr.Name)
	at := slices.IndexFunc(v.content.Keys, func(k Key) bool { return k.Name == name })
	if err != nil || at < 0 {
		return Key{}, refused(dns.RcodeBadKey, "the plan has no key with this name under updates")
	}
	key := v.content.Keys[at]
	if key.Secret == "" {
		return key, refused(dns.RcodeBadKey, "this node cannot read the secret of the key; check node.secretsKeyFile")
	}
	switch err := dns.TsigVerify(slices.Clone(msg), key.Secret, "", false); {
	case errors.Is(err, dns.ErrTime):
		return key, refused(dns.RcodeBadTime, "the message was signed at %s, more than %d seconds from this node's time; check both clocks",
			time.Unix(int64(signature.TimeSigned), 0).UTC().Format(time.RFC3339), signature.Fudge) //nolint:gosec // 48 bits
	case err != nil:
		return key, refused(dns.RcodeBadSig, "the signature does not match; check that the client has the same secret")
	}
	return key, nil
}

// signReply signs the reply to a signed query (RFC 8945 §5.3). nsupdate sends one
// to find the zone, so a wrong key usually shows up here and not in an update.
func (x *exchange) signReply(msg, reply []byte) []byte {
	var asked, answer dns.Msg
	if asked.Unpack(msg) != nil || asked.IsTsig() == nil || dnswire.Unpack(&answer, reply) != nil {
		return reply
	}
	answer.Compress = true
	signature := asked.IsTsig()
	key, invalid := x.view.verify(msg, signature)
	if invalid != nil {
		x.worker.server.logUnverified(x.peer, signature, invalid)
	}
	if signed := sign(msg, signature, &answer, key, invalid); len(signed) <= x.limit {
		return signed
	}
	answer.Answer, answer.Ns, answer.Extra, answer.Truncated = nil, nil, nil, true
	return sign(msg, signature, &answer, key, invalid)
}

// sign packs and signs the answer to a signed message. key and invalid are the
// results of verify. If the signature was invalid, the answer reports only that.
func sign(msg []byte, signature *dns.TSIG, answer *dns.Msg, key Key, invalid *refusal) []byte {
	own := replySignature(answer.Id, signature)
	if invalid != nil {
		own.Error = uint16(invalid.code) //nolint:gosec // a TSIG error
		answer.Rcode, answer.Answer, answer.Ns, answer.Extra = dns.RcodeNotAuth, nil, nil, nil
	}
	if own.Error == dns.RcodeBadTime { // with the client's time, and ours beside it (RFC 8945 §5.2.3)
		own.OtherLen, own.OtherData = 6, hex.EncodeToString(binary.BigEndian.AppendUint64(nil, own.TimeSigned)[2:])
		own.TimeSigned = signature.TimeSigned
	}
	answer.Extra = append(answer.Extra, own)
	var reply []byte
	var err error
	if own.Error == dns.RcodeBadKey || own.Error == dns.RcodeBadSig { // these are not signed (RFC 8945 §5.3.2)
		reply, err = answer.Pack()
	} else {
		reply, _, err = dns.TsigGenerate(answer, key.Secret, signature.MAC, false)
	}
	if err != nil {
		return bareReply(msg, dns.RcodeServerFailure)
	}
	return reply
}

// replySignature is the signature of a reply, before it is made.
func replySignature(id uint16, asked *dns.TSIG) *dns.TSIG {
	return &dns.TSIG{
		Hdr:       dns.RR_Header{Name: asked.Hdr.Name, Rrtype: dns.TypeTSIG, Class: dns.ClassANY},
		Algorithm: asked.Algorithm, TimeSigned: uint64(time.Now().Unix()), Fudge: fudge, OrigId: id, //nolint:gosec // after 1970
	}
}
