package server

import (
	"net/http"
	"net/url"
	"strings"

	"volant/internal/lazyregexp"
)

// mounted serves next below a path such as /volant, whether or not a proxy has removed it from
// the request. Handlers see and write paths without it: this is the only place that adds it to
// pages and headers.
func mounted(base string, next http.Handler) http.Handler {
	if base == "" {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(r.Context())
		trimBase(r.URL, base)
		if from, err := url.Parse(r.Referer()); err == nil && trimBase(from, base) {
			r.Header.Set("Referer", from.String())
		} else {
			r.Header.Del("Referer") // a page of another application on this host
		}
		next.ServeHTTP(&baseWriter{ResponseWriter: w, base: base}, r)
	})
}

// trimBase removes base from the path of u, and reports whether it was there.
func trimBase(u *url.URL, base string) bool {
	if !strings.HasPrefix(u.EscapedPath()+"/", base+"/") {
		return false
	}
	u.Path, u.RawPath = strings.TrimPrefix(u.Path, base), strings.TrimPrefix(u.RawPath, base)
	if u.Path == "" {
		u.Path = "/"
	}
	return true
}

// These match where an absolute path starts. html/template escapes quotation marks in text, so
// linkAttribute matches only markup.
var (
	linkAttribute = lazyregexp.New(`(\s(?:href|action|formaction|src|data-live)=")/`)
	linkHeaders   = map[string]*lazyregexp.Pattern{"Location": lazyregexp.New(`^()/`), "Link": lazyregexp.New(`(<)/`)}
)

// baseWriter puts base in front of the absolute paths in a response.
type baseWriter struct {
	http.ResponseWriter
	base    string // contains no $
	started bool
}

// WriteHeader implements http.ResponseWriter.
func (b *baseWriter) WriteHeader(status int) {
	if !b.started {
		b.started = true
		for name, start := range linkHeaders {
			values := b.Header()[name]
			for i, v := range values {
				values[i] = start.ReplaceAllString(v, "${1}"+b.base+"/")
			}
		}
	}
	b.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer. A page arrives in one call, so no attribute is split.
func (b *baseWriter) Write(p []byte) (int, error) {
	if !b.started {
		b.WriteHeader(http.StatusOK)
	}
	if !strings.HasPrefix(b.Header().Get("Content-Type"), "text/html") {
		return b.ResponseWriter.Write(p)
	}
	if _, err := b.ResponseWriter.Write([]byte(linkAttribute.ReplaceAllString(string(p), "${1}"+b.base+"/"))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Unwrap returns the underlying writer for http.ResponseController.
func (b *baseWriter) Unwrap() http.ResponseWriter { return b.ResponseWriter }
