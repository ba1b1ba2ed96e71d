//go:build linux

package disaster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// databaseKind says whether the first two regions have PostgreSQL servers, and what promotes the replica.
type databaseKind int

const (
	noDatabase databaseKind = iota
	promotedByHand
	promotedByPatroni
)

// postgresConfig is shared by both servers. Log lines begin with the Unix time.
const postgresConfig = `
listen_addresses = '*'
unix_socket_directories = ''
shared_buffers = 4MB
dynamic_shared_memory_type = sysv
fsync = off
wal_keep_size = 64MB
wal_log_hints = on
log_line_prefix = '%n '
`

// patroniConfig takes the name and the address of a region, the address of etcd, and the server's directory.
const patroniConfig = `
scope: orders
name: %[1]s
restapi: {listen: "0.0.0.0:8008", connect_address: "%[2]s:8008"}
etcd3: {host: "%[3]s:2379"}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5, postgresql: {use_pg_rewind: true}}
postgresql:
  listen: "127.0.0.1,%[2]s:5432"
  connect_address: "%[2]s:5432"
  data_dir: %[4]s/data
  pgpass: %[4]s/pgpass
  basebackup: [no-sync, {checkpoint: fast}]
  authentication: {superuser: {username: postgres}, replication: {username: postgres}}
`

// database is a PostgreSQL server on the network of a region's application.
type database struct {
	kind     databaseKind
	region   *region
	dir      string
	programs string // the directory with PostgreSQL's programs
	// machine holds a PID namespace. Killing it ends all processes of the server, as a power cut does.
	machine *hosttest.Process
}

// startDatabases starts a primary in the first region, and an asynchronous replica in the second.
func (c *cluster) startDatabases(t *testing.T) {
	primary, replica := c.newDatabase(t, c.regions[0]), c.newDatabase(t, c.regions[1])
	primary.run(t, "initdb", "--no-sync", "--auth=trust", "--username=postgres", "--wal-segsize=1")
	hosttest.Write(t, primary.dir+"/data", "postgresql.conf", postgresConfig,
		"pg_hba.conf", "host all,replication all all trust\n")
	if c.database == promotedByPatroni {
		c.startEtcd(t)
	}
	primary.start(t)
	primary.await(t, "SELECT NOT pg_is_in_recovery()")
	primary.run(t, "psql", "-Xc", "CREATE TABLE orders (id bigint)")
	if c.database == promotedByHand {
		replica.copyFrom(t, primary)
	}
	replica.start(t)
	replica.awaitStreaming(t)
}

func (c *cluster) newDatabase(t *testing.T, r *region) *database {
	hosttest.Need(t, "unshare", "nsenter", "setpriv")
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) == 0 {
		hosttest.Missing(t, "initdb of PostgreSQL")
	}
	d := &database{kind: c.database, region: r, dir: hosttest.Folder(t), programs: filepath.Dir(found[len(found)-1])}
	hosttest.Write(t, d.dir, "log", "")
	hosttest.Run(t, "chown", "-R", "nobody", d.dir) // PostgreSQL refuses to run as root
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the database in %s logged:\n%s", r.name, hosttest.Tail(hosttest.Read(t, d.dir+"/log")))
		}
	})
	d.powerOn(t)
	r.database = d
	return d
}

// startEtcd starts Patroni's store outside both regions.
func (c *cluster) startEtcd(t *testing.T) {
	hosttest.Need(t, "etcd", "patroni", "patronictl")
	const url = "http://" + backboneAddress + ":2379"
	etcd := hosttest.Start(t, nil, c.internet.Command("etcd", "--data-dir", c.dir+"/etcd",
		"--listen-client-urls", url, "--advertise-client-urls", url)...)
	etcd.Says(t, startTime, "ready to serve client requests")
}

