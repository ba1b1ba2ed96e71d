//go:build !race

package integration

// manyNodes is the number of nodes that TestManyNodes starts.
const manyNodes = 20

// reloads is the number of reloads in TestReloadStorm.
const reloads = 100
