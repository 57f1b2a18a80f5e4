package server

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestBasePathInHeaders(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{"Location", "/api/v2/requests/1", "/volant/api/v2/requests/1"},
		{"Location", "https://sso.example.com/a", "https://sso.example.com/a"},
		{"Link", `</a?p=1>; rel="prev", </a?p=3>; rel="next"`, `</volant/a?p=1>; rel="prev", </volant/a?p=3>; rel="next"`},
	} {
		w := httptest.NewRecorder()
		mounted("/volant", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(c.name, c.value)
			w.WriteHeader(http.StatusCreated)
		})).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/volant/a", nil))
		if got := w.Header().Get(c.name); got != c.want {
			t.Errorf("%s = %q, want %q", c.name, got, c.want)
		}
	}
}
