package browser

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
)

// gateway stands between the browser and the server. It makes the network slow or lossy, ends the
// session, and notes the forms that pass. It is also the identity provider, below /provider.
type gateway struct {
	*httptest.Server
	server *url.URL

	loggedOut atomic.Bool  // the server gets no cookie
	lossy     atomic.Bool  // the server gets a form, but the browser gets no answer
	live      atomic.Bool  // pages hear of changes
	slow      sync.RWMutex // forms wait while it is locked

	mu    sync.Mutex
	posts []post
}

// post is a form and its answer.
type post struct {
	path, body string
	status     int
	location   string
}

// statusLost is an error that only a proxy sends.
const statusLost = 499

// ServeHTTP implements http.Handler.
func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	proxy := httputil.NewSingleHostReverseProxy(g.server)
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {} // the browser has left the page
	if g.loggedOut.Load() {
		r.Header.Del("Cookie")
	}
	switch {
	case r.URL.Path == "/provider/.well-known/openid-configuration":
		issuer := g.URL + "/provider"
		_ = json.NewEncoder(w).Encode(map[string]string{"issuer": issuer, "authorization_endpoint": issuer + "/login"}) // the form shows a failure
	case r.URL.Path == "/provider/login":
		_, _ = io.WriteString(w, `<!doctype html><link rel="icon" href="data:,">The provider's login`) // the test waits for it
	case strings.HasPrefix(r.URL.Path, "/live") && !g.live.Load():
		<-r.Context().Done()
	case r.Method == http.MethodPost:
		g.post(proxy, w, r)
	default:
		proxy.ServeHTTP(w, r)
	}
}

func (g *gateway) post(proxy http.Handler, w http.ResponseWriter, r *http.Request) {
	g.slow.RLock()
	defer g.slow.RUnlock()
	body, _ := io.ReadAll(r.Body) // the server refuses a partial form
	r.Body = io.NopCloser(strings.NewReader(string(body)))
	answer := httptest.NewRecorder()
	proxy.ServeHTTP(answer, r)
	g.mu.Lock()
	g.posts = append(g.posts, post{r.URL.Path, string(body), answer.Code, answer.Header().Get("Location")})
	g.mu.Unlock()
	if g.lossy.Load() {
		w.WriteHeader(statusLost)
		return
	}
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	_, _ = w.Write(answer.Body.Bytes()) // the browser has left the page
}

// takePosts returns the forms that have passed since the last call.
func (g *gateway) takePosts() []post {
	g.mu.Lock()
	defer g.mu.Unlock()
	posts := g.posts
	g.posts = nil
	return posts
}
