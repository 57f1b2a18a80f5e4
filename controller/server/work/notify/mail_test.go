package notify

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/http/httptest"
	"net/mail"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
)

// mailServer is a mail server with one account, ana with the password hunter22.
type mailServer struct {
	address string
	ways    string // of AUTH
	tls     *tls.Config
	refuse  string // what it answers to a mail instead of taking it; "close": nothing

	mu        sync.Mutex
	took      []string
	replies   map[string]string // to RCPT, by address; default: 250
	delivered []string          // recipients
}

func newMailServer(t *testing.T) (*mailServer, *x509.CertPool) {
	t.Helper()
	web := httptest.NewTLSServer(nil) // has a certificate for 127.0.0.1
	defer web.Close()
	roots := x509.NewCertPool()
	roots.AddCert(web.Certificate())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o := &mailServer{address: l.Addr().String(), ways: "PLAIN", tls: &tls.Config{Certificates: web.TLS.Certificates}}
	var all sync.WaitGroup
	all.Go(func() { // ends with the listener
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() { o.serve(c) }) // ends with the connection
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		all.Wait()
	})
	return o, roots
}

func (o *mailServer) serve(c net.Conn) {
	defer func() { _ = c.Close() }()
	in := bufio.NewReader(c)
	say := func(text string) { _, _ = io.WriteString(c, text+"\r\n") }
	read := func() string {
		line, _ := in.ReadString('\n')
		return strings.TrimRight(line, "\r\n")
	}
	plain := func(text string) string {
		b, _ := base64.StdEncoding.DecodeString(text)
		return string(b)
	}
	secure, known := false, false
	say("220 post")
	for {
		line := read()
		verb, rest, _ := strings.Cut(line, " ")
		switch strings.ToUpper(verb) {
		case "EHLO":
			say("250-post")
			if !secure && o.tls != nil {
				say("250-STARTTLS")
			}
			say("250 AUTH " + o.ways)
		case "STARTTLS":
			if o.tls == nil {
				say("502 no")
				continue
			}
			say("220 go on")
			s := tls.Server(c, o.tls)
			if s.Handshake() != nil {
				return
			}
			c, in, secure = s, bufio.NewReader(s), true
		case "AUTH":
			way, first, _ := strings.Cut(rest, " ")
			if way == "LOGIN" {
				say("334 " + base64.StdEncoding.EncodeToString([]byte("Username:")))
				user := plain(read())
				say("334 " + base64.StdEncoding.EncodeToString([]byte("Password:")))
				known = user == "ana" && plain(read()) == "hunter22"
			} else {
				known = plain(first) == "\x00ana\x00hunter22"
			}
			if !known {
				say("535 no")
				return
			}
			say("235 welcome")
		case "MAIL", "RCPT":
			if !known {
				say("530 log in")
				return
			}
			address := strings.TrimSuffix(strings.TrimPrefix(rest, "TO:<"), ">")
			o.mu.Lock()
			reply := o.replies[address]
			if verb == "RCPT" && reply == "" {
				o.delivered = append(o.delivered, address)
			}
			o.mu.Unlock()
			say(cmp.Or(reply, "250 yes"))
		case "DATA":
			say("354 go on")
			var text strings.Builder
			for line := read(); line != "."; line = read() {
				text.WriteString(strings.TrimPrefix(line, ".") + "\r\n")
			}
			o.mu.Lock()
			o.took = append(o.took, text.String())
			o.mu.Unlock()
			if o.refuse == "close" {
				return
			}
			say(map[bool]string{true: "250 taken", false: o.refuse}[o.refuse == ""])
		default:
			say("221 bye")
			return
		}
	}
}

