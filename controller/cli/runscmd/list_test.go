package runscmd

import (
	"os"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"volant/controller/report/record"
)

func TestDurationKeepsTensOfSeconds(t *testing.T) {
	for d, want := range map[time.Duration]string{90 * time.Second: "1m30s", 2 * time.Minute: "2m"} {
		if got := duration(d); got != want {
			t.Errorf("expected %s, got %s", want, got)
		}
	}
}

func TestCSVCountsIgnoredUnreachableHosts(t *testing.T) {
	const id = "20270102-123841-c227"
	const lines = `{"type":"run","version":1,"run":"` + id + `"}
{"type":"play","hosts":["a","b"]}
{"type":"task","task":1,"action":"ping"}
{"type":"result","task":1,"host":"a","outcome":"u","ignore_unreachable":true}
{"type":"outcomes","task":1,"outcomes":"u."}
{"type":"end","state":"ok","hosts":[{"host":"a","ok":1,"ignored":1},{"host":"b","ok":1}]}
`
	dir := record.Dir(t.TempDir())
	encoder, _ := zstd.NewWriter(nil)
	if err := os.WriteFile(dir.Path(id), encoder.EncodeAll([]byte(lines), nil), 0o600); err != nil {
		t.Fatal(err)
	}
	r := recorded(&record.Summary{Run: &record.Run{ID: id}, End: &record.End{Hosts: []*record.HostRecap{{Ignored: 1}}}}, nil)
	if got := ignoredUnreachable(dir, r); got != 1 {
		t.Errorf("expected 1 host, got %d", got)
	}
}

func TestOnlyATerminalGetsTheWordsOfThePages(t *testing.T) {
	for want, r := range map[string]*runReport{
		"would change": {Outcome: record.StateChanged, Check: true},
		"changed":      {Outcome: record.StateChanged},
		"failed":       {Outcome: record.StateSomeFailed, Check: true},
	} {
		if got := r.shownState(true); got != want {
			t.Errorf("expected %q on a terminal, got %q", want, got)
		}
		if got := r.shownState(false); got != string(r.Outcome) {
			t.Errorf("expected %q in a pipe, got %q", r.Outcome, got)
		}
	}
}
