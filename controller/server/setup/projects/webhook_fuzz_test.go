package projects

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// FuzzHook checks the signature of webhooks, which is all that the server reads of them. Any
// body is accepted with its own signature, and no headers are accepted without that signature
// or the secret.
func FuzzHook(f *testing.F) {
	sign := func(secret string, body []byte) string {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write(body)
		return hex.EncodeToString(mac.Sum(nil))
	}
	signed := func(secret string, header http.Header, body []byte) bool {
		return verify(secret, header, bytes.NewReader(body)) == nil
	}
	push := []byte(`{"ref": "refs/heads/main"}`)
	f.Add("hunter22", push, "sha256="+sign("hunter22", push), "", "")
	f.Add("hunter22", push, "sha256=", strings.ToUpper(sign("hunter22", push)), "")
	f.Add("hunter22", push, sign("hunter22", push)[:32], "zz", "")
	f.Add("hunter22", []byte{}, "", "", "hunter22")
	f.Add("hunter22", []byte{}, "", "", "")
	f.Fuzz(func(t *testing.T, secret string, body []byte, github, gitea, gitlab string) {
		if secret == "" { // verify refuses it
			return
		}
		sum := sign(secret, body)
		proved := gitlab == secret || strings.EqualFold(strings.TrimPrefix(github, "sha256="), sum) || strings.EqualFold(strings.TrimPrefix(gitea, "sha256="), sum)
		if header := (http.Header{"X-Hub-Signature-256": {github}, "X-Gitea-Signature": {gitea}, "X-Gitlab-Token": {gitlab}}); signed(secret, header, body) && !proved {
			t.Errorf("%q is accepted, want it refused", header)
		}
		for _, header := range []http.Header{{"X-Hub-Signature-256": {"sha256=" + sum}}, {"X-Gitea-Signature": {sum}}} {
			if !signed(secret, header, body) || signed(secret, header, slices.Concat(body, []byte{0})) || signed(secret+"x", header, body) {
				t.Errorf("%q: want it accepted for this body and secret only", header)
			}
		}
	})
}
