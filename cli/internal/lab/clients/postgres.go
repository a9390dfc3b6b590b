package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// schema is bank.lua in SQL. It needs the number of accounts.
const schema = `create table balances (id int primary key, n bigint) with (fillfactor = 70);
insert into balances select i, 1000000 from generate_series(1, %d) i;
create function transfer(a int, b int, amount int) returns text language plpgsql as $$ begin
  update balances set n = n - amount where id = a and n >= amount;
  if not found then return 'no_funds'; end if;
  update balances set n = n + amount where id = b;
  return 'OK';
end $$;`

const (
	// quorum makes a commit wait for either standby, as Raft waits for either follower.
	quorum = "ANY 1 (*)"

	countQuorum    = "select count(*) from pg_stat_replication where sync_state = 'quorum'"
	maxConnections = 200 // all sides of a contest are connected at once
)

// admission accepts only connections with TLS and a password.
const admission = `hostssl all all 127.0.0.0/8 scram-sha-256
hostssl replication all 127.0.0.0/8 scram-sha-256
`

// postgres is a primary and two standbys, of which one must sync each commit.
type postgres struct {
	programs, dir string
	ports         []int // the primary's is the first
	password      string
	url           string // of the primary, for drivers and standbys
	servers       []server
	allowsPlain   bool // also connections without TLS
}

// start starts the servers with the certificates of a directory. If r is not nil, drivers and
// standbys connect through r. The caller calls stop, also after an error.
func (pg *postgres) start(ctx context.Context, o options, r *relay, certs string) (err error) {
	pg.programs, pg.dir, pg.password = o.postgres, filepath.Join(o.dir, "postgres"), rand.Text()
	if pg.ports, err = testcluster.FreePorts(nodes); err != nil {
		return err
	}
	address := fmt.Sprint("127.0.0.1:", pg.ports[0])
	if r != nil {
		if address, err = r.frontAt("127.0.0.1:0", address); err != nil {
			return err
		}
	}
	pg.url = pg.urlAt(strings.TrimPrefix(address, "127.0.0.1:"))
	if err := pg.makeDir(ctx, certs); err != nil {
		return err
	}
	err = pg.add(ctx, "initdb", "-A", "scram-sha-256", "--pwfile", "password", "-U", "postgres", "-N")
	if err != nil {
		return err
	}
	if err := pg.await(ctx, "select 1", "1"); err != nil {
		return err
	}
	if _, err := pg.sql(ctx, 0, fmt.Sprintf(schema, accounts), "vacuum analyze"); err != nil {
		return err
	}
	for range nodes - 1 {
		if err := pg.add(ctx, "pg_basebackup", "-d", pg.urlOf(0), "-c", "fast", "-R"); err != nil {
			return err
		}
	}
	if _, err := pg.sql(ctx, 0, "alter system set synchronous_standby_names = '"+quorum+"'",
		"select pg_reload_conf()"); err != nil {
		return err
	}
	return pg.await(ctx, countQuorum, strconv.Itoa(nodes-1))
}

// checkDurability returns an error unless a commit waits for the disks of two servers.
func (pg *postgres) checkDurability(ctx context.Context) error {
	type check struct {
		server      int
		query, want string
	}
	checks := []check{
		{0, "show synchronous_commit", "on"},
		{0, "show synchronous_standby_names", quorum},
		{0, countQuorum, strconv.Itoa(nodes - 1)},
	}
	for i := range nodes {
		checks = append(checks, check{i, "show fsync", "on"})
	}
	for _, c := range checks {
		got, err := pg.sql(ctx, c.server, c.query)
		if err != nil {
			return err
		}
		if got != c.want {
			return fmt.Errorf("PostgreSQL server %d: %s: got %q, want %q", c.server+1, c.query, got, c.want)
		}
	}
	return nil
}

func (pg *postgres) stop() {
	for _, s := range pg.servers {
		s.stop()
	}
}

// makeDir makes a directory with the secrets of the servers, which their user owns.
func (pg *postgres) makeDir(ctx context.Context, certs string) error {
	if _, err := output(exec.CommandContext(ctx, "cp", "-Rp", certs, pg.dir)); err != nil {
		return err
	}
	rules := admission
	if pg.allowsPlain {
		rules = strings.ReplaceAll(rules, "hostssl", "host")
	}
	err := errors.Join(os.WriteFile(filepath.Join(pg.dir, "hba.conf"), []byte(rules), 0o600),
		os.WriteFile(filepath.Join(pg.dir, "password"), []byte(pg.password), 0o600),
		os.Chmod(pg.dir, 0o711), os.Chmod(filepath.Join(pg.dir, "ca.pem"), 0o644)) // for the callers
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	_, err = output(exec.CommandContext(ctx, "chown", "-R", "postgres", pg.dir))
	return err
}

// add makes the data directory of the next server with a program, and starts the server.
func (pg *postgres) add(ctx context.Context, words ...string) error {
	port := pg.ports[len(pg.servers)]
	data := filepath.Join(pg.dir, strconv.Itoa(port))
	if _, err := output(pg.command(ctx, append(words, "-D", data)...)); err != nil {
		return err
	}
	c := pg.command(context.WithoutCancel(ctx), "postgres", "-D", data, "-p", strconv.Itoa(port),
		"-h", "127.0.0.1", "-k", "", "-N", strconv.Itoa(maxConnections),
		"--hba_file="+pg.dir+"/hba.conf", "--ssl=on", "--ssl_cert_file="+pg.dir+"/node.pem",
		"--ssl_key_file="+pg.dir+"/node.key", "--primary_conninfo="+pg.url) // only standbys connect
	s, err := serve(ctx, c, syscall.SIGQUIT, data+".log", port)
	if err == nil {
		pg.servers = append(pg.servers, s)
	}
	return err
}

// await waits until a query has a result.
func (pg *postgres) await(ctx context.Context, query, want string) error {
	return testcluster.Await(ctx, query+" = "+want, func() bool {
		got, _ := pg.sql(ctx, 0, query) // the server may still be starting
		return got == want
	})
}

// sql runs statements on a server, of which the primary is 0.
func (pg *postgres) sql(ctx context.Context, server int, statements ...string) (string, error) {
	words := []string{"psql", "-d", pg.urlOf(server), "-XqAt", "-v", "ON_ERROR_STOP=1"}
	for _, s := range statements {
		words = append(words, "-c", s)
	}
	return output(pg.command(ctx, words...))
}

// urlOf returns the URL of a server, without a relay.
func (pg *postgres) urlOf(server int) string { return pg.urlAt(strconv.Itoa(pg.ports[server])) }

func (pg *postgres) urlAt(port string) string {
	return fmt.Sprintf("postgresql://postgres:%s@localhost:%s/postgres?sslmode=verify-full"+
		"&sslrootcert=%s/ca.pem", pg.password, port, pg.dir)
}

// command returns a command for one of PostgreSQL's programs, which refuse to run as root.
func (pg *postgres) command(ctx context.Context, words ...string) *exec.Cmd {
	words = append([]string{filepath.Join(pg.programs, words[0])}, words[1:]...)
	if os.Geteuid() == 0 {
		words = append([]string{"setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"},
			words...)
	}
	c := exec.CommandContext(ctx, words[0], words[1:]...)
	c.Dir, c.Env = pg.dir, append(c.Environ(), "HOME="+pg.dir) // libpq looks for certificates there
	return c
}
