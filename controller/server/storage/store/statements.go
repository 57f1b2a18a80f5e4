package store

import (
	"context"
	"database/sql/driver"
	"errors"

	"github.com/hashicorp/golang-lru/v2/simplelru"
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
	kept, _ := simplelru.NewLRU[string, *statement](maxStatements, nil) // the size is positive
	return &reusingConn{inner.(sqliteConn), kept}, nil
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
	kept *simplelru.LRU[string, *statement] // by query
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
	inUse bool // a nested query needs a statement of its own
}

// PrepareContext implements driver.ConnPrepareContext.
func (c *reusingConn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	if s, ok := c.kept.Get(query); ok && !s.inUse {
		s.inUse = true
		return s, nil
	}
	inner, err := c.sqliteConn.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	return &statement{inner.(sqliteStatement), c, query, true}, nil
}

// Close implements driver.Stmt. It keeps the statement for the next use.
func (s *statement) Close() (err error) {
	s.inUse = false
	kept := s.conn.kept
	if other, ok := kept.Peek(s.query); ok {
		if other == s {
			return nil
		}
		return s.sqliteStatement.Close()
	}
	if kept.Len() == maxStatements {
		err = s.conn.evict()
	}
	kept.Add(s.query, s)
	return err
}

// Close implements driver.Conn.
func (c *reusingConn) Close() (err error) {
	for c.kept.Len() > 0 {
		err = errors.Join(err, c.evict())
	}
	return errors.Join(err, c.sqliteConn.Close())
}

// evict removes the least recently used statement, and closes it unless it is in use.
func (c *reusingConn) evict() error {
	_, s, _ := c.kept.RemoveOldest()
	if s.inUse {
		return nil
	}
	return s.sqliteStatement.Close()
}
