package server

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"volant/controller/server/setup/settings"
	"volant/internal/fileid"
	"volant/internal/lazyregexp"
	"volant/internal/source"
)

// certificates reads a certificate again when its files have changed, so that a renewal
// takes no restart.
type certificates struct {
	files settings.TLS
	log   *slog.Logger

	mu     sync.Mutex // guards what follows
	now    *tls.Certificate
	state  [2]fileid.ID // of the files as they were last read
	looked time.Time
}

// certificateCheckInterval is the minimum interval between checks of the files.
const certificateCheckInterval = time.Second

// newCertificates reads the files for the first time, so that errors are reported to the user.
func newCertificates(files settings.TLS, log *slog.Logger) (*certificates, error) {
	c := &certificates{files: files, log: log, looked: time.Now()}
	var err error
	if c.state, err = c.fileIDs(); err == nil {
		c.now, err = c.read()
	}
	if err != nil {
		return nil, fmt.Errorf("reading the certificate: %w", err)
	}
	return c, nil
}

func (c *certificates) fileIDs() (state [2]fileid.ID, err error) {
	for i, name := range []string{c.files.Certificate, c.files.Key} {
		st, err := os.Stat(name)
		if err != nil {
			return state, err
		}
		state[i] = fileid.Of(st).Key()
	}
	return state, nil
}

func (c *certificates) read() (*tls.Certificate, error) {
	certificate, err := os.ReadFile(c.files.Certificate)
	if err != nil {
		return nil, err
	}
	key, err := os.ReadFile(c.files.Key)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(source.UTF8(certificate), source.UTF8(key))
	return &pair, err
}

// get returns the certificate for a new connection. An unusable file, which may be partly written, leaves the
// previous certificate in place.
func (c *certificates) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.looked) < certificateCheckInterval {
		return c.now, nil
	}
	c.looked = time.Now()
	state, err := c.fileIDs()
	if err == nil && state == c.state {
		return c.now, nil
	}
	var pair *tls.Certificate
	if err == nil {
		pair, err = c.read()
	}
	if err != nil {
		if state != c.state { // logged once for each change
			c.log.Error("The new certificate is invalid; keeping the previous one", "error", err)
		}
		c.state = state
		return c.now, nil
	}
	if !pair.Leaf.Equal(c.now.Leaf) {
		c.log.Info("The certificate was renewed", "expires", pair.Leaf.NotAfter)
	}
	c.now, c.state = pair, state
	return c.now, nil
}

// expires returns when the certificate expires.
func (c *certificates) expires() time.Time {
	pair, _ := c.get(nil) // there is always one
	return pair.Leaf.NotAfter
}

// config returns a TLS configuration for current browsers.
func (c *certificates) config() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: c.get}
}

// redirecting is a TLS listener that redirects plain HTTP requests to the same address with https.
type redirecting struct{ net.Listener }

// Accept implements net.Listener.
func (l redirecting) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &firstByte{Conn: c}, nil
}

// firstByte is a connection whose first byte tells TLS from HTTP.
type firstByte struct {
	net.Conn
	in *bufio.Reader // nil before something is read
}

const (
	handshake = 0x16 // begins every connection with TLS
	maxHello  = 8 << 10
)

// Read implements io.Reader. net/http reads within the time that it gives a handshake.
func (c *firstByte) Read(b []byte) (int, error) {
	if c.in == nil {
		c.in = bufio.NewReader(c.Conn)
		if first, err := c.in.Peek(1); err == nil && first[0] != handshake {
			c.redirect()
			return 0, io.EOF
		}
	}
	return c.in.Read(b)
}

var hostForm = lazyregexp.New(`^[\w.-]+(:\d+)?$|^\[[0-9a-fA-F:]+\](:\d+)?$`)

// redirect answers a request that arrived without TLS.
func (c *firstByte) redirect() {
	r, err := http.ReadRequest(bufio.NewReader(io.LimitReader(c.in, maxHello)))
	if err != nil || !hostForm.MatchString(r.Host) {
		_, _ = io.WriteString(c.Conn, "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nThis server requires HTTPS.\n") // the client disconnected
		return
	}
	to := url.URL{Scheme: "https", Host: r.Host, Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
	_, _ = fmt.Fprintf(c.Conn, "HTTP/1.1 308 Permanent Redirect\r\nLocation: %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", to.String()) // as above
}
