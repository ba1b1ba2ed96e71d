// Package cli tests what users type: the command line, the commands in the manual, the example
// documents, and the scripts that check compatibility with earlier releases.
package cli
