package healthprobe

import (
	"bytes"
	"encoding/binary"
)

// targetKey encodes the settings of a target, so that they can be compared. Every plan change does that for
// all targets, and reflection would be too slow. It contains secrets, and is neither stored nor sent.
type targetKey []byte

// SameProbe reports whether o has the same Fingerprint.
func (t Target) SameProbe(o *Target) bool {
	var a, b [512]byte
	return bytes.Equal(targetKey(a[:0]).probe(&t), targetKey(b[:0]).probe(o))
}

// same reports whether o is probed and judged exactly as t is.
func (t Target) same(o *Target) bool {
	var a, b [512]byte
	return bytes.Equal(targetKey(a[:0]).probe(&t).evaluation(&t), targetKey(b[:0]).probe(o).evaluation(o))
}

// probe appends the settings that determine the result of a probe.
func (k targetKey) probe(t *Target) targetKey {
	address := t.Addr.As16()
	k = append(k, address[:]...).texts(t.Addr.Zone(), t.Host).flags(t.EachAddress)
	k = k.numbers(int64(t.Addr.BitLen()), int64(t.Check.Interval), int64(t.Check.Timeout), int64(t.Check.FastInterval))
	k = k.numbers(int64(len(t.Additional))).request(t)
	for i := range t.Additional {
		k = k.request(&t.Additional[i])
	}
	return k
}

// evaluation appends the other settings.
func (k targetKey) evaluation(t *Target) targetKey {
	c := &t.Check
	k = k.texts(string(t.ID), string(t.Location), t.Node, t.Service, string(t.Shared), string(t.HostGroup))
	k = k.flags(c.HoldDown.Off, t.AnyHost)
	k = k.texts(t.Peers).numbers(int64(len(t.Names))).texts(t.Names...)
	k = k.numbers(int64(c.HoldDown.Start), int64(c.HoldDown.Most), int64(c.HoldDown.Memory))
	return k.numbers(int64(c.Tolerated), int64(c.Rise), int64(c.Failback), int64(c.Initial))
}

// request appends the settings that an additional check has too.
func (k targetKey) request(t *Target) targetKey {
	c, chain := &t.Check, t.certificateChain()
	k = k.numbers(int64(c.Protocol), int64(c.Port), int64(c.Verify))
	k = k.numbers(int64(len(c.Headers)), int64(len(c.Ranges)), int64(len(c.Values)), int64(len(c.DNS.Rcodes)), int64(len(chain)))
	k = k.flags(c.Head, c.StatusOnly, c.AllowLegacy, c.Gateway, c.DNS.TCP, t.lacksCertificate())
	k = k.texts(c.Path, c.Host, c.Service, c.ServerName, c.Dialog.Send, c.DNS.Name, c.DNS.Type, t.Roots).texts(c.DNS.Rcodes...)
	k = k.numbers(int64(len(c.OtherHosts))).texts(c.OtherHosts...)
	for _, m := range [...]*BodyMatch{&c.Body, &c.Dialog.Greeting, &c.Dialog.Expect, &c.DNS.Expect} {
		k = k.texts(m.Contains, m.Regex, m.Excludes)
	}
	for _, h := range c.Headers {
		k = k.texts(h.Name, h.Value)
	}
	for _, r := range c.Ranges {
		k = k.numbers(int64(r.Min), int64(r.Max))
	}
	for _, v := range c.Values {
		k = k.texts(v.Reference, v.Text).flags(v.Secret, v.Missing)
	}
	for _, certificate := range chain {
		k = append(k.numbers(int64(len(certificate))), certificate...)
	}
	return k
}

func (k targetKey) numbers(all ...int64) targetKey {
	for _, n := range all {
		k = binary.AppendVarint(k, n)
	}
	return k
}

func (k targetKey) texts(all ...string) targetKey {
	for _, s := range all {
		k = append(binary.AppendUvarint(k, uint64(len(s))), s...)
	}
	return k
}

func (k targetKey) flags(all ...bool) targetKey {
	var bits int64
	for i, set := range all {
		if set {
			bits |= 1 << i
		}
	}
	return k.numbers(bits)
}

// Fingerprint is equal for targets whose probes are identical. It contains secrets.
func (t Target) Fingerprint() string { return string(make(targetKey, 0, 256).probe(&t)) }
