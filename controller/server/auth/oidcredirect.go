package auth

import (
	"errors"
	"net/http"
)

// maxOIDCRedirects bounds the redirects of one request to the provider.
const maxOIDCRedirects = 10

// checkOIDCRedirect lets a request with credentials follow redirects only within its origin. The
// default policy would post the client secret to any host, and pass a token to another port.
func checkOIDCRedirect(next *http.Request, via []*http.Request) error {
	first := via[0]
	hasCredentials := first.Method != http.MethodGet || first.Header.Get("Authorization") != ""
	sameOrigin := next.URL.Scheme == first.URL.Scheme && next.URL.Host == first.URL.Host
	switch {
	case hasCredentials && !sameOrigin:
		return errors.New("the provider redirects a request with credentials to another origin")
	case len(via) >= maxOIDCRedirects:
		return errors.New("the provider redirects too often")
	}
	return nil
}
