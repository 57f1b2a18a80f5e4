package modules

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"volant/controller/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/python"
	"volant/hostagent/undo/resource"
	"volant/internal/argspec"
	"volant/internal/lazyregexp"
	"volant/internal/py/pyjson"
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
	if err == nil && r != nil && r.code == http.StatusUnauthorized && q.request.basic != "" && len(r.header["Www-Authenticate"]) == 1 &&
		basicChallenge.MatchString(r.header.Get("Www-Authenticate")) {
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

// inKeys reports whether a key anywhere in v contains text. Before ansible-core 2.22, the module censors such keys.
func inKeys(v any, text string) bool {
	switch v := v.(type) {
	case *value.List:
		return slices.ContainsFunc(v.Items, func(e any) bool { return inKeys(e, text) })
	case *value.Dict:
		for k, e := range v.All() {
			if strings.Contains(value.Str(k), text) || inKeys(e, text) {
				return true
			}
		}
	}
	return false
}

// ownNames are the keys of the result that no header may be mistaken for, and the headers that Python acts on.
var ownNames = map[string]bool{
	"redirected": true, "elapsed": true, "changed": true, "json": true, "content": true, "body": true, "path": true, "failed": true,
	"status": true, "msg": true, "url": true, "cookies": true, "cookies_string": true, "location": true, "warnings": true, "deprecations": true,
	"invocation": true, "exception": true, "skipped": true, "rc": true, "dest": true, "set_cookie": true, "set_cookie2": true, "content_encoding": true, "ansible_facts": true,
}

// answered takes over the answer's headers, and its content where that is of
// interest.
func (q *question) answered(r *uriResponse) (string, error) {
	bad := r.code >= 400
	if !bad && r.code >= 300 || r.code == http.StatusUnauthorized && native.Deref(q.a.Username) != "" && !q.a.ForceBasic {
		return "", native.HandBack("the status %d requires special handling", r.code)
	}
	for name, values := range r.header {
		text := strings.Join(values, ", ")
		if bad {
			text = values[len(values)-1]
		}
		key := strings.ReplaceAll(strings.ToLower(name), "-", "_")
		if ownNames[key] || key[0] == '_' {
			return "", native.HandBack("unsupported header: %s", name)
		}
		q.res.Set(key, text)
	}
	q.res.Set("status", int64(r.code))
	if bad {
		q.res.Set("msg", fmt.Sprintf("HTTP Error %d: %s", r.code, r.reason))
	} else {
		q.res.Set("msg", "OK ("+cmp.Or(r.header.Get("Content-Length"), "unknown")+" bytes)")
		q.res.Set("cookies", value.NewDict(0))
		q.res.Set("cookies_string", "")
	}
	json, err := isJSON(r.header.Get("Content-Type"))
	if err != nil {
		return "", err
	}
	unread := !json && !q.a.ReturnContent && q.wanted(int64(r.code))
	if unread && !bad {
		return "", nil
	}
	b, err := io.ReadAll(io.LimitReader(r.body, maxContent+1))
	if err != nil || len(b) > maxContent || !utf8.Valid(b) {
		return "", native.HandBack("the response is truncated, too long or not UTF-8")
	}
	if unread { // of an error the module's library has read it already
		q.res.Set("body", string(b))
	}
	if json {
		if v, err := pyjson.DecodeString(string(b)); err == nil {
			q.res.Set("json", v)
		}
	}
	return string(b), nil
}

// maxContent bounds the bytes of an answer that are in memory.
const maxContent = 16 << 20

// isJSON reports whether the module tries to read an answer of that type as
// JSON; types in a way of their own are handed back.
func isJSON(contentType string) (bool, error) {
	if contentType == "" {
		return false, nil
	}
	kind, params, err := mime.ParseMediaType(contentType)
	if cs := strings.ToLower(params["charset"]); err != nil || strings.Contains(kind, ",") || cs != "" && cs != "utf-8" {
		return false, native.HandBack("unsupported response type %s", contentType)
	}
	_, sub, _ := strings.Cut(kind, "/")
	if _, suffix, ok := strings.Cut(sub, "+"); ok {
		sub = suffix
	}
	return sub == "json" || sub == "javascript", nil
}
