package record

import (
	"os"
	"testing"
)

func TestHostsThatWereDisarmedLaterDoNotRevert(t *testing.T) {
	const id = "20260102-030405-abcd"
	d := Dir(t.TempDir())
	if err := os.WriteFile(d.Path(id), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	b := NewBuilder(&Summary{Run: &Run{ID: id}, Path: d.Path(id), State: StateInterrupted})
	for _, host := range []string{"a", "b", "c"} {
		b.reversal(&Lockout{Run: id, Host: host, State: LockoutArmed})
	}
	const format1 = `["c"]`
	if err := os.WriteFile(d.Path(id)+".disarmed", []byte(format1), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := d.NoteDisarmed(id, []string{"a"}); err != nil {
		t.Fatal(err)
	}
	if got := b.Report().Lockouts(); len(got) != 1 || got[0].Host != "b" {
		t.Errorf("expected only b to revert, got %+v", got)
	}
}
