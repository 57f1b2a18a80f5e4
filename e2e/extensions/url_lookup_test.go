package extensions

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// echoRequest answers with the agent, the credentials and two headers of the request.
func echoRequest(w http.ResponseWriter, r *http.Request) {
	user, pass, basic := r.BasicAuth()
	digest := strings.HasPrefix(r.Header.Get("Authorization"), "Digest ")
	switch {
	case r.URL.Path == "/moved":
		http.Redirect(w, r, "/", http.StatusFound)
	case r.URL.Path == "/basic" && !basic:
		w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
		w.WriteHeader(http.StatusUnauthorized)
	case r.URL.Path == "/digest" && !digest:
		w.Header().Set("WWW-Authenticate", `Digest realm="test", nonce="1", qop="auth"`)
		w.WriteHeader(http.StatusUnauthorized)
	default:
		_, _ = fmt.Fprintf(w, "%s|%s:%s|%s|%s", r.UserAgent(), user, pass, r.Header.Get("X-Key"), r.Header.Get("Cache-Control"))
	}
}

// The expected values are those of ansible-core 2.19.15.
func TestURLLookupHonorsItsSettings(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(echoRequest))
	defer server.Close()
	l := harness.NewLab(t, "process", "1")
	l.Env = append(l.Env, "ANSIBLE_LOOKUP_URL_UNREDIR_HEADERS=x-key,x-other",
		"ANSIBLE_CONFIG="+l.File("url.cfg", "[url_lookup]\nagent = ini\nforce = yes\nuse_netrc = no\n"),
		"NETRC="+l.File("netrc", "machine 127.0.0.1 login net password rc\n"))
	out, code := l.Playbook(`
- hosts: all
  gather_facts: false
  tasks:
    - assert:
        that:
          - lookup('url', u) == 'ini|:||no-cache'
          - lookup('url', u, force='no', http_agent='direct') == 'direct|:||'
          - lookup('url', u, headers=key) == 'ini|:|k|no-cache'
          - lookup('url', u ~ '/moved', headers=key) == 'ini|:||no-cache'
          - lookup('url', u ~ '/moved', headers=key, unredirected_headers=[]) == 'ini|:|k|no-cache'
          - lookup('url', u, use_netrc=true) == 'ini|net:rc||no-cache'
          - lookup('url', u, username='a', password='b') == 'ini|:||no-cache'
          - lookup('url', u ~ '/basic', username='a', password='b') == 'ini|a:b||no-cache'
          - lookup('url', u | replace('//', '//a:b@') ~ '/basic') == 'ini|a:b||no-cache'
          - lookup('url', u ~ '/digest', username='a', password='b') == 'ini|:||no-cache'
          - lookup('url', u, ciphers=['HIGH']) == 'ini|:||no-cache'
          - lookup('url', u, ciphers=['unknown'], errors='ignore') is none
      vars: {key: {X-Key: k}}
    - {command: echo page, register: page}
    - assert:
        that:
          - lookup('url', u ~ '/' ~ page.stdout) == 'var|net:rc||no-cache'
          - lookup('url', u, username='a', password='b') == 'var|a:b||no-cache'
      vars: {ansible_lookup_url_agent: var, ansible_lookup_url_use_netrc: true, ansible_lookup_url_force_basic_auth: true}
`, "-e", "u="+server.URL)
	l.Want(out, code, 0, "ok=3")
}
