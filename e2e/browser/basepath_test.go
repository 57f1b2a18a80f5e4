package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
	"volant/internal/freeport"
	"volant/internal/testkit/sample"
)

// TestLiveBelowBasePath expects a new run to appear on an open page behind a proxy.
func TestLiveBelowBasePath(t *testing.T) {
	listen := freeport.Address(t).String()
	var streamed atomic.Bool
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: listen})
	forward.ModifyResponse = func(r *http.Response) error {
		if strings.HasPrefix(r.Header.Get("Content-Type"), "text/event-stream") {
			streamed.Store(true)
		}
		return nil
	}
	proxy := httptest.NewServer(http.StripPrefix("/volant", forward))
	t.Cleanup(proxy.Close)
	s := newSiteWith(t, 0, func(set *settings.Settings) { set.Listen, set.URL = listen, proxy.URL+"/volant" })
	s.address = proxy.URL + "/volant"
	s.Login()
	s.click("Runs")
	s.says("/volant/runs")
	if _, err := sample.Write(s.Records, sample.Run{Job: "appears.yml", Begun: time.Now(), Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}}); err != nil {
		t.Fatal(err)
	}
	s.says("appears")
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.problems) > 0 || !streamed.Load() {
		t.Errorf("problems = %q, event stream = %v; want none, and a stream", s.problems, streamed.Load())
	}
}
