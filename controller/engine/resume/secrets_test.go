package resume_test

import (
	"crypto/ed25519"
	"path/filepath"
	"testing"

	"volant/controller/engine/resume/journal"
	"volant/controller/engine/strategy"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/internal/testkit/strategytest"
	"volant/wire"
)

func TestResumedRunKnowsSecrets(t *testing.T) {
	dir, path := t.TempDir(), filepath.Join(t.TempDir(), "journal")
	_, key, _ := ed25519.GenerateKey(nil)
	writer, err := journal.Create(path, key, &journal.Header{BootID: "controller"})
	if err != nil {
		t.Fatal(err)
	}
	m := masking.New()
	m.SetAutomatic(true)
	w := &world{kept: map[wire.TaskID][]byte{}, ran: map[string]int{}, answer: func(string, *wire.Task) *value.Dict {
		m.Register("of-a-filter")
		m.DiscoverPassword("of-a-login")
		return value.DictOf("changed", false, "data", "of-a-module", masking.ResultKey, value.Strings("of-a-module"))
	}}
	attempt := func(m *masking.Masker, past *journal.Past) {
		t.Helper()
		_, out, err := strategytest.Run(t.Context(), t, dir, "h1\n", play+"    - ping:\n    - ping:\n", w, func(o *strategy.Options) {
			o.Masker, o.CoreVersion = m, "2.22.0"
			o.Resume.Journal, o.Resume.Past, o.Resume.Masker, o.Resume.BootID = writer, past, m, "controller"
		})
		if err != nil || writer.Close() != nil {
			t.Fatalf("got the error %v, want a run and a closed journal:\n%s", err, out)
		}
	}
	attempt(m, nil)
	var past *journal.Past
	if past, writer, err = journal.Resume(path, key, "controller", 0); err != nil {
		t.Fatal(err)
	}
	resumed := masking.New()
	attempt(resumed, past)
	if got, want := resumed.Mask("of-a-filter of-a-module of-a-login"), "$REDACTED$ $REDACTED$ of-a-login"; got != want {
		t.Errorf("got %q, want %q: the journal has all secrets but passwords", got, want)
	}
}
