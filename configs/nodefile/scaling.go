package nodefile

import (
	"cmp"
	"path/filepath"
	"strings"
	"time"

	"meridian/configs"
	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/internal/autoscale/driver"
)

// scaling compiles the scaling section. It returns nil if the node runs no scaling
// driver.
func (c *compiler) scaling(dataDir string) *driver.Options {
	d, p := c.doc.Scaling, yamldoc.Top("scaling")
	if d == nil || c.r.HasError(p) {
		return nil
	}
	var given []string
	out := &driver.Options{}
	if d.Kubernetes != nil {
		given, out.Kubernetes = append(given, "kubernetes"), c.kubernetes(d.Kubernetes, p.Key("kubernetes"))
	}
	if d.Webhook != nil {
		given, out.Webhook = append(given, "webhook"), c.webhook(d.Webhook, p.Key("webhook"))
	}
	if d.Command != nil {
		given, out.Command = append(given, "command"), c.command(d.Command, p.Key("command"))
	}
	if d.Process != nil {
		given, out.Process = append(given, "process"), c.process(d.Process, p.Key("process"), dataDir)
	}
	if len(given) != 1 {
		c.r.Fail(p, "must have exactly one of kubernetes, webhook, command and process, but has %s", cmp.Or(strings.Join(given, " and "), "none"))
	}
	if d.Process != nil && c.isChildUnit() {
		return nil
	}
	return out
}

// isChildUnit reports whether another node's process driver started this node. Such a
// node may share the parent's node file, and must not start units itself.
func (c *compiler) isChildUnit() bool {
	if c.env == nil {
		return false
	}
	_, ok := c.env(driver.UnitVariable)
	return ok
}

func (c *compiler) kubernetes(d *KubernetesSection, p *yamldoc.Path) *driver.Kubernetes {
	if d.Context != "" && d.Kubeconfig == "" {
		c.r.Fail(p.Key("context"), "%s cannot be used without kubeconfig", yamldoc.Quote(d.Context))
	}
	for key, name := range map[string]string{"name": d.Name, "namespace": d.Namespace} {
		if name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-.") != "" {
			c.r.Fail(p.Key(key), "%s must contain only lowercase letters, digits, hyphens and dots", yamldoc.Quote(name))
		}
	}
	return &driver.Kubernetes{
		Kind: cmp.Or(d.Kind, "Deployment"), Name: d.Name, Namespace: d.Namespace,
		Kubeconfig: c.file(d.Kubeconfig), Context: d.Context,
		Timeout: c.timeout(d.Timeout, 10*time.Second, 5*time.Minute, p.Key("timeout")),
	}
}

func (c *compiler) webhook(d *WebhookSection, p *yamldoc.Path) *driver.Webhook {
	if d.ServiceURI != "" {
		yamldoc.Parsed(c.r, d.ServiceURI, p.Key("serviceUri"), netparse.ServiceURI)
	}
	return &driver.Webhook{
		URL: d.ServiceURI, Properties: d.Properties, KeyFile: c.file(d.KeyFile),
		Timeout: c.timeout(d.Timeout, configs.WebhookTimeout, 5*time.Minute, p.Key("timeout")),
	}
}

func (c *compiler) command(d *CommandSection, p *yamldoc.Path) *driver.Command {
	return &driver.Command{
		Run: c.program(d.Run, p.Key("run")), Count: c.program(d.Count, p.Key("count")),
		Timeout: c.timeout(d.Timeout, 5*time.Minute, time.Hour, p.Key("timeout")),
	}
}

func (c *compiler) process(d *ProcessSection, p *yamldoc.Path, dataDir string) *driver.Process {
	return &driver.Process{
		Run: c.program(d.Run, p.Key("run")), Dir: cmp.Or(c.file(d.Dir), filepath.Join(dataDir, "units")),
		StopTimeout: c.timeout(d.StopTimeout, 330*time.Second, time.Hour, p.Key("stopTimeout")),
	}
}

// program validates a command line. A program name without a slash is looked up in PATH
// when it runs. A relative path is resolved against the node file.
func (c *compiler) program(run []string, p *yamldoc.Path) []string {
	if run == nil || c.r.HasErrorWithin(p) {
		return nil
	}
	if len(run) == 0 || run[0] == "" {
		c.r.Fail(p, "must list a program and its arguments, such as [/usr/local/bin/scale, gateways]")
		return nil
	}
	if strings.Contains(run[0], "/") {
		run[0] = c.file(run[0])
		if !strings.Contains(run[0], "/") { // the node file is in the working directory
			run[0] = "./" + run[0]
		}
	}
	return run
}
