package undocmd

import (
	"context"
	"fmt"
	"testing"

	"volant/controller/run"
)

func TestPassphrasesOfThePreviewAreNotAskedAgain(t *testing.T) {
	const key, password, code = "Enter passphrase for key 'id': ", "(ops@h1) Password: ", "(ops@h1) One-time password: "
	asked := 0
	q := &run.Questions{Passphrase: func(context.Context, string) (string, error) {
		asked++
		return fmt.Sprint("answer ", asked), nil
	}}
	want := func(prompt, answer string) {
		t.Helper()
		if got, err := q.Passphrase(t.Context(), prompt); got != answer || err != nil {
			t.Errorf("%s: expected %q, got %q (%v)", prompt, answer, got, err)
		}
	}
	replay := rememberPassphrases(q)
	want(key, "answer 1")
	want(key, "answer 2") // the first was wrong
	want(code, "answer 3")
	want(password, "answer 4")
	replay()
	want(password, "answer 4")
	want(key, "answer 2")
	want(code, "answer 5")
}

func TestReverseCommandAsksForSecretsAgain(t *testing.T) {
	opt := &hostOptions{ExtraVars: []string{"token=secret-value"}}
	opt.AskBecomePass = true
	opt.VaultID = []string{"prod@prompt"}

	const want = "[--ask-become-pass --vault-id prod@prompt] [-e token=...]"
	if got := fmt.Sprint(opt.unrecorded()); got != want {
		t.Errorf("expected %s, got %s", want, got)
	}
}