// TestMailIsSentWithTLSAndLogin sends mail over an encrypted connection, after a login.
func TestMailIsSentWithTLSAndLogin(t *testing.T) {
	f := newFixture(t)
	o, roots := newMailServer(t)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("hunter22\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f.Roots, f.Settings.SMTP = roots, &settings.SMTP{Server: o.address, From: "volant@example.com", User: "ana", PasswordFile: password}
	f.Settings.Notify["ops"] = settings.Notify{Mail: []string{"ops@example.com", "ana@example.com"}}
	send := func(title string) *Delivery {
		t.Helper()
		if err := f.DB.Update(t.Context(), func(tx *store.Tx) error {
			return f.add(t.Context(), tx, "ops", &Notification{Title: title, Text: "é\n.\nRCPT TO:<x@example.com>", URL: "https://volant.example.com/"})
		}); err != nil {
			t.Fatal(err)
		}
		f.look()
		list, err := f.List(t.Context(), 0, 1)
		if err != nil {
			t.Fatal(err)
		}
		return list[0]
	}
	const title = "infra/sité failed\r\nBcc: x@example.com\r\n\r\nx"
	for _, ways := range []string{"PLAIN LOGIN", "LOGIN"} {
		o.ways = ways
		if got := send(title); got.State != model.DeliverySent {
			t.Fatalf("with AUTH %s: %+v", ways, got)
		}
	}
	m, err := mail.ReadMessage(strings.NewReader(o.took[0]))
	if err != nil {
		t.Fatal(err)
	}
	subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
	if err != nil || !strings.HasPrefix(subject, "infra/sité failed") || m.Header.Get("Bcc") != "" || m.Header.Get("To") != "ops@example.com, ana@example.com" {
		t.Errorf("the head: %v, %q, %v", m.Header, subject, err)
	}
	if text, err := io.ReadAll(quotedprintable.NewReader(m.Body)); err != nil || !strings.Contains(string(text), "é\r\n.\r\nRCPT TO:<x@example.com>") {
		t.Errorf("the text: %q, %v", text, err)
	}
	many := []string{"closed@example.com"}
	for i := range 60 {
		many = append(many, fmt.Sprintf("operator-on-call-%02d@example.com", i))
	}
	f.Settings.Notify["ops"] = settings.Notify{Mail: many}
	for _, title := range []string{strings.Repeat("é", 2000), strings.Repeat("x", 2000)} {
		o.replies, o.delivered = map[string]string{many[0]: "550 no such user"}, nil
		if got := send(title); got.State != model.DeliverySent || !strings.Contains(got.Attempts[0].Error, many[0]) || !slices.Equal(o.delivered, many[1:]) {
			t.Errorf("want the rejected recipient named and mail for the others, got %+v for %v", got, o.delivered)
		}
		text := o.took[len(o.took)-1]
		if slices.ContainsFunc(strings.Split(text, "\r\n"), func(line string) bool { return len(line) > 998 }) {
			t.Errorf("want no line above 998 bytes in:\n%s", text)
		}
		if m, err = mail.ReadMessage(strings.NewReader(text)); err != nil {
			t.Fatal(err)
		}
		if to, err := m.Header.AddressList("To"); err != nil || len(to) != len(many) {
			t.Errorf("got %d addresses in To, %v; want %d", len(to), err, len(many))
		}
	}
	o.replies, o.delivered = map[string]string{many[0]: "451 try later"}, nil
	if got := send("deferred"); got.State != model.DeliveryQueued || !slices.Equal(o.delivered, many[1:]) {
		t.Errorf("want a retry and mail for the others, got %+v for %v", got, o.delivered)
	}
	o.replies, o.delivered = nil, nil
	f.now = f.now.Add(firstPause)
	f.look()
	if !slices.Equal(o.delivered, many[:1]) {
		t.Errorf("the retry must reach only the deferred recipient, got %v", o.delivered)
	}
	o.refuse = "452 full"
	if got := send("refused"); got.State != model.DeliveryQueued || !strings.Contains(got.Attempts[0].Error, "452") {
		t.Errorf("what is refused comes again: %+v", got)
	}
	o.refuse = "close"
	if got := send("no answer"); got.State != model.DeliveryUnknown {
		t.Errorf("without an answer: %+v", got)
	}
	o.tls = nil
	if got := send("not encrypted"); got.State != model.DeliveryQueued || !strings.Contains(got.Attempts[0].Error, "STARTTLS with") {
		t.Errorf("without encryption: %+v", got)
	}
}
