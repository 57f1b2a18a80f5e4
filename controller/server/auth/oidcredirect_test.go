package auth

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"golang.org/x/oauth2"
)

func TestClientSecretFollowsNoRedirectToAnotherOrigin(t *testing.T) {
	var reached atomic.Int32
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Add(1) }))
	defer other.Close()
	provider := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer provider.Close()

	ctx, cancel := new(Provider).context(t.Context())
	defer cancel()
	config := oauth2.Config{ClientID: "volant", ClientSecret: "secret", Endpoint: oauth2.Endpoint{TokenURL: provider.URL}}
	if _, err := config.Exchange(ctx, "code"); err == nil || reached.Load() != 0 {
		t.Errorf("expected an error and no request at the other origin, got %v and %d", err, reached.Load())
	}

	// The keys and the discovery document are public.
	resp, err := oauth2.NewClient(ctx, nil).Get(provider.URL)
	if err != nil {
		t.Fatal(err)
	}
	if err := resp.Body.Close(); err != nil || reached.Load() != 1 {
		t.Errorf("expected a request without credentials to follow the redirect, got %v and %d", err, reached.Load())
	}
}
