package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/smtp"
	"net/textproto"
	"os"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/internal/shorten"
	"volant/internal/source"
)

// maxSubject keeps a subject without spaces below the 998 bytes that RFC 5322 allows in a line.
const maxSubject = 900

// writeHeader writes a header field, folded at spaces into lines of about 78 bytes.
func writeHeader(b *bytes.Buffer, name, value string) {
	b.WriteString(name + ":")
	width := len(name) + 1
	for i, word := range strings.Fields(value) {
		if i > 0 && width+1+len(word) > 78 {
			b.WriteString("\r\n")
			width = 0
		}
		b.WriteString(" " + word)
		width += 1 + len(word)
	}
	b.WriteString("\r\n")
}

// composeMail builds the mail for a notification. The subject may contain user input, so control characters are
// removed and others are encoded.
func composeMail(w *pending, from string, to []string, now time.Time) []byte {
	var b bytes.Buffer
	subject := shorten.Text(record.Cell(w.content.Title), maxSubject, "...")
	_, domain, _ := strings.Cut(from, "@")
	for _, h := range [][2]string{
		{"From", "Volant <" + from + ">"},
		{"To", strings.Join(to, ", ")},
		{"Subject", mime.QEncoding.Encode("utf-8", subject)},
		{"Date", now.Format(time.RFC1123Z)},
		{"Message-ID", fmt.Sprintf("<volant.%d.%d@%s>", w.ID, w.Created.UnixMilli(), domain)},
		{"Auto-Submitted", "auto-generated"},
		{"MIME-Version", "1.0"},
		{"Content-Type", "text/plain; charset=utf-8"},
		{"Content-Transfer-Encoding", "quoted-printable"},
	} {
		writeHeader(&b, h[0], h[1])
	}
	b.WriteString("\r\n")
	q := quotedprintable.NewWriter(&b)
	_, _ = io.WriteString(q, strings.ReplaceAll(w.content.plain(), "\n", "\r\n")) // writes to a buffer never fail
	_ = q.Close()
	return b.Bytes()
}

// plain renders a notification as plain text.
func (n *Notification) plain() string {
	parts := []string{record.Cell(n.Title)}
	if n.Text != "" {
		parts = append(parts, n.Text)
	}
	if n.Who != "" && n.Request == 0 { // the text of an approval names the requester
		parts = append(parts, "Started by "+n.Who+".")
	}
	return strings.Join(append(parts, n.URL), "\n\n") + "\n"
}

// errSomeRejected means that the mail was sent, but not to every recipient, and that a retry will not help.
var errSomeRejected = errors.New("sent to the other recipients")

// mail submits a notification to the mail server for the recipients that are not in its Done
// list. It calls handed before the server can have the whole message. If the server defers some
// recipients, mail adds the others to Done and fails, so that a retry reaches only those.
func (n *Notifier) mail(ctx context.Context, w *pending, to []string, handed func() error) error {
	s := n.Settings.Current().SMTP
	if s == nil { // a reload has just removed it
		return errors.New("smtp is not configured in server.yml")
	}
	c, err := connect(ctx, s, n.Roots)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // it was answered, or failed already
	if s.User != "" {
		password, err := os.ReadFile(s.PasswordFile)
		if err != nil {
			return err
		}
		if err := c.Auth(authOf(c, s, strings.TrimRight(string(source.UTF8(password)), "\r\n"))); err != nil {
			return fmt.Errorf("authenticating with %s: %w", s.Server, err)
		}
	}
	if err := c.Mail(s.From); err != nil {
		return fmt.Errorf("%s rejected the sender %s: %w", s.Server, s.From, err)
	}
	var done, refusals []string
	accepted, deferred := false, false
	for _, a := range to {
		if slices.Contains(w.content.Done, a) {
			continue
		}
		err := c.Rcpt(a)
		reply, refused := errors.AsType[*textproto.Error](err)
		if err != nil && !refused {
			return fmt.Errorf("sending mail: %w", err)
		}
		if refused {
			refusals = append(refusals, fmt.Sprintf("%s (%s)", a, reply))
		}
		accepted = accepted || !refused
		if refused && reply.Code < 500 {
			deferred = true
		} else {
			done = append(done, a)
		}
	}
	refusal := fmt.Sprintf("%s refused %s", s.Server, strings.Join(refusals, ", "))
	if len(refusals) > 0 && !accepted {
		return errors.New(refusal)
	} else if !accepted { // the deferred recipients were removed from the settings
		return nil
	}
	body, err := c.Data()
	if err != nil {
		return fmt.Errorf("%s did not accept the message: %w", s.Server, err)
	}
	if _, err := body.Write(composeMail(w, s.From, to, n.Now())); err != nil {
		return fmt.Errorf("sending mail: %w", err)
	}
	if err := handed(); err != nil {
		return err
	}
	if err := body.Close(); err != nil {
		if _, answered := errors.AsType[*textproto.Error](err); !answered {
			return fmt.Errorf("%w: %w", errUnsure, err)
		}
		return fmt.Errorf("%s rejected the message: %w", s.Server, err)
	}
	_ = c.Quit() // it has the mail
	if deferred {
		w.content.Done = append(w.content.Done, done...)
		return errors.New(refusal + "; sent to the other recipients")
	} else if len(refusals) > 0 {
		return fmt.Errorf("%s; %w", refusal, errSomeRejected)
	}
	return nil
}

