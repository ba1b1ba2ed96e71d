//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"meridian/e2e/bench/rig"
)

// unlimitedBudget is the maximum of dns.signaturesPerSecond.
const unlimitedBudget = 10_000_000

// signingPeers returns the servers with signed zones. Each has one ECDSA P-256 key.
func signingPeers() []peer {
	return []peer{meridianSigned(unlimitedBudget), knotOnline(), knotPresigned(), powerdnsGeoSigned(), powerdnsSigned()}
}

func meridianSigned(budget int) peer {
	p := meridian()
	p.means = map[string]string{"performance": p.means["performance"], "signed": "cached signatures", "denial": "compact denial"}
	p.prepare = func(s setup) ([]string, error) {
		return prepareMeridian(s, fmt.Sprintf("rateLimit: {enabled: false}, signaturesPerSecond: %d", budget), "dnssec: {enabled: true}\n")
	}
	return p
}

func knotOnline() peer {
	p := knotSigned("mod-onlinesign:\n  - id: online\n    policy: bench\n", "    module: mod-onlinesign/online\n")
	p.Name, p.means["signed"], p.means["denial"] = "knot-online", "mod-geoip and mod-onlinesign", "mod-onlinesign"
	return p
}

// knotPresigned signs the zone and the answers of the geoip module when it loads them.
func knotPresigned() peer {
	p := knotSigned("", "    dnssec-signing: on\n    dnssec-policy: bench\n")
	p.Name, p.means["signed"], p.means["denial"] = "knot-presigned", "mod-geoip, signed at startup", "NSEC chain, signed at startup"
	return p
}

// knotSigned creates the key before Knot starts, because the geoip module needs it
// before the zone is loaded.
func knotSigned(sections, zoneOptions string) peer {
	const policy = "policy:\n  - id: bench\n    manual: on\n    single-type-signing: on\n    algorithm: ecdsap256sha256\n"
	p := knot()
	p.means = map[string]string{"performance": p.means["performance"]}
	p.zones = map[string]string{"performance": geoZone, "signed": geoZone, "denial": geoZone}
	p.prepare = func(s setup) ([]string, error) {
		argv, err := prepareKnot(s, policy+sections, zoneOptions)
		if err != nil {
			return nil, err
		}
		return argv, runTool("keymgr", "-c", s.Dir+"/knot.conf", geoZone, "generate", "algorithm=ecdsap256sha256", "ksk=yes", "zsk=yes")
	}
	return p
}

func powerdnsGeoSigned() peer {
	p := powerdnsGeo()
	p.means["signed"], p.means["denial"] = "geoip backend, cached signatures", "geoip backend, narrow NSEC3"
	p.prepare = func(s setup) ([]string, error) {
		argv, err := preparePowerDNSGeo(s)
		if err != nil {
			return nil, err
		}
		return argv, signPowerDNS(s, "geoip-dnssec-keydir="+s.Dir)
	}
	return p
}

// powerdnsSigned does not steer. It has PowerDNS's cheapest denials, because random
// names share the NSEC records of the zone and their cached signatures.
func powerdnsSigned() peer {
	p := powerdns()
	p.means = map[string]string{"denial": "bind backend, NSEC chain, cached signatures"}
	p.prepare = func(s setup) ([]string, error) {
		argv, err := preparePowerDNS(s)
		if err != nil {
			return nil, err
		}
		keys := filepath.Join(s.Dir, "keys.db")
		if err := runTool("pdnsutil", "--config-dir="+s.Dir, "create-bind-db", keys); err != nil {
			return nil, err
		}
		return argv, signPowerDNS(s, "bind-dnssec-db="+keys)
	}
	return p
}

// signPowerDNS adds the setting for a key store to the configuration, and creates a key.
// It turns off the packet and query caches, because the queries do not repeat and
// both backends are in memory. The signature cache stays on.
func signPowerDNS(s setup, keyStore string) error {
	config, err := os.ReadFile(filepath.Join(s.Dir, "pdns.conf"))
	if err != nil {
		return err
	}
	if err := s.Write("pdns.conf", string(config)+keyStore+"\ncache-ttl=0\nquery-cache-ttl=0\nnegquery-cache-ttl=0\n"); err != nil {
		return err
	}
	return runTool("pdnsutil", "--config-dir="+s.Dir, "add-zone-key", zone, "ksk", "active", "ecdsa256")
}

func runTool(name string, args ...string) error {
	path := rig.Program{File: name}.Locate("")
	if path == "" {
		return fmt.Errorf("%s is not installed", name)
	}
	if out, err := exec.Command(path, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("running %s: %w: %s", name, err, out)
	}
	return nil
}
