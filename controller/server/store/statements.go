package store

import (
	"context"
	"database/sql/driver"
	"errors"
)

// maxStatements bounds the prepared statements that a connection of SQLite keeps.
const maxStatements = 200

// reusing makes connections that keep their prepared statements. For most queries, SQLite takes
// longer to prepare than to run them.
type reusing struct{ driver.Connector }

// Connect implements driver.Connector.
func (r reusing) Connect(ctx context.Context) (driver.Conn, error) {
	inner, err := r.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return &reusingConn{inner.(sqliteConn), map[string]*statement{}}, nil
}

// sqliteConn has no methods for queries, so that database/sql prepares each one.
type sqliteConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.SessionResetter
	driver.Validator
}

type reusingConn struct {
	sqliteConn
	idle map[string]*statement // by query; one that is in use is not here, so queries can nest
}

type sqliteStatement interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

type statement struct {
	sqliteStatement
	conn  *reusingConn
	query string
}

// PrepareContext implements driver.ConnPrepareContext.
func (c *reusingConn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	if s := c.idle[query]; s != nil {
		delete(c.idle, query)
		return s, nil
	}
	inner, err := c.sqliteConn.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	return &statement{inner.(sqliteStatement), c, query}, nil
}

// Close implements driver.Stmt. It keeps the statement for the next use.
func (s *statement) Close() (err error) {
	if s.conn.idle[s.query] != nil {
		return s.sqliteStatement.Close()
	}
	if len(s.conn.idle) == maxStatements {
		err = s.conn.closeIdle()
	}
	s.conn.idle[s.query] = s
	return err
}

// Close implements driver.Conn.
func (c *reusingConn) Close() error { return errors.Join(c.closeIdle(), c.sqliteConn.Close()) }

func (c *reusingConn) closeIdle() (err error) {
	for _, s := range c.idle {
		err = errors.Join(err, s.sqliteStatement.Close())
	}
	clear(c.idle)
	return err
}
