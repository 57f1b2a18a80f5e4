package undocmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/wire"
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

func TestNoQuestionAboutHostsOnWhichNothingWouldChange(t *testing.T) {
	host := func(name string, state record.UndoState, statuses ...wire.UndoStatus) *record.Undone {
		u := &record.Undone{Host: name, State: state}
		for _, status := range statuses {
			u.Items = append(u.Items, wire.UndoItem{Status: status})
		}
		return u
	}
	exact := host("exact", record.HostUndone, wire.UndoRestored)
	undone := host("undone", record.HostUndone, wire.UndoUnchanged)
	mixed := host("mixed", record.HostPartlyUndone, wire.UndoRestored)
	mixed.UnknownEffects = true
	partial := host("partial", record.HostPartlyUndone, wire.UndoRestored, wire.UndoNotReversed)
	stuck := host("stuck", record.HostLeftAlone, wire.UndoRestored)
	stuck.Causes = []wire.UndoCause{wire.CauseIrreversible}
	doubtful := *stuck
	doubtful.Passed, doubtful.UnknownEffects = []record.HealthStep{record.StepVerify}, true
	absent := host("absent", record.HostUndoFailed)

	for name, c := range map[string]struct {
		preview   []*record.Undone
		questions int
		accepted  string
		err       error
	}{
		"already undone":   {[]*record.Undone{undone}, 0, "", errNothingToDo},
		"not examined":     {[]*record.Undone{absent}, 0, "", errNothingPossible},
		"an override":      {[]*record.Undone{exact, partial}, 1, "", nil},
		"verify decides":   {[]*record.Undone{&doubtful}, 1, "stuck", nil},
		"only causes":      {[]*record.Undone{stuck, undone}, 0, "", errNothingPossible},
		"exact and stuck":  {[]*record.Undone{exact, stuck}, 1, "", nil},
		"undone and mixed": {[]*record.Undone{undone, mixed, stuck}, 1, "mixed", nil},
		"absent and mixed": {[]*record.Undone{absent, mixed}, 2, "mixed", nil},
	} {
		questions := 0
		accepted, err := consent("ID", c.preview, func(string) (bool, error) {
			questions++
			return true, nil
		})
		if questions != c.questions || strings.Join(accepted, " ") != c.accepted || !errors.Is(err, c.err) {
			t.Errorf("%s: expected %d questions, %q and %v, got %d, %q and %v", name, c.questions, c.accepted, c.err, questions, accepted, err)
		}
	}
}

func TestQuestionAboutExactHostsWarnsOfMixedOnes(t *testing.T) {
	exact := &record.Undone{State: record.HostUndone, Items: []wire.UndoItem{{Status: wire.UndoRestored}}}
	mixed := &record.Undone{State: record.HostPartlyUndone, UnknownEffects: true}
	for want, preview := range map[string][]*record.Undone{
		"Undo run ID on 1 host?": {exact},
		"The mixed hosts may depend on what is undone. Undo run ID on 1 host, without the mixed ones?": {exact, mixed},
	} {
		got := ""
		_, err := consent("ID", preview, func(question string) (bool, error) {
			got = question
			return true, nil
		})
		if got != want || err != nil {
			t.Errorf("expected %q, got %q (%v)", want, got, err)
		}
	}
}
