package projects

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// Webhook verifies a call from a git host and schedules a sync. It reads the body only to check
// the signature. The error is for the log, not for the caller, who is not authenticated.
func (m *Manager) Webhook(ctx context.Context, name string, header http.Header, body io.Reader) error {
	s := m.state(name)
	switch {
	case s.Git == "":
		return errors.New("no git project has this name")
	case s.Webhook == "":
		return errors.New("the project has no webhook secret in server.yml")
	}
	secret, err := m.Secret(ctx, name, s.Webhook)
	if err == nil {
		err = verify(secret, header, body)
	}
	if err == nil {
		s.syncAfter(0)
	}
	return err
}

// hexHeaders have the HMAC-SHA256 of the body: those of GitHub, Bitbucket, Gitea, Forgejo and Gogs.
var hexHeaders = []string{"X-Hub-Signature-256", "X-Hub-Signature", "X-Gitea-Signature", "X-Forgejo-Signature", "X-Gogs-Signature"}

// verify returns nil if any header proves that the sender knows the secret. The age of a
// signature is not checked: a repeated call only fetches again.
func verify(secret string, header http.Header, body io.Reader) error {
	if secret == "" {
		return errors.New("the project's webhook secret is empty")
	}
	// GitLab's signing token follows the Standard Webhooks specification.
	key := []byte(secret)
	if encoded, ok := strings.CutPrefix(secret, "whsec_"); ok {
		if decoded, err := base64.StdEncoding.DecodeString(encoded); err == nil && len(decoded) > 0 {
			key = decoded
		}
	}
	plain, standard := hmac.New(sha256.New, []byte(secret)), hmac.New(sha256.New, key)
	standard.Write([]byte(header.Get("Webhook-Id") + "." + header.Get("Webhook-Timestamp") + "."))
	if _, err := io.Copy(io.MultiWriter(plain, standard), body); err != nil {
		return fmt.Errorf("reading the body: %w", err)
	}
	var wrong []string
	valid := false
	check := func(name, got, want string) {
		if got != "" {
			valid, wrong = valid || hmac.Equal([]byte(got), []byte(want)), append(wrong, name)
		}
	}
	check("X-Gitlab-Token", header.Get("X-Gitlab-Token"), secret)
	want := "v1," + base64.StdEncoding.EncodeToString(standard.Sum(nil))
	for signature := range strings.FieldsSeq(header.Get("Webhook-Signature")) {
		check("Webhook-Signature", signature, want)
	}
	for _, name := range hexHeaders {
		if value := strings.TrimPrefix(header.Get(name), "sha256="); !strings.Contains(value, "=") {
			check(name, strings.ToLower(value), hex.EncodeToString(plain.Sum(nil)))
		}
	}
	switch {
	case valid:
		return nil
	case len(wrong) > 0:
		return fmt.Errorf("%s does not match the project's webhook secret", strings.Join(slices.Compact(wrong), ", "))
	case header.Get("X-Hub-Signature") != "":
		return errors.New("X-Hub-Signature uses an algorithm other than SHA-256")
	}
	return errors.New("the request has no signature; set the secret in the webhook on the git host")
}
