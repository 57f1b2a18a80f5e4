package server

import (
	"net/http"
	"net/netip"
	"path"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"

	"volant/controller/server/auth"
	"volant/metrics"
)

// policy is the Content-Security-Policy. A page loads only this server's resources and runs only its script
// file, so text from a host cannot execute there.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// withSecurityHeaders sets the security headers.
func withSecurityHeaders(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		if r.TLS != nil {
			h.Set("Strict-Transport-Security", "max-age=31536000")
		}
		next.ServeHTTP(w, r)
	})
}

// withRecovery logs a panic in a handler and responds with an internal error.
func (s *Server) withRecovery(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			switch fault := recover(); fault {
			case nil:
			case http.ErrAbortHandler: // wanted
				panic(fault)
			default:
				s.Log.Error("Panic while handling a request", "path", r.URL.Path, "fault", fault, "stack", string(debug.Stack()))
				http.Error(w, "Internal server error. See the server log for details.", http.StatusInternalServerError)
			}
		}()
		next.ServeHTTP(w, r)
	})
}

// refuseVersion1 answers all requests below /api/v1 except the upload of records. It precedes the
// check of rights, which would tell a token with a narrow scope only that it is not allowed.
func refuseVersion1(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/api/v1/") && kindOf(r.URL.Path) != "report" {
			auth.Problem(w, http.StatusGone, "Version 1 of the API has been removed. Upgrade the volant client to the release of the server. "+
				"Other programs must use /api/v2, which /api/v2/openapi.json describes.")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// forwarded sets the host of a request to the one that a trusted proxy forwards.
func (s *Server) forwarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, _ := netip.ParseAddrPort(r.RemoteAddr) // otherwise it is not the address of a proxy
		if host := r.Header.Get("X-Forwarded-Host"); hostForm.MatchString(host) && s.Settings.Proxies.Contains(from.Addr()) {
			r.Host = host
		}
		next.ServeHTTP(w, r)
	})
}

// withMetrics records the metrics of requests.
func (s *Server) withMetrics(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begun := time.Now()
		c := &statusRecorder{ResponseWriter: w, status: http.StatusOK}
		next.ServeHTTP(c, r)
		kind := kindOf(r.URL.Path)
		s.metrics.Request(kind, c.status, time.Since(begun))
		if kind == "report" && c.status == http.StatusOK && strings.Contains(r.URL.Path, "/records/") && strings.TrimLeft(r.URL.Query().Get("offset"), "0") == "" {
			s.metrics.Received()
		}
		alerts, _ := path.Match("/api/v2/projects/*/alerts", r.URL.Path) // the pattern is valid
		if alerts && c.status/100 == 4 && auth.HasToken(r) {
			s.metrics.WebhookRefused()
		}
	})
}

// kindOf classifies a request for the metrics.
func kindOf(urlPath string) string {
	for _, k := range [][2]string{
		{"/live", metrics.KindLive},
		{"/api/v1/records/", "report"},
		{"/api/v1/facts/", "report"},
		{"/api/", "api"},
		{"/static/", "other"},
		{"/manual/", "other"},
		{"/healthz", "other"},
		{"/metrics", "other"},
	} {
		if strings.HasPrefix(urlPath, k[0]) {
			return k[1]
		}
	}
	return "page"
}

// statusRecorder records the status of a response.
type statusRecorder struct {
	http.ResponseWriter
	status int
	begun  bool
}

// WriteHeader implements http.ResponseWriter.
func (s *statusRecorder) WriteHeader(status int) {
	if !s.begun && status >= http.StatusOK {
		s.status, s.begun = status, true
	}
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap returns the underlying writer for http.ResponseController.
func (s *statusRecorder) Unwrap() http.ResponseWriter { return s.ResponseWriter }

// compressed compresses text responses for clients that accept it.
func compressed(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			next.ServeHTTP(w, r)
			return
		}
		z := &gzipResponse{ResponseWriter: w}
		defer z.close()
		next.ServeHTTP(z, r)
	})
}

var gzipWriters = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return w
}}

// gzipResponse compresses a response whose content type is text. Events are not compressed, because they must not be buffered.
type gzipResponse struct {
	http.ResponseWriter
	out   *gzip.Writer
	begun bool
}

// WriteHeader implements http.ResponseWriter.
func (z *gzipResponse) WriteHeader(status int) {
	h := z.Header()
	kind := h.Get("Content-Type")
	text := strings.HasPrefix(kind, "text/") || strings.HasPrefix(kind, "application/json") || strings.HasPrefix(kind, "application/problem+json")
	if !z.begun && text && !strings.HasPrefix(kind, "text/event-stream") && h.Get("Content-Encoding") == "" && h.Get("Content-Range") == "" &&
		status != http.StatusNoContent && status != http.StatusNotModified {
		h.Set("Content-Encoding", "gzip")
		h.Add("Vary", "Accept-Encoding")
		h.Del("Content-Length")
		z.out, _ = gzipWriters.Get().(*gzip.Writer)
		z.out.Reset(z.ResponseWriter)
	}
	z.begun = true
	z.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (z *gzipResponse) Write(b []byte) (int, error) {
	if !z.begun {
		z.WriteHeader(http.StatusOK)
	}
	if z.out != nil {
		return z.out.Write(b)
	}
	return z.ResponseWriter.Write(b)
}

// Unwrap returns the underlying writer for http.ResponseController.
func (z *gzipResponse) Unwrap() http.ResponseWriter { return z.ResponseWriter }

func (z *gzipResponse) close() {
	if z.out != nil {
		_ = z.out.Close() // the client disconnected
		gzipWriters.Put(z.out)
	}
}
