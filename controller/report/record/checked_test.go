package record

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// packed are segments with these lines.
func packed(t testing.TB, lines ...string) []byte {
	t.Helper()
	enc, err := theEncoder()
	if err != nil {
		t.Fatal(err)
	}
	return enc.EncodeAll([]byte(strings.Join(lines, "\n")+"\n"), nil)
}

// begun are the name and the first line of a run that begins at a time.
func begun(at time.Time) (id, line string) {
	id = at.UTC().Format(idTime) + "-abcd"
	return id, fmt.Sprintf(`{"type":"run","run":%q,"begun":%q}`, id, at.UTC().Format(time.RFC3339))
}

// TestImpossibleLinesAreRejected expects lines that no run writes to be rejected.
func TestImpossibleLinesAreRejected(t *testing.T) {
	now := time.Now()
	id, first := begun(now)
	future, late := begun(now.AddDate(70, 0, 0))
	hosts := `{"type":"hosts","hosts":["` + strings.Repeat(`a","`, 150_000) + `b"],"groups":{`
	for i := range 100 {
		hosts += fmt.Sprintf(`"g%d":"0-149999",`, i)
	}
	for name, c := range map[string]struct {
		id   string
		body []byte
	}{
		"a clock of another century":    {future, packed(t, late)},
		"another time than in the name": {id, packed(t, strings.Replace(first, now.UTC().Format("2006-"), "1970-", 2))},
		"no time in the name":           {"20269999-999999-abcd", packed(t, strings.ReplaceAll(first, id, "20269999-999999-abcd"))},
		"a line of somebody else's run": {id, packed(t, first, strings.ReplaceAll(first, "abcd", "abce"))},
		"hosts that are null":           {id, packed(t, first, `{"type":"end","hosts":[null]}`)},
		"warnings that are null":        {id, packed(t, first, `{"type":"result","warnings":[null]}`)},
		"very many hosts at the end":    {id, packed(t, first, `{"type":"end","hosts":[`+strings.Repeat("{},", 5_000_000)+`{}]}`)},
		"groups of very many hosts":     {id, packed(t, first, hosts+`"z":"1"}}`)},
	} {
		r := NewReceiver(Dir(t.TempDir()))
		_, _, err := r.Take(c.id, "ana", 0, strings.NewReader(string(c.body)))
		if _, ok := errors.AsType[*Refused](err); !ok {
			t.Errorf("%s: %v", name, err)
		}
		r.Close()
	}
}

// TestExcessLinesWaitForNextRequest sends a few bytes that become very many lines: what is too much for one
// request is taken with the next one.
func TestExcessLinesWaitForNextRequest(t *testing.T) {
	id, first := begun(time.Now())
	r := NewReceiver(Dir(t.TempDir()))
	defer r.Close()
	r.atOnce = 1 << 20
	body := packed(t, first)
	for range 5 {
		body = append(body, packed(t, `{"type":"message","text":"`+strings.Repeat("a", r.atOnce/2)+`"}`)...)
	}
	size, requests := int64(0), 0
	for size < int64(len(body)) {
		next, _, err := r.Take(id, "ana", size, bytes.NewReader(body[size:]))
		if err != nil || next <= size {
			t.Fatalf("%d bytes of %d are here, then %d: %v", size, len(body), next, err)
		}
		size = next
		requests++
	}
	if requests != 3 {
		t.Errorf("it took %d requests", requests)
	}
}

// TestRecordIDComesFromFileName: a record that has the ID of another run cannot take that name.
func TestRecordIDComesFromFileName(t *testing.T) {
	dir := Dir(t.TempDir())
	id, first := begun(time.Now())
	first = first[:strings.Index(first, `,"begun"`)] + "}"
	if err := os.WriteFile(dir.Path(id), packed(t, first, strings.ReplaceAll(first, "abcd", "abce")), 0o600); err != nil {
		t.Fatal(err)
	}
	if r, err := dir.Read(id); err != nil || r.ID != id {
		t.Errorf("the run %s says that it is %s, %v", id, r.ID, err)
	}
}

// TestLongReportIsCutButKeepsItsEnd: a report of very many tasks is cut, and still knows how the run ended.
func TestLongReportIsCutButKeepsItsEnd(t *testing.T) {
	b := NewBuilder(&Summary{Run: &Run{ID: "x"}, State: StateRunning})
	b.Line(&Play{Hosts: []string{"web1"}})
	for id := range uint64(2 * maxTasks) {
		b.Line(&Task{ID: id + 1, Name: "again"})
	}
	b.Line(&End{State: StateOK})
	if r := b.Report(); !r.Cut || len(r.Tasks) != maxTasks || r.State != StateOK {
		t.Errorf("%d tasks, cut %v, %s", len(r.Tasks), r.Cut, r.State)
	}

	// What follows in a file is not read: even a damaged line does no harm.
	dir := Dir(t.TempDir())
	id, first := begun(time.Now())
	lines := []string{first, `{"type":"play","hosts":["web1"]}`}
	for n := range maxTasks {
		lines = append(lines, fmt.Sprintf(`{"type":"task","task":%d}`, n+1))
	}
	body := packed(t, append(lines, "damaged")...)
	at := int64(len(body))
	body = append(append(body, packed(t, `{"type":"end","state":"ok"}`)...), trailer(at)...)
	if err := os.WriteFile(dir.Path(id), body, 0o600); err != nil {
		t.Fatal(err)
	}
	if r, err := dir.Read(id); err != nil || !r.Cut || r.State != StateOK || r.End == nil {
		t.Errorf("a very long file: %v", err)
	}
}

// FuzzLines: no line of a record, whoever wrote it, crashes the process that reads it.
func FuzzLines(f *testing.F) {
	for _, s := range []string{
		`{"type":"run","run":"x"}`, `{"type":"play","hosts":["a","b"]}` + "\n" + `{"type":"task","task":1,"name":"t"}` + "\n" + `{"type":"result","task":1,"host":"a","outcome":"f","result":{"msg":"m"}}` + "\n" + `{"type":"outcomes","task":1,"outcomes":"fcc"}`,
		`{"type":"hosts","hosts":["a"],"groups":{"g":"0-5,1"}}`, `{"type":"end","hosts":[{"host":"a","failed":1}],"state":"failed"}`, `{"type":"recap","hosts":[{"host":"a"}]}`,
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		b := NewBuilder(&Summary{Run: &Run{ID: "x"}})
		for raw := range strings.Lines(text) {
			l, err := Parse([]byte(strings.TrimSuffix(raw, "\n")))
			if err != nil || l == nil {
				continue
			}
			_ = plausible(l) // it may be refused, but is read from a file all the same
			b.Line(l)
		}
		r := b.Report()
		Count(r.Recaps())
		Compare(r, r)
		for _, task := range r.Tasks {
			for _, c := range task.ByHost {
				_ = Word(c)
			}
		}
	})
}
