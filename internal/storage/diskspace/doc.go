// Package diskspace lets optional files, such as logs, leave room for more important ones.
package diskspace
