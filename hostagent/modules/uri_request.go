package modules

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// uriRequest is a request as Python's urllib writes it.
type uriRequest struct {
	method, host, target string
	address              string // host and port
	secure               bool
	headers              *value.Dict // of the task, in order, by their names on the wire
	body                 *string
	basic                string // the Authorization header that answers a challenge; empty: there is none
}

var (
	requestURL  = lazyregexp.New(`^(https?)://((?:[\w.-]+|\[[0-9A-Fa-f:]+\])(:[0-9]+)?)([/?][!"$-~]*)?$`)
	headerName  = lazyregexp.New(`^[\w.-]+$`)
	headerValue = lazyregexp.New(`^[\t -~]*$`)
	letters     = lazyregexp.New(`[a-z]+`)
)

// encodeBody returns the body in its format, or nil if there is none. It adds the format's type to the
// option headers, where the result's invocation shows it.
func encodeBody(c *native.Call, a *uriArgs) (*string, error) {
	if a.Headers == nil || a.BodyFormat == "form-multipart" || !plainValue(a.Body, 0) {
		return nil, native.HandBack("unsupported body")
	}
	kind := map[string]string{"json": "application/json", "form-urlencoded": "application/x-www-form-urlencoded"}[a.BodyFormat]
	for name := range a.Headers.All() {
		if strings.EqualFold(value.Str(name), "content-type") {
			kind = ""
		}
	}
	if kind != "" {
		a.Headers = a.Headers.Clone()
		a.Headers.Set("Content-Type", kind)
		c.Params.Set("headers", a.Headers)
	}
	text, ok := a.Body.(string)
	switch {
	case ok:
	case a.BodyFormat == "json":
		b, err := pyjson.Encode(a.Body)
		text, ok = string(b), err == nil
	case a.Body == nil:
		return nil, nil
	case a.BodyFormat == "form-urlencoded":
		text, ok = formEncoded(a.Body)
	}
	if !ok {
		return nil, native.HandBack("unsupported body")
	}
	return &text, nil
}

// plainValue reports whether v reaches a Python module as it is.
func plainValue(v any, depth int) bool {
	ok := depth < 64
	switch v := v.(type) {
	case nil, bool, int64, float64:
	case string:
		return utf8.ValidString(v)
	case *value.List:
		for _, e := range v.Items {
			ok = ok && plainValue(e, depth+1)
		}
	case *value.Dict:
		for k, e := range v.All() {
			name, isText := k.(string)
			ok = ok && isText && utf8.ValidString(name) && !strings.HasPrefix(name, "__ansible") && plainValue(e, depth+1)
		}
	default:
		return false
	}
	return ok
}

// formEncoded encodes a dict or a list of pairs whose values are scalars or lists of scalars.
func formEncoded(body any) (string, bool) {
	var pairs []any
	switch body := body.(type) {
	case *value.List:
		pairs = body.Items
	case *value.Dict:
		for k, v := range body.All() {
			pairs = append(pairs, value.ListOf(k, v))
		}
	default:
		return "", false
	}
	var fields []string
	for _, p := range pairs {
		pair, ok := p.(*value.List)
		if !ok || len(pair.Items) != 2 {
			return "", false
		}
		name, ok := pair.Items[0].(string)
		values := pair.Items[1:]
		if list, isList := values[0].(*value.List); isList {
			values = list.Items
		}
		for _, v := range values {
			switch v.(type) {
			case nil:
			case string, bool, int64, float64:
				fields = append(fields, url.QueryEscape(name)+"="+url.QueryEscape(value.Str(v)))
			default:
				ok = false
			}
		}
		if !ok {
			return "", false
		}
	}
	return strings.Join(fields, "&"), true
}

func newURIRequest(a *uriArgs, method string, body *string) (*uriRequest, error) {
	m := requestURL.FindStringSubmatch(a.URL)
	if m == nil {
		return nil, native.HandBack("not a plain URL")
	}
	r := &uriRequest{method: method, host: m[2], address: m[2], target: m[4], secure: m[1] == "https", headers: value.NewDict(8), body: body}
	if m[3] == "" {
		r.address += map[bool]string{false: ":80", true: ":443"}[r.secure]
	}
	if !strings.HasPrefix(r.target, "/") {
		r.target = "/" + r.target
	}
	given := value.DictOf("user-agent", a.Agent)
	if a.Force {
		given.Set("cache-control", "no-cache")
	}
	for k, v := range a.Headers.All() {
		name, _ := k.(string)
		given.Set(strings.ToLower(name), v)
	}
	if user := native.Deref(a.Username); user != "" {
		credentials := user + ":" + native.Deref(a.Password)
		if given.Has("authorization") || !utf8.ValidString(credentials) {
			return nil, native.HandBack("unsupported credentials")
		}
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte(credentials))
		if a.ForceBasic {
			given.Set("authorization", basic)
		} else if a.Password != nil {
			r.basic = basic
		}
	}
	given.Set("connection", "close")
	for k, v := range given.All() {
		name := value.Str(k)
		_, isText := v.(string)
		_, isNumber := v.(int64)
		if !isText && !isNumber || !headerName.MatchString(name) || !headerValue.MatchString(value.Str(v)) ||
			name == "content-length" || name == "transfer-encoding" || a.Agent == "" {
			return nil, native.HandBack("unsupported request headers")
		}
		r.headers.Set(letters.ReplaceAllStringFunc(name, func(s string) string { return strings.ToUpper(s[:1]) + s[1:] }), value.Str(v))
	}
	return r, nil
}

// bytes returns the request. authorization is empty unless the server asked for credentials.
func (r *uriRequest) bytes(authorization string) []byte {
	b := []byte(r.method + " " + r.target + " HTTP/1.1\r\n")
	line := func(name, text string) { b = append(b, name+": "+text+"\r\n"...) }
	implied := func(name, text string) {
		if !r.headers.Has(name) {
			line(name, text)
		}
	}
	implied("Accept-Encoding", "identity")
	if r.body != nil {
		implied("Content-Type", "application/x-www-form-urlencoded")
	}
	if r.body != nil || r.method == http.MethodPost || r.method == http.MethodPut || r.method == http.MethodPatch {
		line("Content-Length", strconv.Itoa(len(native.Deref(r.body))))
	}
	implied("Host", r.host)
	if authorization != "" {
		line("Authorization", authorization)
	}
	for name, text := range r.headers.All() {
		line(value.Str(name), value.Str(text))
	}
	return append(append(b, "\r\n"...), native.Deref(r.body)...)
}
