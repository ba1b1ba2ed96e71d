package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/client"
)

// defaultServers are used when none is given: the socket and the TCP listener
// of a node on this machine.
const defaultServers = "unix:///run/meridian/admin.sock,127.0.0.1:8053"

// adminAccess holds the flags by which verbs reach the admin API of a running node
// and show its answers.
type adminAccess struct {
	servers []string
	timeout time.Duration
	token   string
	file    string // with the token
	tls     client.TLSFiles
	format  string
	query   string
	chosen  func() bool // whether a format was given
}

func (a *adminAccess) addFlags(root *cobra.Command) {
	f := root.PersistentFlags()
	f.StringSliceVar(&a.servers, "server", nil, "admin servers to ask, in turn: host:port, https://host:port or unix:///path (default $MERIDIAN_SERVERS, then "+defaultServers+")")
	f.DurationVar(&a.timeout, "timeout", 10*time.Second, "longest time a call may take; what changes something waits so long for nodes")
	f.StringVar(&a.token, "token", "", "bearer token (default $MERIDIAN_TOKEN)")
	f.StringVar(&a.file, "token-file", "", "file with the bearer token (default $MERIDIAN_TOKEN_FILE)")
	f.StringVar(&a.tls.CA, "tls-ca", "", "PEM file with the certificates that sign https servers' (default: the system's)")
	f.StringVar(&a.tls.Cert, "tls-cert", "", "PEM file with a client certificate, with --tls-key")
	f.StringVar(&a.tls.Key, "tls-key", "", "PEM file with its key")
	f.StringVarP(&a.format, "output", "o", "table", "output format: table, json, yaml, or tsv: values alone, with tabs between them")
	f.StringVar(&a.query, "query", "", "JMESPath expression applied to the result; -o json without another format")
	a.chosen = func() bool { return f.Changed("output") }
	_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"table", "json", "yaml", "tsv"}, cobra.ShellCompDirectiveNoFileComp))
}

// client returns a client of the chosen servers.
func (a *adminAccess) client() (*client.Client, error) {
	servers := a.servers
	if len(servers) == 0 {
		servers = strings.Split(cmp.Or(os.Getenv("MERIDIAN_SERVERS"), defaultServers), ",")
	}
	token, err := a.bearer()
	if err != nil {
		return nil, err
	}
	return client.New(client.Options{Servers: servers, Timeout: a.timeout, Token: token, TLS: a.tls})
}

// bearer returns the token: of the flags, else of the environment. A token
// given directly takes precedence over a file.
func (a *adminAccess) bearer() (string, error) {
	for _, from := range [2]struct{ token, file string }{
		{a.token, a.file},
		{os.Getenv("MERIDIAN_TOKEN"), os.Getenv("MERIDIAN_TOKEN_FILE")},
	} {
		if from.token != "" {
			return from.token, nil
		}
		if from.file != "" {
			return client.ReadToken(from.file)
		}
	}
	return "", nil
}

// with runs a verb with a client.
func (a *adminAccess) with(do func(*cobra.Command, []string, *client.Client) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if err := a.check(); err != nil {
			return err
		}
		c, err := a.client()
		if err != nil {
			return err
		}
		defer c.Close()
		return suggest(cmd, args, c, do(cmd, args, c))
	}
}

// verb is a command that takes the arguments use names: "show NAME" takes one.
func verb(use, short string, run func(*cobra.Command, []string) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: cobra.ExactArgs(strings.Count(use, " ")), RunE: run}
}

// question is a call that reads something from a node.
type question[T any] func(ctx context.Context, c *client.Client, args []string) (T, error)

// noArgument makes a question of a call without arguments; firstArgument of one
// about the object that the first argument names.
func noArgument[T any](call func(*client.Client, context.Context) (T, error)) question[T] {
	return func(ctx context.Context, c *client.Client, _ []string) (T, error) { return call(c, ctx) }
}

func firstArgument[T any](call func(*client.Client, context.Context, string) (T, error)) question[T] {
	return func(ctx context.Context, c *client.Client, args []string) (T, error) { return call(c, ctx, args[0]) }
}

// shows returns the function of a verb that reads one thing; write shows it to
// people.
func shows[T any](a *adminAccess, ask question[T], write func(w io.Writer, found *T)) func(*cobra.Command, []string) error {
	return judges(a, ask, write, func(*T) bool { return true })
}

// judges is shows for a result that may be good or bad, which determines the
// exit code.
func judges[T any](a *adminAccess, ask question[T], write func(w io.Writer, found *T), well func(*T) bool) func(*cobra.Command, []string) error {
	return a.with(func(cmd *cobra.Command, args []string, c *client.Client) error {
		found, err := ask(cmd.Context(), c, args)
		if err != nil {
			return err
		}
		if err := a.show(cmd.OutOrStdout(), found, func(w io.Writer) { write(w, &found) }); err != nil || well(&found) {
			return err
		}
		return exitError(exitRefused)
	})
}

// lists makes cmd a verb that shows the newest of many things.
func lists[T any](a *adminAccess, cmd *cobra.Command, things string, call func(*client.Client, context.Context, int) (T, error), write func(w io.Writer, found *T)) *cobra.Command {
	limit := cmd.Flags().Int("limit", 20, "most "+things+" to list")
	cmd.Args = cobra.NoArgs
	cmd.RunE = shows(a, func(ctx context.Context, c *client.Client, _ []string) (T, error) { return call(c, ctx, *limit) }, write)
	return cmd
}

func (a *adminAccess) check() error {
	switch a.format {
	case "table", "json", "yaml", "tsv":
		return nil
	}
	return fmt.Errorf("output format %q: want table, json, yaml or tsv", a.format)
}
