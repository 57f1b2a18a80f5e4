package record

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"lukechampine.com/blake3"

	"volant/controller/report/events"
	"volant/internal/atomicfile"
	"volant/internal/py/value"
)

// The facts of a host are written once for each distinct content, to a file that is named by its
// digest. A record refers to that file. Facts that change constantly are omitted.

// volatileFacts are the facts that change constantly.
var volatileFacts = []string{
	"date_time", "uptime_seconds", "memfree_mb", "memory_mb", "swapfree_mb", "loadavg", "discovered_interpreter_python", "local", "env", "cmdline", "proc_cmdline",
}

// facts writes facts beside the run.
type facts struct {
	dir     string
	secrets *Secrets
	work    chan hostFacts
	done    sync.WaitGroup
	line    func(Line)
	buffer  []byte // for the facts that are being written
}

type hostFacts struct {
	host, kind string
	facts      *value.Dict
}

// PackageFacts is the kind of a Facts line that names the packages of a host.
const PackageFacts = "packages"

// gathers reports whether a task gathers facts, and of which kind.
func gathers(t *events.Task) (kind string, ok bool) {
	switch t.Action[strings.LastIndexByte(t.Action, '.')+1:] {
	case "setup", "gather_facts":
		return "", true
	case "package_facts":
		return PackageFacts, true
	}
	return "", false
}

// factsWaiting bounds the facts that wait to be written.
const factsWaiting = 1000

// gathered queues the facts of a result, if it has any. They are dropped if the disk cannot keep up.
func (r *Recorder) gathered(e *events.Result) {
	kind, ok := gathers(e.Task)
	if !ok || e.Status != events.OK || e.Task.NoLog || e.Mark != nil || e.Value == nil {
		return
	}
	f, ok := e.Value.Lookup("ansible_facts").(*value.Dict)
	if !ok || f.Len() == 0 {
		return
	}
	r.mu.Lock()
	dir := r.dir
	r.mu.Unlock()
	if dir == "" {
		return
	}
	if r.facts == nil {
		r.facts = &facts{dir: filepath.Join(dir, "facts"), secrets: r.Secrets, work: make(chan hostFacts, factsWaiting), line: r.Line}
		r.facts.done.Go(r.facts.run) // ends with close
	}
	select {
	case r.facts.work <- hostFacts{e.Host, kind, f}:
	default:
	}
}

func (f *facts) run() {
	if os.MkdirAll(f.dir, 0o700) != nil { // writing the record reports a full disk
		for range f.work {
		}
		return
	}
	for h := range f.work {
		if name := f.write(h.host, h.facts); name != "" {
			f.line(&Facts{Host: h.host, Facts: name, Kind: h.kind})
		}
	}
}

// write stores facts and returns their name.
func (f *facts) write(host string, d *value.Dict) string {
	lasting := value.NewDict(d.Len())
	for k, v := range d.All() {
		name, _ := value.Text(k)
		name = strings.TrimPrefix(name, "ansible_")
		if slices.Contains(volatileFacts, name) {
			continue
		}
		if name == "mounts" {
			v = sizes(v)
		}
		lasting.Set(name, v)
	}
	e := encoder{secrets: f.secrets.of(host), b: f.buffer[:0]}
	e.value(lasting, "", 0)
	body := e.b
	f.buffer = body
	sum := blake3.Sum256(body)
	name := hex.EncodeToString(sum[:16])
	path := filepath.Join(f.dir, name+".json.zst")
	if st, err := os.Stat(path); err == nil {
		if now := time.Now(); now.Sub(st.ModTime()) > 24*time.Hour { // still used: see Clean
			_ = os.Chtimes(path, now, now)
		}
		return name
	}
	enc, err := theEncoder()
	if err != nil {
		return ""
	}
	if atomicfile.Replace(path, enc.EncodeAll(body, nil), 0o600) != nil {
		return ""
	}
	return name
}

// sizes leaves out how full file systems are.
func sizes(mounts any) any {
	list, ok := mounts.(*value.List)
	if !ok {
		return mounts
	}
	out := &value.List{}
	for _, m := range list.Items {
		if d, ok := m.(*value.Dict); ok {
			d = d.Clone()
			for _, k := range []string{"size_available", "block_available", "block_used", "inode_available", "inode_used"} {
				d.Delete(k)
			}
			m = d
		}
		out.Items = append(out.Items, m)
	}
	return out
}

func (f *facts) close() {
	if f != nil {
		close(f.work)
		f.done.Wait()
	}
}

func (d Dir) factsPath(name string) string {
	return filepath.Join(string(d), "facts", name+".json.zst")
}

// HasFacts reports whether the facts that a record names are stored.
func (d Dir) HasFacts(name string) bool {
	if !factsForm.MatchString(name) {
		return false
	}
	_, err := os.Stat(d.factsPath(name))
	return err == nil
}

// OpenFacts opens facts that a record names, as they are kept.
func (d Dir) OpenFacts(name string) (*os.File, error) {
	if !factsForm.MatchString(name) {
		return nil, os.ErrNotExist
	}
	return os.OpenFile(d.factsPath(name), os.O_RDONLY|unix.O_NONBLOCK, 0) // a pipe is not waited for
}

// FactsOf reads facts that a record names; nil where they are not kept any more.
func (d Dir) FactsOf(name string) (*value.Dict, error) {
	if !factsForm.MatchString(name) {
		return nil, nil
	}
	b, err := os.ReadFile(d.factsPath(name))
	if err != nil {
		return nil, nil //nolint:nilerr // see above
	}
	return DecodeFacts(b)
}

// DecodeFacts reads the content of a file of facts.
func DecodeFacts(b []byte) (*value.Dict, error) {
	dec, err := theDecoder()
	if err != nil {
		return nil, err
	}
	if b, err = dec.DecodeAll(b, nil); err != nil {
		return nil, err
	}
	f, _ := decode(b).(*value.Dict)
	return f, nil
}
