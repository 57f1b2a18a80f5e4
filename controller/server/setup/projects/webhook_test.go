package projects

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testwait"
)

func TestWebhookSignatures(t *testing.T) {
	const body, key = `{"ref": "refs/heads/main"}`, "hunter22"
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(key))
	sign := func(key, text string) []byte {
		mac := hmac.New(sha256.New, []byte(key))
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	right, wrong := hex.EncodeToString(sign(secret, body)), hex.EncodeToString(sign("other", body))
	standard := "v1," + base64.StdEncoding.EncodeToString(sign(key, "id.1700000000."+body))
	for _, c := range []struct {
		header []string
		cause  string // "" if it is accepted
	}{
		{[]string{"X-Hub-Signature-256", "sha256=" + right, "X-Hub-Signature", "sha1=00"}, ""},
		{[]string{"X-Hub-Signature", "sha256=" + right}, ""},
		{[]string{"X-Gitea-Signature", right}, ""},
		{[]string{"X-Forgejo-Signature", right}, ""},
		{[]string{"X-Gitlab-Token", secret}, ""},
		{[]string{"Webhook-Id", "id", "Webhook-Timestamp", "1700000000", "Webhook-Signature", "v1,AAAA " + standard, "X-Gitlab-Token", "old"}, ""},
		{[]string{"Webhook-Id", "other", "Webhook-Timestamp", "1700000000", "Webhook-Signature", standard}, "Webhook-Signature does not match"},
		{[]string{"X-Hub-Signature-256", "sha256=" + wrong}, "X-Hub-Signature-256 does not match"},
		{[]string{"X-Gitlab-Token", secret[:10]}, "X-Gitlab-Token does not match"},
		{[]string{"X-Hub-Signature", "sha1=00"}, "other than SHA-256"},
		{[]string{"X-Gitea-Signature", "", "X-Other", secret}, "no signature"},
	} {
		header := http.Header{}
		for pair := range slices.Chunk(c.header, 2) {
			header.Set(pair[0], pair[1])
		}
		if err := verify(secret, header, strings.NewReader(body)); (err == nil) != (c.cause == "") || err != nil && !strings.Contains(err.Error(), c.cause) {
			t.Errorf("%q: expected the cause %q, got %v", c.header, c.cause, err)
		}
	}
}

func TestWebhookStartsSync(t *testing.T) {
	g := gittest.New(t)
	first := g.Commit(siteJob)
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main", Webhook: "secret"}, "hunter22"))
	run(t, m)
	testwait.Until(t, "the first fetch", func() bool { return m.Commit("infra") == first })
	second := g.Commit(siteJob + "# changed\n")
	must(t, m.Webhook(t.Context(), "infra", http.Header{"X-Gitlab-Token": {"hunter22"}}, http.NoBody))
	testwait.Until(t, "the fetch after the webhook", func() bool { return m.Commit("infra") == second })
}
