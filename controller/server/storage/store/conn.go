package store

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

// connector makes the connections of a pool, and none during an outage.
type connector struct {
	pg       *postgres
	settings string // statements that follow commonSettings
	tracer   pgx.QueryTracer
}

// Driver implements driver.Connector.
func (connector) Driver() driver.Driver { return stdlib.GetDefaultDriver() }

// Connect implements driver.Connector.
func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	if o := c.pg.outage.Load(); o != nil {
		return nil, o.err
	}
	generation := c.pg.sockets.current()
	config := *c.pg.primary.Load()
	config.Tracer = c.tracer
	config.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error { // within the connect timeout
		if err := requireWritable(ctx, conn); err != nil {
			return err
		}
		return conn.Exec(ctx, commonSettings+c.settings).Close()
	}
	inner, err := stdlib.GetConnector(config).Connect(ctx)
	if err != nil {
		return nil, unavailable(err)
	}
	return &conn{inner.(*stdlib.Conn), &c.pg.sockets, generation}, nil
}

// unavailable keeps only the text of its cause: a missing socket must not pass for a missing file.
func unavailable(cause error) error {
	if errors.Is(cause, errTransactionPooling) {
		return refusedError(cause.Error())
	}
	if answer, ok := errors.AsType[*pgconn.PgError](cause); ok {
		return refusedError("PostgreSQL error: " + answer.Message)
	}
	return fmt.Errorf("%w: %s", ErrUnavailable, strings.TrimSpace(cause.Error()))
}

// refusedError is an ErrUnavailable whose reason is known, such as a wrong password.
type refusedError string

func (e refusedError) Error() string { return string(e) }
func (refusedError) Unwrap() error   { return ErrUnavailable }

// conn is a connection that takes the same arguments as one of SQLite.
type conn struct {
	*stdlib.Conn
	sockets    *sockets
	generation int
}

// CheckNamedValue implements driver.NamedValueChecker. PostgreSQL refuses NUL and invalid
// UTF-8 in text, and hosts and browsers may send both.
func (*conn) CheckNamedValue(arg *driver.NamedValue) (err error) {
	arg.Value, err = driver.DefaultParameterConverter.ConvertValue(arg.Value)
	if text, ok := arg.Value.(string); ok {
		arg.Value = CleanText(text)
	}
	return err
}

// CleanText is text as PostgreSQL stores it: with U+FFFD for NUL and for invalid UTF-8.
func CleanText(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
}

func cleanTexts(texts []string) []string {
	clean := make([]string, len(texts))
	for i, text := range texts {
		clean[i] = CleanText(text)
	}
	return clean
}

// ResetSession implements driver.SessionResetter. The pool drops connections from before an
// outage.
func (c *conn) ResetSession(ctx context.Context) error {
	if c.generation != c.sockets.current() {
		return driver.ErrBadConn
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout) // it pings a connection that was idle
	defer cancel()
	return c.Conn.ResetSession(ctx)
}

// deadlines gives each statement a deadline on this side too, since PostgreSQL's own timeout
// cannot cross a broken link.
type deadlines struct{}

type cancelKey struct{}

// TraceQueryStart implements pgx.QueryTracer.
func (deadlines) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout+connectTimeout)
	return context.WithValue(ctx, cancelKey{}, cancel)
}

// TraceQueryEnd implements pgx.QueryTracer.
func (deadlines) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryEndData) {
	if cancel, ok := ctx.Value(cancelKey{}).(context.CancelFunc); ok {
		cancel()
	}
}

// sockets are all that are open to PostgreSQL. Closing them ends the calls that wait for a
// database that is gone.
type sockets struct {
	mu         sync.Mutex
	open       map[*socket]bool
	generation int // how often all were closed
}

type socket struct {
	net.Conn
	all *sockets
}

func (s *sockets) dial(ctx context.Context, network, address string) (net.Conn, error) {
	inner, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[*socket]bool{}
	}
	c := &socket{inner, s}
	s.open[c] = true
	return c, nil
}

// Close implements net.Conn.
func (c *socket) Close() error {
	c.all.mu.Lock()
	delete(c.all.open, c)
	c.all.mu.Unlock()
	_ = c.Conn.Close() // closeAll may have been first
	return nil
}

func (s *sockets) current() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.generation
}

func (s *sockets) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.open {
		_ = c.Conn.Close() // its user gets the error
	}
	clear(s.open)
	s.generation++
}
