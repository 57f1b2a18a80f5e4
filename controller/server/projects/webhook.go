package projects

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"net/http"
	"strings"
)

// Webhook is told by GitHub, GitLab, Gitea or Forgejo that somebody has pushed. body is what
// they sent; the header has its signature, or the secret itself (GitLab).
func (m *Manager) Webhook(ctx context.Context, name string, header http.Header, body []byte) error {
	p, ok := m.Settings.Projects[name]
	if !ok || p.Git == "" || p.Webhook == "" {
		return mistake("This project takes no webhooks.")
	}
	secret, err := m.Secret(ctx, name, p.Webhook)
	if err != nil {
		return err
	}
	if secret == "" || !signed(secret, header, body) {
		return mistake("The signature is wrong: the secret there and the one here differ.")
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // whoever calls does not wait
	m.work.Go(func() {                                            // ends with the fetch
		defer cancel()
		go func() { // ends with the fetch, or with the server
			select {
			case <-m.ending:
				cancel()
			case <-ctx.Done():
			}
		}()
		if err := m.Sync(ctx, name); err != nil {
			m.Log.Warn("A project cannot be brought up to date", "project", name, "error", err)
		}
	})
	return nil
}

// signed tells whether whoever sent a body knows the secret.
func signed(secret string, header http.Header, body []byte) bool {
	if token := header.Get("X-Gitlab-Token"); token != "" {
		return subtle.ConstantTimeCompare([]byte(token), []byte(secret)) == 1
	}
	given := strings.TrimPrefix(header.Get("X-Hub-Signature-256"), "sha256=")
	if given == "" {
		given = header.Get("X-Gitea-Signature")
	}
	sent, err := hex.DecodeString(given)
	if err != nil {
		return false
	}
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write(body)
	return hmac.Equal(sent, mac.Sum(nil))
}
