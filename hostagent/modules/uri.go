package modules

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/python"
	"volant/hostagent/undo/resource"
	"volant/internal/argspec"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/wire"
)

type uriArgs struct {
	urlCommon
	Username      *string     `arg:"url_username,alias=user"`
	Password      *string     `arg:"url_password,nolog,alias=password"`
	Dest          *string     `arg:"dest,type=path"`
	Body          any         `arg:"body"`
	BodyFormat    string      `arg:"body_format,default=raw,choices=form-urlencoded|json|raw|form-multipart"`
	Src           *string     `arg:"src,type=path"`
	Method        string      `arg:"method,default=GET"`
	ReturnContent bool        `arg:"return_content,default=no"`
	Follow        string      `arg:"follow_redirects,default=safe,choices=all|no|none|safe|urllib2|yes"`
	Creates       *string     `arg:"creates,type=path"`
	Removes       *string     `arg:"removes,type=path"`
	StatusCode    *value.List `arg:"status_code,elements=int,default=200"`
	Timeout       int64       `arg:"timeout,default=30"`
	Headers       *value.Dict `arg:"headers,default={}"`
	UnixSocket    *string     `arg:"unix_socket,type=path"`
	RemoteSrc     bool        `arg:"remote_src,default=no"`
	CAPath        *string     `arg:"ca_path,type=path"`
	Unredirected  []string    `arg:"unredirected_headers,default="`
	Decompress    bool        `arg:"decompress,default=yes"`
	Ciphers       []string    `arg:"ciphers"`
	UseNetrc      bool        `arg:"use_netrc,default=yes"`
	native.FileCommon
}

var uriModule = native.Select(compat.URIRedirectChoices,
	native.Define(uri, native.Exclusive("body", "src"), native.UnsafeWritesRule),
	native.Define(uri, native.Exclusive("body", "src"), native.UnsafeWritesRule,
		native.Option("follow_redirects", func(o *argspec.Option) { o.Choices = []any{"all", "none", "safe", "urllib2"} })))

var methodWord = lazyregexp.New(`^[A-Z]+$`)

// uri sends the bytes that the Python module would send. A response that it does not cover goes to
// the Python module as a python.Replay, so a request is never sent twice.
func uri(ctx context.Context, c *native.Call, a *uriArgs) (native.Result, error) {
	if c.Check {
		return nil, c.NoCheck()
	}
	method := strings.ToUpper(a.Method)
	if !methodWord.MatchString(method) {
		return nil, native.Fail("Parameter 'method' needs to be a single word in uppercase, like GET or POST.")
	}
	describeRequest(c, a, method)
	if a.Src != nil || a.Dest != nil || a.UnixSocket != nil || len(a.Ciphers) > 0 || len(a.Unredirected) > 0 || a.Follow == "yes" || a.Follow == "no" ||
		a.Timeout <= 0 || a.Timeout > 1<<20 || a.StatusCode == nil {
		return nil, native.HandBack("unsupported options")
	}
	body, err := encodeBody(c, a)
	if err != nil {
		return nil, err
	}
	if a.Creates != nil && native.Exists(c.AbsPath(*a.Creates)) {
		return value.DictOf("stdout", "skipped, since '"+*a.Creates+"' exists", "changed", false), nil
	}
	if a.Removes != nil && !native.Exists(c.AbsPath(*a.Removes)) {
		return value.DictOf("stdout", "skipped, since '"+*a.Removes+"' does not exist", "changed", false), nil
	}
	q := &question{a: a, res: value.DictOf("redirected", false, "url", a.URL, "changed", false)}
	q.web = &web{Call: c, a: &a.urlCommon, limit: time.Duration(a.Timeout) * time.Second, netrc: a.UseNetrc}
	if err := q.plain(); err != nil {
		return nil, err
	}
	if q.request, err = newURIRequest(a, method, body); err != nil {
		return nil, err
	}
	if q.roots, err = q.authorities(native.Deref(a.CAPath)); err != nil {
		return nil, err
	}
	if method != http.MethodGet && method != http.MethodHead || body != nil { // a server on this host may change its files
		if err := c.Act(resource.Program("uri")); err != nil {
			return nil, err
		}
	}
	return q.ask(ctx)
}

