package record

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"

	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// localTmp matches the end of the directory that a diff shows for a rendered template. Its name is random.
var localTmp = lazyregexp.New(`/ansible-local-\d\w+/tmp\w+/`)

// withoutLocalTmp removes those directories from a diff. A pattern for the whole path would be tried at every byte.
func withoutLocalTmp(diff []byte) (out []byte) {
	for {
		at := localTmp.Regexp().FindIndex(diff)
		if at == nil {
			return append(out, diff...)
		}
		out = append(out, diff[:bytes.LastIndexAny(diff[:at[0]], "\" \t\n\f\r")+1]...)
		diff = diff[at[1]:]
	}
}

// impliedDiff returns a diff for the results of systemd and dnf, which have none, or nil.
func impliedDiff(result []byte) json.RawMessage {
	if !bytes.Contains(result, []byte(`"ActiveState"`)) && !bytes.Contains(result, []byte(`"Installed: `)) && !bytes.Contains(result, []byte(`"Removed: `)) {
		return nil
	}
	res, ok := decode(result).(*value.Dict)
	if !ok {
		return nil
	}
	state, enabled := events.UnitDiff(res)
	text := state + enabled + events.PackageDiff(res)
	if text == "" {
		return nil
	}
	diff, _ := json.Marshal(map[string]string{"prepared": text}) // strings always encode
	return diff
}

// change adds to a finding what its task changed on one host. results are those of the items of
// a loop, if any, and that of the task.
func (b *Builder) change(f *Finding, results []*Result) {
	host := results[0].Host
	first := len(f.Hosts) == 1 && f.Diff == ""
	sum := sha256.New()
	for _, l := range results {
		if l.Outcome != string(Changed) {
			continue
		}
		if l.Input == events.InputTriggered {
			f.Triggered = true
		} else if l.Input != "" {
			if f.Inputs == nil {
				f.Inputs = map[string][]string{}
			}
			f.Inputs[host] = append(f.Inputs[host], l.Input)
			b.weigh(100, l.Input)
		}
		var body struct {
			Diff json.RawMessage `json:"diff"`
		}
		if f.Varied || json.Unmarshal(l.Result, &body) != nil {
			continue
		}
		if len(body.Diff) == 0 {
			if body.Diff = impliedDiff(l.Result); body.Diff == nil {
				continue
			}
		}
		if bytes.Contains(body.Diff, []byte("/ansible-local-")) {
			body.Diff = withoutLocalTmp(body.Diff)
		}
		if first && len(f.Diff) <= maxMessage {
			f.Diff += Printable(events.DiffText(decode(body.Diff)))
		}
		sum.Write(body.Diff)
	}
	same := [sha256.Size]byte(sum.Sum(nil))
	if !first {
		f.Varied = f.Varied || same != f.same && f.Diff != ""
	} else {
		f.same = same
		if len(f.Diff) > maxMessage {
			f.Diff = clipTo(f.Diff, maxMessage) + "\n"
		}
		b.weigh(len(f.Diff))
	}
}
