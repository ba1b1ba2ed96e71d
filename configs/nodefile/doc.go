// Package nodefile reads and validates the node file, which configures one machine. NodeDocument defines
// its keys, and Load compiles them to a Node.
package nodefile
