package dbus

import (
	"bufio"
	"errors"
	"net"
	"sync"
	"time"
)

// keepFor is how long an unused connection stays open. systemd registers all its interfaces
// anew for each connection, but it also queues every signal for it.
const keepFor = 500 * time.Millisecond

// ErrRejected is an error reply, such as that for a unit without a file.
var ErrRejected = errors.New("systemd rejected the request")

// conn is an authenticated connection.
type conn struct {
	net.Conn
	r      *bufio.Reader
	expiry *time.Timer
}

// kept holds an unused *conn for each socket of systemd itself.
var kept sync.Map

// request sends the call with serial 2 and returns its answer.
func request(socket, destination string, question []byte) (*decoder, error) {
	var c *conn
	var m *message
	if v, ok := kept.LoadAndDelete(socket); ok && v.(*conn).expiry.Stop() {
		c = v.(*conn)
		m, _ = c.exchange(question) // fails if systemd was restarted
	}
	if m == nil {
		var err error
		if c, err = dial(socket, destination); err != nil {
			return nil, err
		}
		if m, err = c.exchange(question); err != nil {
			return nil, err
		}
	}
	if destination == "" {
		c.expiry = time.AfterFunc(keepFor, func() { _ = c.Close() })
		kept.Store(socket, c)
	} else {
		_ = c.Close()
	}
	if m.kind != methodReturn {
		return nil, ErrRejected
	}
	return &decoder{b: m.body}, nil
}

func dial(socket, destination string) (*conn, error) {
	raw, err := net.DialTimeout("unix", socket, patience)
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: raw, r: bufio.NewReader(raw)}
	if err = c.SetDeadline(time.Now().Add(patience)); err == nil {
		err = greet(c, c.r)
	}
	if err == nil && destination != "" {
		_, err = c.Write(call(1, "org.freedesktop.DBus", "/org/freedesktop/DBus", "org.freedesktop.DBus", "Hello"))
	}
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// exchange sends a call and reads up to its reply. After an error the connection is closed.
func (c *conn) exchange(question []byte) (*message, error) {
	err := c.SetDeadline(time.Now().Add(patience))
	if err == nil {
		_, err = c.Write(question)
	}
	for err == nil {
		var m *message
		if m, err = read(c.r); err == nil && m.replyTo == 2 { // others are signals, and the reply to Hello
			return m, nil
		}
	}
	_ = c.Close()
	return nil, err
}
