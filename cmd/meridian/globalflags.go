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
	"meridian/cmd/meridian/login"
	"meridian/cmd/meridian/output"
)

// defaultServers are the admin sockets and TCP address of a node on this machine. They
// are used if neither --server nor MERIDIAN_SERVERS is set.
const defaultServers = "unix:///run/meridian/admin.sock,unix://" + defaultDataDir + "/admin.sock,127.0.0.1:8053"

// globalFlags holds the flags that all commands share: how to reach the admin API, and
// how to format the output.
type globalFlags struct {
	servers     []string
	timeout     time.Duration
	credentials client.Credentials
	tls         client.TLSFiles
	format      string
	query       string
	formatSet   func() bool // reports whether --output was set
}

func (a *globalFlags) addFlags(root *cobra.Command) {
	f := root.PersistentFlags()
	f.StringSliceVar(&a.servers, "server", nil,
		"admin API addresses to try in order, as host:port, https://host:port or unix:///path "+
			"(default $MERIDIAN_SERVERS, or else "+strings.ReplaceAll(defaultServers, ",", ", ")+")")
	a.timeout = 10 * time.Second
	f.Var((*durationFlag)(&a.timeout), "timeout", "request timeout; also how long a change waits for nodes to apply it")
	f.StringVar(&a.credentials.Token, "token", "", "bearer token for the admin API (default $MERIDIAN_TOKEN)")
	f.StringVar(&a.credentials.TokenFile, "token-file", "", "file that contains the bearer token (default $MERIDIAN_TOKEN_FILE)")
	f.StringVar(&a.tls.CA, "tls-ca", "", "PEM file with the CA certificates used to verify the server (default $MERIDIAN_TLS_CA, or else the system's CAs)")
	f.StringVar(&a.tls.Cert, "tls-cert", "", "PEM file with a client certificate; requires --tls-key (default $MERIDIAN_TLS_CERT)")
	f.StringVar(&a.tls.Key, "tls-key", "", "PEM file with the private key of the client certificate (default $MERIDIAN_TLS_KEY)")
	f.StringVarP(&a.format, "output", "o", "table", "output format: table, json, yaml, or tsv for tab-separated values without a header")
	f.StringVar(&a.query, "query", "", "JMESPath expression to filter the result; implies -o json unless -o is set")
	root.PersistentPreRunE = func(*cobra.Command, []string) error { return a.validate() }
	a.formatSet = func() bool { return f.Changed("output") }
	_ = root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"table", "json", "yaml", "tsv"}, cobra.ShellCompDirectiveNoFileComp))
}

// client returns an admin API client for the configured servers. Without other credentials, it uses the
// session of meridian login.
func (a *globalFlags) client() (*client.Client, error) {
	o := a.clientOptions()
	if err := a.credentials.OrEnvironment().Apply(&o); err != nil {
		return nil, err
	}
	if o.Token == "" && o.TLS.Cert == "" {
		session := login.Load().Find(o)
		o.Token, o.SignedInAt = session.Token, session.Servers
	}
	return client.New(o)
}

// clientOptions returns the options of a client without a bearer token.
func (a *globalFlags) clientOptions() client.Options {
	files := a.tls
	files.CA = cmp.Or(files.CA, os.Getenv("MERIDIAN_TLS_CA"))
	if files.Cert == "" && files.Key == "" {
		files.Cert, files.Key = os.Getenv("MERIDIAN_TLS_CERT"), os.Getenv("MERIDIAN_TLS_KEY")
	}
	return client.Options{Servers: a.serverList(), Timeout: a.timeout, TLS: files}
}

func (a *globalFlags) serverList() []string {
	if len(a.servers) > 0 {
		return a.servers
	}
	return strings.Split(cmp.Or(os.Getenv("MERIDIAN_SERVERS"), defaultServers), ",")
}

// withClient returns a RunE function that calls do with an admin API client.
func (a *globalFlags) withClient(do func(*cobra.Command, []string, *client.Client) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		c, err := a.client()
		if err != nil {
			return err
		}
		defer c.Close()
		return suggestName(cmd, args, c, do(cmd, args, c))
	}
}