// connect opens an encrypted connection, unless the settings say otherwise.
func connect(ctx context.Context, s *settings.SMTP, roots *x509.CertPool) (*smtp.Client, error) {
	host, _, err := net.SplitHostPort(s.Server)
	if err != nil {
		return nil, err
	}
	secure := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, RootCAs: roots}
	var conn net.Conn
	if s.TLS == "tls" {
		conn, err = (&tls.Dialer{Config: secure}).DialContext(ctx, "tcp", s.Server)
	} else {
		conn, err = (&net.Dialer{}).DialContext(ctx, "tcp", s.Server)
	}
	if err != nil {
		return nil, err
	}
	if end, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(end); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
	}
	c, err := smtp.NewClient(conn, host)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s did not respond as an SMTP server: %w", s.Server, err), conn.Close())
	}
	if name, err := os.Hostname(); err == nil {
		if err := c.Hello(cmp.Or(name, "localhost")); err != nil {
			return nil, errors.Join(fmt.Errorf("greeting %s: %w", s.Server, err), c.Close())
		}
	}
	if cmp.Or(s.TLS, "starttls") == "starttls" {
		if err := c.StartTLS(secure); err != nil {
			return nil, errors.Join(fmt.Errorf("STARTTLS with %s failed (set smtp.tls: none to send without encryption): %w", s.Server, err), c.Close())
		}
	}
	return c, nil
}

// authOf returns PLAIN authentication, or LOGIN if the server supports only that.
func authOf(c *smtp.Client, s *settings.SMTP, password string) smtp.Auth {
	host, _, _ := net.SplitHostPort(s.Server) // it was connected
	_, ways := c.Extension("AUTH")
	if f := strings.Fields(strings.ToUpper(ways)); !slices.Contains(f, "PLAIN") && slices.Contains(f, "LOGIN") {
		return &loginAuth{s.User, password}
	}
	return smtp.PlainAuth("", s.User, password, host)
}

// loginAuth answers the questions of AUTH LOGIN.
type loginAuth struct{ user, password string }

// Start implements smtp.Auth.
func (a *loginAuth) Start(server *smtp.ServerInfo) (string, []byte, error) {
	if !server.TLS {
		return "", nil, errors.New("the connection is not encrypted, so the password is not sent")
	}
	return "LOGIN", nil, nil
}

// Next implements smtp.Auth.
func (a *loginAuth) Next(question []byte, more bool) ([]byte, error) {
	switch q := strings.ToLower(string(question)); {
	case !more:
		return nil, nil
	case strings.HasPrefix(q, "user"):
		return []byte(a.user), nil
	case strings.HasPrefix(q, "pass"):
		return []byte(a.password), nil
	}
	return nil, errors.New("the mail server sent an unexpected authentication challenge")
}
