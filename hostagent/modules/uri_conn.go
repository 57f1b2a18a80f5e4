package modules

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"syscall"

	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// exchange is the connection of one request. It keeps what it has read, so that the Python module can
// take over without sending the request again.
type exchange struct {
	conn   net.Conn // encrypted for HTTPS
	socket net.Conn
	stop   func() bool // stops closing the socket when the task ends
	read   bytes.Buffer
	err    error // with which reading ended, in Python's words
}

// connect makes a connection and sends nothing. config is nil for HTTP.
func (w *web) connect(ctx context.Context, address string, config *tls.Config) (*exchange, error) {
	socket, err := w.dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	x := &exchange{conn: socket, socket: socket, stop: context.AfterFunc(ctx, func() { _ = socket.Close() })}
	if config != nil {
		config.ServerName, _, _ = net.SplitHostPort(address)
		secure := tls.Client(socket, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			return nil, errors.Join(err, x.Close())
		}
		x.conn = secure
	}
	return x, nil
}

// Close closes the socket without a TLS alert, as Python does.
func (x *exchange) Close() error {
	x.stop()
	return x.socket.Close()
}

// timedOut is a timeout with Python's message.
type timedOut string

func (t timedOut) Error() string { return string(t) }

// pythonError gives the error of a read or a write Python's message.
func (x *exchange) pythonError(operation string, err error) error {
	switch errno, isErrno := errors.AsType[syscall.Errno](err); {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return io.EOF
	case errors.Is(err, os.ErrDeadlineExceeded) && x.conn != x.socket:
		return timedOut("The " + operation + " operation timed out")
	case errors.Is(err, os.ErrDeadlineExceeded):
		return timedOut("timed out")
	case isErrno:
		return errors.New(value.Errno(errno))
	}
	return err
}

// Read reads from the connection, and repeats its first error.
func (x *exchange) Read(b []byte) (n int, err error) {
	if x.err == nil {
		if n, err = x.conn.Read(b); err != nil {
			x.err = x.pythonError("read", err)
		}
	}
	return n, x.err
}

// replay returns the response from its start.
func (x *exchange) replay() io.Reader { return io.MultiReader(&x.read, x) }

// uriResponse is a response that Go and Python read alike.
type uriResponse struct {
	code   int
	reason string
	header http.Header // as it was sent: net/http adds and removes some
	body   io.Reader
}

var (
	statusLine   = lazyregexp.New(`^HTTP/1\.[01] [2-5][0-9][0-9]( [ -~]*)?$`)
	responseLine = lazyregexp.New(`^([A-Za-z0-9-]+):[ \t]*([\t -~]*)$`)
)

const (
	maxHead    = 60 << 10 // Python rejects a line of more than 64 KiB
	maxHeaders = 90       // and more than 100 lines
)

// response reads the status and the headers. It returns nil unless they are regular.
func (x *exchange) response(method string) *uriResponse {
	limited := &io.LimitedReader{R: io.TeeReader(x, &x.read), N: maxHead}
	r, err := http.ReadResponse(bufio.NewReader(limited), &http.Request{Method: method})
	if err != nil {
		return nil
	}
	limited.N = 2 * maxContent
	head, _, complete := strings.Cut(x.read.String(), "\r\n\r\n")
	lines := strings.Split(head, "\r\n")
	status := statusLine.FindStringSubmatch(lines[0])
	if !complete || status == nil || len(lines) > maxHeaders {
		return nil
	}
	res := &uriResponse{code: r.StatusCode, reason: strings.TrimSpace(status[1]), header: http.Header{}, body: r.Body}
	for _, line := range lines[1:] {
		m := responseLine.FindStringSubmatch(line)
		if m == nil {
			return nil
		}
		res.header.Add(m[1], m[2])
	}
	lengths, coding := len(res.header["Content-Length"]), res.header.Values("Transfer-Encoding")
	if lengths > 1 || coding != nil && (lengths > 0 || coding[0] != "chunked" || r.TransferEncoding == nil || r.StatusCode == http.StatusNoContent) {
		return nil
	}
	return res
}