// command returns a command that takes the arguments which use names before any flags. For example,
// "show NAME" requires one, and "diff [FROM [TO]]" accepts up to two.
func command(use string) *cobra.Command {
	arguments, _, _ := strings.Cut(use, " --")
	all, optional := strings.Count(arguments, " "), strings.Count(arguments, " [")
	return &cobra.Command{Use: use, Args: cobra.RangeArgs(all-optional, all)}
}

// subcommand is like command, and also sets the function to run.
func subcommand(use string, run func(*cobra.Command, []string) error) *cobra.Command {
	cmd := command(use)
	cmd.RunE = run
	return cmd
}

// group returns a command that only has subcommands.
func group(name string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name}
	cmd.AddCommand(commands...)
	return cmd
}

// fetchFunc reads something from a node, given the arguments of a command.
type fetchFunc[T any] func(ctx context.Context, c *client.Client, args []string) (T, error)

// noArgument adapts a client method without arguments to a fetchFunc. firstArgument
// does the same for a method that takes a name, and passes it the command's first
// argument.
func noArgument[T any](call func(*client.Client, context.Context) (T, error)) fetchFunc[T] {
	return func(ctx context.Context, c *client.Client, _ []string) (T, error) { return call(c, ctx) }
}

func firstArgument[T any](call func(*client.Client, context.Context, string) (T, error)) fetchFunc[T] {
	return func(ctx context.Context, c *client.Client, args []string) (T, error) { return call(c, ctx, args[0]) }
}

// runQuery returns the RunE function of a read-only command. write formats the result
// as human-readable text.
func runQuery[T any](a *globalFlags, fetch fetchFunc[T], write func(w io.Writer, found *T)) func(*cobra.Command, []string) error {
	return runCheck(a, fetch, write, func(*T) bool { return true })
}

// runCheck is like runQuery, but the command exits 1 unless passed returns true for the
// result.
func runCheck[T any](a *globalFlags, fetch fetchFunc[T], write func(w io.Writer, found *T), passed func(*T) bool) func(*cobra.Command, []string) error {
	return a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		found, err := fetch(cmd.Context(), c, args)
		if err != nil {
			return err
		}
		defer noteIfMore(cmd.ErrOrStderr(), found)
		if err := a.show(cmd.OutOrStdout(), found, func(w io.Writer) { write(w, &found) }); err != nil || passed(&found) {
			return err
		}
		return exitError(exitRefused)
	})
}

// noteIfMore tells the user if result is only a part of a log.
func noteIfMore(w io.Writer, result any) {
	if page, ok := result.(interface{ HasMore() bool }); ok && page.HasMore() {
		fmt.Fprintln(w, "note: there are more entries than --limit")
	}
}

// listCommand makes cmd list the most recent items, and gives it a --limit flag.
func listCommand[T any](a *globalFlags, cmd *cobra.Command, things string, call func(*client.Client, context.Context, int) (T, error), write func(w io.Writer, found *T)) *cobra.Command {
	limit := cmd.Flags().Int("limit", 20, "maximum number of "+things+" to list")
	cmd.Args = cobra.NoArgs
	cmd.RunE = runQuery(a, func(ctx context.Context, c *client.Client, _ []string) (T, error) { return call(c, ctx, *limit) }, write)
	return cmd
}

func (a *globalFlags) validate() error {
	switch a.format {
	case "table", "json", "yaml", "tsv":
		return nil
	}
	return fmt.Errorf("unknown output format %q; must be table, json, yaml or tsv", a.format)
}

// ifFlag returns a RunE function that runs one of two others, depending on a boolean
// flag.
func ifFlag(flag *bool, set, unset func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if *flag {
			return set(cmd, args)
		}
		return unset(cmd, args)
	}
}

// structuredOutput reports whether the output is JSON, YAML or a query result, rather
// than the command's own text.
func (a *globalFlags) structuredOutput() bool {
	return a.query != "" || a.format == "json" || a.format == "yaml"
}

// show writes result in the format selected by --output and --query.
func (a *globalFlags) show(w io.Writer, result any, table func(io.Writer)) error {
	format := a.format
	if a.query != "" && !a.formatSet() {
		format = "json"
	}
	return output.Show(w, format, a.query, result, table)
}
