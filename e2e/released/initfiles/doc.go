// Package initfiles checks that a command line of `meridian init` means the same in this build as in
// the latest release. It runs init, loads its files and those that the release wrote with
// the current package configs, and compares the results. The text of the files may therefore change,
// as long as their meaning does not. MERIDIAN_BINARY or -binary selects an existing build.
//
//	testdata/commands.txtar          the command lines by name, with one flag on each line
//	testdata/imported.yaml           the service document for --from
//	testdata/recorded.txtar          the files that the release wrote for each command line
//	testdata/differences.yaml        the only differences that are allowed, with their reasons
//
// # What is compared
//
//   - The names and modes of the files, and the host names and addresses in certificates.
//   - Every exported field of the nodefile.Node of each node file.
//   - Every exported field of the configs.Service, compiled with the gateways that the nodes register.
//   - Helm values, merged over the defaults of the current chart. The chart is not rendered, so each
//     nodeConfig is compiled on top of a minimal node file.
//
// Settings are named after these fields, so renaming a field can require an edit of differences.yaml.
// Both sides are loaded by the same code, so this test does not notice if an unchanged file gets a new
// meaning, for example through a new default. Package traffic checks that.
//
// # Recording
//
// Record all command lines again after adding one, and after a release. This command builds the release
// from its commit, and also accepts the absolute path of a binary:
//
//	go test ./e2e/released/initfiles -record 0.6.0=0234aa85
//
// A recording contains no keys, certificates or comments.
package initfiles
