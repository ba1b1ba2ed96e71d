package driver

import (
	"errors"
	"os/exec"
	"time"
)

// Options configure a driver: exactly one of them is given.
type Options struct {
	Kubernetes *Kubernetes
	Webhook    *Webhook
	Command    *Command
	Process    *Process
}

// Check reads the files that the options name, as New does, and reports what
// cannot be used. Messages have the names of files, never their content.
func (o *Options) Check() error {
	switch {
	case o.Kubernetes != nil:
		_, err := newKubernetes(o.Kubernetes).login()
		return err
	case o.Webhook != nil:
		_, err := webhook{Webhook: o.Webhook}.keys()
		return err
	case o.Command != nil:
		return errors.Join(runnable(o.Command.Run), runnable(o.Command.Count))
	case o.Process != nil:
		return runnable(o.Process.Run)
	}
	return errNothing
}

// runnable reports whether a program, if there is one, can be run.
func runnable(run []string) error {
	if len(run) == 0 {
		return nil
	}
	_, err := exec.LookPath(run[0])
	return err
}

// Kubernetes names the workload whose replicas are units.
type Kubernetes struct {
	Kind       string // Deployment, StatefulSet or ReplicaSet
	Name       string
	Namespace  string        // empty: that of the pod, or of the context
	Kubeconfig string        // a file; empty: the service account of the pod
	Context    string        // of the kubeconfig; empty: the current one
	Timeout    time.Duration // for a request
}

// Webhook configures a web service that receives scaling requests.
type Webhook struct {
	URL        string            // http or https; may hold a secret
	Properties map[string]string // sent as they are
	KeyFile    string            // holds the key that signs requests; empty: they are not signed
	Timeout    time.Duration     // for a request
}

// Command configures a program that executes scaling requests.
type Command struct {
	Run     []string      // the program and its arguments
	Count   []string      // prints the number of units; empty: it is not known
	Timeout time.Duration // for either
}

// Process says what the units on this machine run. The node itself is unit 1.
type Process struct {
	Run         []string      // the program and its arguments
	Dir         string        // directory for logs and for the state that must survive a restart of the node
	StopTimeout time.Duration // how long a unit may take to stop before it is killed
}

// UnitVariable is the environment variable with the number of a unit that is a
// process of this machine.
const UnitVariable = "MERIDIAN_UNIT"
