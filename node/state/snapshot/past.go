package snapshot

import (
	"crypto/rand"
	"slices"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/routing/geo/rtt"
)

// DNSInputs are the inputs of a Generation that affect DNS answers, besides its document.
type DNSInputs struct {
	Version   intent.PlanVersion
	Gateways  []configs.Gateway // those that nodes have registered
	Databases []string          // checksums of the loaded geo databases
	Learned   *rtt.Table        // nil unless the plan routes by it
}

// DNSInputs returns the inputs that g was compiled from.
func (g *Generation) DNSInputs() DNSInputs {
	in := DNSInputs{Version: g.Version, Gateways: g.registered, Learned: g.routes()}
	for _, d := range g.databases {
		if d.SHA256 != "" {
			in.Databases = append(in.Databases, d.SHA256)
		}
	}
	return in
}

// CompilePast compiles a document with earlier inputs and without secrets. The result is only good
// for DNS answers. If the active plan lacks one of the geo databases, its own are used instead.
func (c *Compiler) CompilePast(b *configs.Bundle, in DNSInputs, active *Generation) (*Generation, error) {
	past := &Compiler{
		Atlas: c.Atlas, Log: c.Log, Learned: func() *rtt.Table { return in.Learned }, ReadOnly: true, past: true,
		Node: &nodefile.Node{},
	}
	if c.Node != nil {
		past.Node.DataDir = c.Node.DataDir
	}
	past.SetGateways(in.Gateways)
	now := active.DNSInputs()
	if slices.ContainsFunc(in.Databases, func(sum string) bool { return !slices.Contains(now.Databases, sum) }) {
		in.Databases = now.Databases
	}
	for _, d := range active.databases {
		if slices.Contains(in.Databases, d.SHA256) {
			past.Databases = append(past.Databases, d.Path)
		}
	}
	if !slices.Equal(in.Databases, now.Databases) {
		active = nil // its geo data cannot be reused
	}
	return past.Compile(b, "history", in.Version, active)
}

// compileWithoutSecrets treats all secrets as missing, like a node that has not received them yet.
func compileWithoutSecrets(b *configs.Bundle, registered []configs.Gateway) (*configs.Service, error) {
	return b.Compile(configs.Options{
		Gateways: registered, Secret: func(string) (string, bool) { return rand.Text(), true }, Missing: func(string) bool { return true },
	})
}
