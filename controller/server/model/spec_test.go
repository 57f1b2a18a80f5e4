package model

import (
	"encoding/json"
	"testing"
)

// Approvals in the database name this digest, so every release must compute it for this spec.
func TestStoredSpecKeepsItsDigest(t *testing.T) {
	const stored = `{"project":"infra","job":"site","content":{"commit":"c0ffee"},` +
		`"definition":{"playbooks":["site.yml"],"vars":{"big":9007199254740993},"prompts":{"pin":{"secret":true},"zone":{"value":"a"}}},` +
		`"rules":{"approve":"leads","windows":["sat,sun 22:00-24:00 Europe/Berlin"],"timeout":60000000000},` +
		`"options":{"hosts":["web1"],"answers":{"zone":"a"},"secret_answers":["pin"],"anyway":true},"requester":{"kind":"user","name":"ana"},"reason":"why"}`
	var s RunSpec
	if err := json.Unmarshal([]byte(stored), &s); err != nil || s.Encode() != stored {
		t.Errorf("expected the spec to encode as it was stored, got %s, %v", s.Encode(), err)
	}
	if want := "a381434e905f32d8bfef285803c357da58f5a4f0333773cab43458da269ebab2"; s.Digest() != want {
		t.Errorf("expected the digest %s, got %s", want, s.Digest())
	}
}
