package store

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Session settings are sent as statements. As startup parameters, PgBouncer would refuse or
// ignore them.
const (
	// Writers must see what was committed while they waited. Compiling takes longer than any query
	// of a page. Connections of a dead machine end within 25 s.
	commonSettings = `SET default_transaction_isolation = 'read committed'; SET jit = off;
		SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3;`
	readOnlySettings = "SET default_transaction_read_only = on;"
)

func timeoutSettings() string {
	return fmt.Sprintf("SET statement_timeout = %d; SET idle_in_transaction_session_timeout = %d;", statementTimeout.Milliseconds(), idleTimeout.Milliseconds())
}

var errTransactionPooling = errors.New("a connection pooler in transaction or statement mode is not supported, " +
	"because the server needs LISTEN, session locks and session timeouts: set pool_mode = session, or connect to PostgreSQL directly")

// parseURL returns a configuration for each host of a URL.
func parseURL(url, password string, dial pgconn.DialFunc) (hosts []*pgx.ConnConfig, err error) {
	config, err := pgx.ParseConfig(url)
	if err != nil { // its text repeats the URL
		return nil, errors.New("database: the URL is not valid, or names a certificate or key that cannot be read")
	}
	if password != "" {
		config.Password = password
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = "volant"
	}
	config.RuntimeParams["client_encoding"] = "UTF8"
	config.DialFunc, config.ValidateConnect = dial, requireWritable // whatever target_session_attrs says
	var host *pgx.ConnConfig
	for _, f := range append([]*pgconn.FallbackConfig{{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}}, config.Fallbacks...) {
		if host != nil && f.Host == host.Host && f.Port == host.Port { // the same with or without TLS
			host.Fallbacks = append(host.Fallbacks, f)
			continue
		}
		host = config.Copy()
		host.Host, host.Port, host.TLSConfig, host.Fallbacks = f.Host, f.Port, f.TLSConfig, nil
		hosts = append(hosts, host)
	}
	return hosts, nil
}

func databaseName(c *pgx.ConnConfig) string {
	return net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))) + "/" + c.Database
}

// queryText returns the only value of a query. It prepares no statement, so it works through any pooler.
func queryText(ctx context.Context, conn *pgconn.PgConn, query string) (string, error) {
	results, err := conn.Exec(ctx, query).ReadAll()
	if err != nil {
		return "", err
	}
	if len(results) != 1 || len(results[0].Rows) != 1 || len(results[0].Rows[0]) != 1 {
		return "", errors.New("unexpected result of " + query)
	}
	return string(results[0].Rows[0][0]), nil
}

func requireWritable(ctx context.Context, conn *pgconn.PgConn) error {
	readOnly, err := queryText(ctx, conn, "SHOW transaction_read_only")
	if err == nil && readOnly == "on" {
		return errors.New("it is a standby or read-only")
	}
	return err
}

// connectPrimary connects to the first writable host and makes it the one that the pools use.
// So they never wait for a host that is down.
func (p *postgres) connectPrimary(ctx context.Context) (*pgx.Conn, error) {
	var failed error
	for _, host := range p.hosts {
		conn, err := pgx.ConnectConfig(ctx, host)
		if err == nil {
			p.primary.Store(host)
			return conn, nil
		}
		failed = errors.Join(failed, err)
	}
	return nil, failed
}

// requireSessions fails if a pooler moves conn between sessions of PostgreSQL, or lets another
// client use its session. It runs before any setting is changed, which other clients would inherit.
func requireSessions(ctx context.Context, conn *pgx.Conn) (err error) {
	const query = "SELECT pg_backend_pid()"
	ctx, cancel := context.WithTimeout(ctx, 2*conn.Config().ConnectTimeout)
	defer cancel()
	pid, err := queryText(ctx, conn.PgConn(), query)
	if err != nil || pid == strconv.FormatUint(uint64(conn.PgConn().PID()), 10) { // poolers make up the PID that they announce
		return err
	}
	other, err := pgx.ConnectConfig(ctx, conn.Config())
	if err != nil {
		return fmt.Errorf("opening a second connection through the pooler, whose pool may be too small: %w", err)
	}
	defer func() { err = errors.Join(err, other.Close(ctx)) }()
	for _, c := range []*pgx.Conn{conn, other, conn, conn, other, other, conn, other} {
		got, err := queryText(ctx, c.PgConn(), query)
		if err != nil {
			return err
		}
		if (got == pid) != (c == conn) {
			return errTransactionPooling
		}
	}
	return nil
}
