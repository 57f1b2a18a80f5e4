package undocmd

import (
	"context"
	"fmt"
	"testing"

	"volant/controller/run"
)

func TestPassphrasesOfThePreviewAreNotAskedAgain(t *testing.T) {
	const key, code = "Enter passphrase for key 'id': ", "Verification code: "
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
	replay()
	want(key, "answer 2")
	want(code, "answer 4")
}
