package modules

import (
	"cmp"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/hostagent/modules/native"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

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

// answered adds the response's headers to the result, and its content if that is needed.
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

// isJSON reports whether the module parses a response of that content type as JSON. It hands back unusual
// types.
func isJSON(contentType string) (bool, error) {
	if contentType == "" {
		return false, nil
	}
	kind, params, err := mime.ParseMediaType(contentType)
	if cs := strings.ToLower(params["charset"]); err != nil || strings.Contains(kind, ",") || strings.Contains(contentType, "*=") || cs != "" && cs != "utf-8" {
		return false, native.HandBack("unsupported response type %s", contentType)
	}
	_, sub, _ := strings.Cut(kind, "/")
	if _, suffix, ok := strings.Cut(sub, "+"); ok {
		sub = suffix
	}
	return sub == "json" || sub == "javascript", nil
}
