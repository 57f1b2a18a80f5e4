package promgate

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/prometheus/client_golang/api"
	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	prom "github.com/prometheus/common/model"

	"volant/controller/server/setup/settings"
	"volant/internal/wait"
)

const (
	maxResponse = 32 << 20 // bytes, after decompression
	maxError    = 300      // characters
	attempts    = 3
	retryDelay  = 250 * time.Millisecond // grows with each attempt
)

// client queries one Prometheus.
type client struct {
	api       v1.API
	transport *http.Transport
	header    http.Header
	timeout   time.Duration
	secrets   []string // which an error may repeat
}

// newClient reads the credentials. The caller closes the idle connections of the transport.
func newClient(ctx context.Context, p settings.Prometheus, secret func(context.Context, string) (string, error)) (*client, error) {
	config, err := p.TLSConfig()
	if err != nil {
		return nil, err
	}
	c := &client{transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config}, header: http.Header{}, timeout: time.Duration(p.Timeout)}
	for name, value := range p.Headers {
		c.header.Set(name, value)
	}
	credential, err := p.FileCredential()
	if name := p.PasswordSecret + p.TokenSecret; name != "" {
		credential, err = secret(ctx, name)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading the credentials: %w", err)
	case p.User != "":
		c.secrets = []string{base64.StdEncoding.EncodeToString([]byte(p.User + ":" + credential)), credential}
		c.header.Set("Authorization", "Basic "+c.secrets[0])
	case credential != "":
		c.secrets = []string{strings.TrimSpace(credential)}
		c.header.Set("Authorization", "Bearer "+c.secrets[0])
	}
	inner, err := api.NewClient(api.Config{Address: p.URL, RoundTripper: c})
	c.api = v1.NewAPI(inner)
	return c, err
}

var errRedirect = errors.New("the server answered with a redirect; configure the final URL")

// RoundTrip adds the headers, bounds the response, and refuses redirects, which would pass the credentials on.
func (c *client) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	maps.Copy(r.Header, c.header)
	query := r.URL.Query()
	// These parameters are for VictoriaMetrics. Other servers ignore them.
	query.Set("deny_partial_response", "1") // a cluster gives no warning
	query.Set("nocache", "1")               // or it answers with the values of 30 seconds ago
	if lookback, ok := r.Context().Value(lookbackKey{}).(time.Duration); ok {
		query.Set("max_lookback", fmt.Sprint(lookback.Seconds()))
		query.Set("step", fmt.Sprint(max(lookback, time.Second).Seconds())) // timestamp() evaluates five minutes in these steps
	}
	r.URL.RawQuery = query.Encode()
	resp, err := c.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode/100 == 3 {
		_ = resp.Body.Close() // unread
		return nil, errRedirect
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, maxResponse)
	return resp, nil
}

// instant evaluates a query at the current time of Prometheus, and retries transient errors.
func (c *client) instant(ctx context.Context, query string, options ...v1.Option) (prom.Vector, error) {
	for attempt := 1; ; attempt++ {
		limited, cancel := context.WithTimeout(ctx, c.timeout)
		value, warnings, _, err := c.api.Query(limited, query, time.Time{}, options...)
		cancel()
		for _, warning := range warnings {
			if err == nil && !strings.HasPrefix(warning, "PromQL info:") { // Prometheus 2 reports advice as warnings
				err = fmt.Errorf("the result may be incomplete: %s", warning)
			}
		}
		if err == nil {
			vector, ok := value.(prom.Vector)
			if !ok {
				return nil, errors.New("the result is not an instant vector with a series for each host")
			}
			return vector, nil
		}
		if attempt == attempts || !transient(err) || !wait.Sleep(ctx, time.Duration(attempt)*retryDelay) {
			return nil, c.explain(err)
		}
	}
}

type lookbackKey struct{}

// instantWithin is instant, but asks that selectors ignore samples older than lookback.
func (c *client) instantWithin(ctx context.Context, query string, lookback time.Duration) (prom.Vector, error) {
	return c.instant(context.WithValue(ctx, lookbackKey{}, lookback), query, v1.WithLookbackDelta(lookback))
}

func transient(err error) bool {
	if e, ok := errors.AsType[*v1.Error](err); ok {
		return e.Type != v1.ErrBadData && e.Type != v1.ErrExec && (e.Type != v1.ErrClient || strings.HasSuffix(e.Msg, "429"))
	}
	return !errors.Is(err, errRedirect) && !errors.As(err, new(*http.MaxBytesError))
}

// explain returns an error that users may see: one short line without the URL and the credentials.
func (c *client) explain(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err
	}
	text := err.Error()
	switch e, ok := errors.AsType[*v1.Error](err); {
	case ok && e.Type == v1.ErrBadResponse:
		text = "the response is not from the Prometheus API"
	case ok:
		text = e.Msg
	case errors.Is(err, context.DeadlineExceeded):
		text = fmt.Sprintf("no response within %s", c.timeout)
	case errors.As(err, new(*http.MaxBytesError)):
		text = fmt.Sprintf("the response exceeds %d MB", maxResponse>>20)
	}
	for _, secret := range c.secrets {
		text = strings.ReplaceAll(text, secret, "********")
	}
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
	return fmt.Errorf("%.*s", maxError, text)
}
