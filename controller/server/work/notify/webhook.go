package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/internal/masking"
	"volant/internal/shorten"
)

// client follows no redirect: notifications go where the settings say, and nowhere else. Its
// connections are new, so that no request is sent twice.
var client = &http.Client{
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, ForceAttemptHTTP2: true, MaxResponseHeaderBytes: 64 << 10},
}

const (
	maxBody   = 64 << 10
	maxAnswer = 300     // of the receiver's error response
	maxRead   = 8 << 10 // of that, so that a secret in it is found whole
)

// post sends a notification to a webhook. It calls handed before the receiver can have any of it.
func (n *Notifier) post(ctx context.Context, w *pending, to *settings.Webhook, handed func() error) error {
	address := to.URL
	hidden := record.Secrets{Masker: masking.New()} // that the receiver may echo
	if to.Secret != "" {
		var err error
		if address, err = n.Secret(ctx, to.Secret); err != nil {
			return err
		}
		if err := settings.CheckWebhook(address); err != nil {
			return fmt.Errorf("the secret %s is not a webhook URL: %w", to.Secret, err)
		}
		hidden.Add(partsOf(address)...)
	}
	var body bytes.Buffer
	t, err := parse(to.Template)
	if err == nil {
		err = t.Execute(&body, w.content)
	}
	if err != nil {
		return fmt.Errorf("rendering the webhook template: %w", err)
	}
	if body.Len() > maxBody {
		return fmt.Errorf("the template output exceeds %d bytes", maxBody)
	}
	var noted error
	begun := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		if noted = handed(); noted != nil && n.DB.Shared() {
			_ = got.Conn.Close() // nothing is sent: another server may send it
			return
		}
		begun = true
	}})
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body.Bytes()))
	if err != nil {
		return errors.New("the webhook URL is invalid")
	}
	r.Header.Set("User-Agent", "Volant")
	r.Header.Set("Content-Type", "text/plain; charset=utf-8")
	if json.Valid(body.Bytes()) {
		r.Header.Set("Content-Type", "application/json")
	}
	for header, secret := range to.Headers {
		v, err := n.Secret(ctx, secret)
		if err != nil {
			return err
		}
		hidden.Add(append(strings.Fields(v), v)...)
		r.Header.Set(header, v)
	}
	resp, err := client.Do(r)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok { // it has the address, which may be a secret
			err = u.Err
		}
		if begun {
			return errors.Join(noted, fmt.Errorf("%w: %w", errUnsure, err))
		}
		return err
	}
	defer resp.Body.Close()                                   //nolint:errcheck // only read
	said, _ := io.ReadAll(io.LimitReader(resp.Body, maxRead)) // what can be read is shown
	switch {
	case resp.StatusCode < 300:
		return nil
	case resp.StatusCode < 400:
		return fmt.Errorf("the webhook returned %s; redirects are not followed, so configure the final URL", resp.Status)
	default:
		return fmt.Errorf("the webhook returned %s: %s", record.Cell(hidden.Hide(resp.Status)), record.Cell(shorten.Text(hidden.Hide(strings.ToValidUTF8(string(said), "?")), maxAnswer, "")))
	}
}

// partsOf returns the parts of a secret URL that would let someone use it.
func partsOf(address string) []string {
	out := []string{address}
	u, err := url.Parse(address)
	if err != nil {
		return out
	}
	out = append(out, u.RequestURI(), u.Path)
	out = append(out, strings.Split(u.EscapedPath(), "/")...)
	out = append(out, strings.Split(u.Path, "/")...)
	for _, values := range u.Query() {
		out = append(out, values...)
	}
	return out
}