// describeRequest announces a request that writes, whichever module makes it. The path
// and query of its URL may be secret.
func describeRequest(c *native.Call, a *uriArgs, method string) {
	switch {
	case c.Describe == nil || method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions:
	case a.Creates != nil && native.Exists(c.AbsPath(*a.Creates)), a.Removes != nil && !native.Exists(c.AbsPath(*a.Removes)):
	default:
		name := method + " request"
		if u, err := url.Parse(a.URL); err == nil && u.Host != "" && !c.NoLog {
			name += " to " + u.Host
		}
		c.Describe(resource.Named(wire.ChangeExternal, name))
	}
}

// question is one run of uri.
type question struct {
	*web
	a       *uriArgs
	request *uriRequest
	roots   *x509.CertPool // nil: the host's
	res     native.Result
	sent    python.Replay // the responses so far
}

func (q *question) ask(ctx context.Context) (native.Result, error) {
	started := time.Now()
	r, err := q.send(ctx, "")
	if r != nil && q.request.basic != "" && r.asksForPassword() {
		r, err = q.send(ctx, q.request.basic)
	}
	q.sent.Elapsed = int64(time.Since(started) / time.Second)
	q.res.Set("elapsed", q.sent.Elapsed)
	content := ""
	if r != nil {
		content, err = q.answered(r)
	}
	if password := native.Deref(q.a.Password); err == nil && password != "" && inKeys(q.res, password) {
		err = native.HandBack("a key of the result contains the password")
	}
	if h, ok := errors.AsType[*native.HandBackError](err); ok && q.sent.Conn != nil && ctx.Err() == nil {
		h.Reason, h.Replay = "the request was sent; "+h.Reason, &q.sent
		return nil, h
	}
	if q.sent.Conn != nil {
		_ = q.sent.Conn.Close()
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	if q.a.ReturnContent {
		q.res.Set("content", content)
	}
	status, _ := q.res.Lookup("status").(int64)
	if q.wanted(status) {
		return q.res, nil
	}
	msg, _ := q.res.Str("msg")
	q.res.Delete("msg")
	return nil, &native.Failure{Msg: fmt.Sprintf("Status code was %d and not %s: %s", status, value.Repr(q.a.StatusCode), msg), Extra: q.res}
}

var basicChallenge = lazyregexp.New(`^(?i)Basic realm="[^"',]*"(, ?charset="?[\w-]+"?)?$`)

// asksForPassword reports whether Python would repeat the request with basic authentication, and add nothing else.
func (r *uriResponse) asksForPassword() bool {
	challenges := r.header["Www-Authenticate"]
	return r.code == http.StatusUnauthorized && len(challenges) == 1 && basicChallenge.MatchString(challenges[0]) &&
		r.header["Set-Cookie"] == nil && r.header["Set-Cookie2"] == nil
}

// send sends the request once. It returns neither a response nor an error for a failure that it has
// put into the result.
func (q *question) send(ctx context.Context, authorization string) (*uriResponse, error) {
	if last, ok := q.sent.Conn.(*exchange); ok { // Python does not read the body of a challenge
		last.err = io.EOF
		_ = last.Close()
	}
	failed := func(msg string) (*uriResponse, error) {
		q.res.Set("msg", msg)
		q.res.Set("status", int64(-1))
		return nil, nil
	}
	var config *tls.Config
	if q.request.secure {
		config = q.tlsConfig(q.roots)
	}
	x, err := q.connect(ctx, q.request.address, config)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return failed("Request failed: <urlopen error [Errno 111] Connection refused>")
	}
	if err != nil {
		return nil, native.HandBack("the connection failed")
	}
	q.sent.Conn, q.sent.Responses = x, append(q.sent.Responses, x.replay())
	if _, err := x.conn.Write(q.request.bytes(authorization)); err != nil {
		x.err = x.pythonError("write", err)
		return failed("Request failed: <urlopen error " + x.err.Error() + ">")
	}
	if r := x.response(q.request.method); r != nil {
		return r, nil
	}
	if timeout, ok := errors.AsType[timedOut](x.err); ok && x.read.Len() == 0 {
		return failed("Connection failure: " + string(timeout))
	}
	return nil, native.HandBack("the response is irregular")
}

// wanted reports whether status_code names the status.
func (q *question) wanted(status int64) bool {
	return slices.Contains(q.a.StatusCode.Items, any(status))
}
