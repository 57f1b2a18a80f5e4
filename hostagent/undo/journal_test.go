package undo

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/fxamacker/cbor/v2"
	"github.com/google/go-cmp/cmp"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/require"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// The fixture has a run that wrote "two" to a file and restarted a service, a later run that found
// jq installed, and an undo of the first that was killed after it had restored the file.
func TestInterruptedUndoOfFirstFormatOpens(t *testing.T) {
	h := newHost(t)
	h.check(os.CopyFS(h.store.path, os.DirFS("testdata/log-3")))
	h.identity = must(age.ParseX25519Identity(strings.TrimSpace(string(must(os.ReadFile(h.store.path + "/identity"))))))
	d := must(h.store.openDir(false))
	defer d.close()
	log := must(readHistory(d, logName("run", "web")))
	defer log.close()
	h.check(log.decrypt(h.unwrap(log.wrapped)))
	if log.beforeRun() == nil {
		t.Error("expected the services that ran before the run")
	}

	open := &transaction{undoer: &undoer{h: log}, dir: d, log: logName("run", "web")}
	if !open.load() || len(open.Expected) != 1 || !open.Expected[0].Worked {
		t.Fatalf("expected a journal with one service that worked, got %+v", open.journal)
	}

	var saved []string
	open.eachAttempt(func(attempt *history) {
		for _, s := range attempt.steps {
			for _, e := range s.entries {
				if e.Intent != nil {
					saved = append(saved, string(must(io.ReadAll(attempt.content(e)))))
				}
			}
		}
	})
	if !slices.Contains(saved, "two") {
		t.Errorf("expected the run's content among what the undo saved, got %q", saved)
	}

	runs := d.readRequirements(d.list(requiredSuffix)[0].name + requiredSuffix)
	jq := require.KeyOf(require.Present, wire.ChangePackage, "jq")
	if len(runs) != 1 || runs[0].Run != "later" || !slices.Contains(runs[0].Keys, jq) {
		t.Errorf("expected the later run to require jq, got %+v", runs)
	}
}

func TestEndedJournalOfFirstFormatOpens(t *testing.T) {
	want := journal{Ended: true, Unresolved: unresolved{
		Down:      []baseline.Expected{{ServiceStatus: system.ServiceStatus{Name: "db"}, Worked: true}},
		Actions:   []serviceAction{{Name: "proxy", Verb: verbStop, Added: true}},
		Differing: []baseline.Reloaded{{Name: "nginx", Ports: []uint16{80}}},
		Time:      1,
	}}
	wantFixture(t, "ended-1.cbor", want)
}

func wantFixture[T any](t *testing.T, name string, want T) {
	t.Helper()
	var got T
	if err := cbor.Unmarshal(must(os.ReadFile("testdata/"+name)), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s differs (-want +got):\n%s", name, diff)
	}
}

func TestProvisionalJournalOfFirstFormatOpens(t *testing.T) {
	port := newPort{Listener: listenerAt("0.0.0.0", 80), Clients: []string{"192.0.2.7"}}
	wantFixture(t, "ended-2.cbor", journal{Ended: true, EndedBy: "undo", NewPorts: []newPort{port}})
}

func TestReplacedFileOfFirstFormatOpens(t *testing.T) {
	change := wire.Change{Kind: wire.ChangeFile, Name: "/etc/app"}
	wantFixture(t, "blamed-1.cbor", blamed{Change: change, Stamp: [3]int64{1, 2, 4}, Replaced: 3})
}