// addPrimaryChecks makes the profile follow Patroni. Only a region's own nodes can reach its check.
func (c *cluster) addPrimaryChecks(t *testing.T, dir string) {
	const method = "    trafficRoutingMethod: Priority\n"
	const endpoint = `      - name: %s
        location: %[1]s
        primaryCheck: http://%s:8008/primary
`
	profile := method + "    endpoints:\n"
	for _, r := range c.regions {
		profile += fmt.Sprintf(endpoint, r.name, r.backend.Addr())
	}
	hosttest.Write(t, dir, "service.yaml", replace(t, hosttest.Read(t, dir+"/service.yaml"), method, profile))
}

// powerOn starts the machine. Its shell reaps the daemons that exit.
func (d *database) powerOn(t *testing.T) {
	d.machine = hosttest.Start(t, nil, d.region.router.Command(
		"unshare", "--pid", "--ipc", "--mount-proc", "--kill-child", "sh", "-c", "echo on; sleep infinity & wait")...)
	d.machine.Says(t, startTime, "on\n")
	os.Remove(d.dir + "/data/postmaster.pid") // a new process could have the same ID
}

// command returns a command line that runs on the machine, as the owner of the database.
func (d *database) command(args ...string) []string {
	pid := strconv.Itoa(d.machine.Cmd.Process.Pid)
	return append([]string{
		"nsenter", "--target", pid, "--net", "--ipc", "--mount", "--pid=/proc/" + pid + "/ns/pid_for_children",
		"setpriv", "--reuid=nobody", "--clear-groups",
		"env", "-i", "-C", d.dir, "PATH=" + d.programs + ":" + os.Getenv("PATH"), "HOME=" + d.dir,
		"PGDATA=data", "PGHOST=127.0.0.1", "PGUSER=postgres",
	}, args...)
}

func (d *database) run(t *testing.T, args ...string) string {
	t.Helper()
	return hosttest.Run(t, d.command(args...)...)
}

func (d *database) start(t *testing.T) {
	if d.kind == promotedByHand {
		d.run(t, "pg_ctl", "start", "--log=log")
		return
	}
	config := fmt.Sprintf(patroniConfig, d.region.name, d.region.address, backboneAddress, d.dir)
	hosttest.Write(t, d.dir, "patroni.yaml", config)
	d.run(t, "sh", "-c", "patroni patroni.yaml >>log 2>&1 &")
}

// copyFrom turns a stopped server into a new replica.
func (d *database) copyFrom(t *testing.T, primary *database) {
	if err := os.RemoveAll(d.dir + "/data"); err != nil {
		t.Fatal(err)
	}
	d.run(t, "pg_basebackup", "--host", primary.region.address, "--pgdata=data", "--write-recovery-conf",
		"--checkpoint=fast", "--no-sync")
}

// await waits until a query returns true.
func (d *database) await(t *testing.T, query string) {
	t.Helper()
	hosttest.Eventually(t, startTime, query+" in "+d.region.name, func() (bool, string) {
		out, _ := hosttest.Attempt(t, d.command("psql", "-XAtc", query)...)
		return out == "t\n", out
	})
}

func (d *database) awaitStreaming(t *testing.T) {
	t.Helper()
	d.await(t, "SELECT status = 'streaming' FROM pg_stat_wal_receiver")
}

// awaitPromotion returns the time after start at which the server began to accept writes.
func (d *database) awaitPromotion(t *testing.T, start time.Time) (promoted time.Time) {
	t.Helper()
	ready := regexp.MustCompile(`(\d+)\.(\d{3}) LOG: +database system is ready to accept connections`)
	hosttest.Eventually(t, startTime, "promoting the database in "+d.region.name, func() (bool, string) {
		for _, match := range ready.FindAllStringSubmatch(hosttest.Read(t, d.dir+"/log"), -1) {
			milliseconds, _ := strconv.ParseInt(match[1]+match[2], 10, 64)
			promoted = time.UnixMilli(milliseconds)
		}
		return promoted.After(start), "no promotion in its log"
	})
	return promoted
}

// ordersSince returns the IDs of the stored orders that clients sent at or after start.
func (d *database) ordersSince(t *testing.T, start time.Time) []string {
	t.Helper()
	return strings.Fields(d.run(t, "psql", "-XAtc", fmt.Sprint("SELECT id FROM orders WHERE id >= ", start.UnixNano())))
}
