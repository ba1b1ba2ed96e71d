package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/cmd/meridian/output"
	"meridian/internal/text/textfile"
)

// maxSecret is the size limit of a secret, in bytes.
const maxSecret = 32 << 10

func newSecret(a *globalFlags) *cobra.Command {
	return group("secret",
		subcommand("list", runQuery(a, noArgument((*client.Client).Secrets), writeSecrets)),
		newSecretSet(a),
		generating(a, command("rotate NAME"), mutateNamed((*client.Client).RotateSecret),
			func(c *api.Change) string { return c.Clear }),
		a.mutation(command("rollback NAME"),
			mutateNamed((*client.Client).RollbackSecret)),
		a.mutation(command("delete NAME"), mutateNamed((*client.Client).DeleteSecret)),
	)
}

func writeSecrets(w io.Writer, all *api.Secrets) {
	output.Table(w, []any{"SECRET", "KIND", "VERSION", "FINGERPRINT", "CREATED", "BY", "USED BY"}, all.Secrets, func(s *api.Secret) []any {
		return []any{s.Name, s.Kind, s.Version, s.Fingerprint, formatTime(&s.Created), s.By, orDash(strings.Join(s.Used, " "))}
	})
}

// generating is like mutation, for a change that generates a secret. Only the secret goes to
// standard output, so that it can be redirected to a file.
func generating[T interface{ Ordered() api.Change }](
	a *globalFlags, cmd *cobra.Command, send sendFunc[T], secretOf func(*T) string,
) *cobra.Command {
	o := &mutationFlags{}
	o.addFlags(cmd)
	cmd.RunE = a.withClient(func(cmd *cobra.Command, args []string, c *client.Client) error {
		result, err := send(cmd.Context(), c, args, o.terms(a))
		if err != nil {
			return err
		}
		change := result.Ordered()
		err = a.show(cmd.OutOrStdout(), result, func(w io.Writer) {
			writeChange(cmd.ErrOrStderr(), &change)
			printIfSet(w, "%s\n", secretOf(&result))
		})
		return cmp.Or(err, incomplete(&change))
	})
	return cmd
}

func newSecretSet(a *globalFlags) *cobra.Command {
	var file string
	var binary bool
	cmd := &cobra.Command{Use: "set NAME < FILE", Args: cobra.ExactArgs(1)}
	cmd.Flags().StringVar(&file, "file", "", "read the value from this file instead of standard input")
	cmd.Flags().BoolVar(&binary, "binary", false, "store the input unchanged, including a final line break or byte-order mark")
	return a.mutation(cmd, func(ctx context.Context, c *client.Client, args []string, t api.ChangeOptions) (api.Change, error) {
		value, err := readSecret(cmd.InOrStdin(), file)
		if err != nil {
			return api.Change{}, err
		}
		if !binary {
			var note string
			if value, note = secretText(value); note != "" {
				fmt.Fprintf(cmd.ErrOrStderr(), "secret %s: %s\n", args[0], note)
			}
		}
		if n := len(value); n < 1 || n > maxSecret {
			return api.Change{}, fmt.Errorf("the secret must be between 1 and %[2]d bytes long, but %[1]d bytes were read", n, maxSecret)
		}
		return c.SetSecret(ctx, args[0], value, t)
	})
}

// readSecret reads the named file, or in if file is empty.
func readSecret(in io.Reader, file string) (data []byte, err error) {
	if file != "" {
		var f *os.File
		if f, err = os.Open(file); err != nil {
			return nil, fmt.Errorf("reading secret: %w", err)
		}
		defer func() { _ = f.Close() }() // read only
		in = f
	}
	if data, err = io.ReadAll(io.LimitReader(in, 2*maxSecret+6)); err != nil { // leave room for UTF-16 with a byte-order mark and CRLF
		return nil, fmt.Errorf("reading secret: %w", err)
	}
	return data, nil
}

// secretText normalizes data if it is text, and returns it unchanged if it is binary.
// The note explains any treatment that the user may not expect.
func secretText(data []byte) (value []byte, note string) {
	isControl := func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r) }
	text, err := textfile.Decode(data)
	if err != nil || !utf8.Valid(text) || bytes.ContainsFunc(text, isControl) {
		return data, fmt.Sprintf("the input is not Unicode text, so all %d bytes are stored unchanged", len(data))
	}
	if !bytes.Equal(text, data) {
		note = "the input has a byte-order mark, so it is stored as UTF-8 without it (use --binary to keep it)"
	}
	return bytes.TrimSuffix(bytes.TrimSuffix(text, []byte("\n")), []byte("\r")), note
}
