package facts

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"volant/hostagent/hostenv"
	"volant/internal/atomicfile"
	"volant/internal/fileid"
)

// cachedAnswers has the output of slow commands, valid while the files that they read are
// unchanged. It holds a handful of short texts.
var cachedAnswers = struct {
	sync.Mutex
	entries map[string]cachedAnswer
}{entries: map[string]cachedAnswer{}}

type cachedAnswer struct{ stamp, text string }

// maxCachedAnswers bounds what is read back from the disk.
const maxCachedAnswers = 64 << 10

// cached returns what ask returned the last time, unless one of the files has changed since
// in device, inode, size or times. With a cache directory it also finds the answers of
// earlier processes. Nothing is cached unless known says that the files are all the inputs.
func (r *run) cached(key string, known bool, files []string, ask func() (string, error)) (string, error) {
	if !known {
		return ask()
	}
	return r.cachedWhile(key+"\x00"+strings.Join(files, "\x00"), stamp(files), ask)
}

// cachedCommand runs a program, unless it ran before in the same state: all that its output
// depends on. An empty state is unknown.
func (r *run) cachedCommand(state, path string, args ...string) (out string, ok bool) {
	if state == "" || !hostenv.SystemBinary(path) {
		return r.command(path, args...)
	}
	now := fmt.Sprintf("%s%x", stamp([]string{path}), sha256.Sum256([]byte(state)))
	text, err := r.cachedWhile(path+"\x00"+strings.Join(args, "\x00"), now, func() (string, error) {
		if out, ok = r.command(path, args...); !ok {
			return "", fmt.Errorf("%s failed", path)
		}
		return out, nil
	})
	if err != nil {
		return out, false
	}
	return text, true
}

// deviceState changes when the kernel adds, changes or removes a device. It is empty if the
// kernel does not tell.
func deviceState() string {
	boot, events := read("/proc/sys/kernel/random/boot_id", ""), read("/sys/kernel/uevent_seqnum", "")
	if boot == "" || events == "" {
		return ""
	}
	return boot + " " + events
}

// pciState is what the output of lspci depends on: the devices and the list of their names.
func pciState() string {
	if state := deviceState(); state != "" {
		return state + stamp([]string{"/usr/share/misc/pci.ids", "/usr/share/misc/pci.ids.gz", "/usr/share/hwdata/pci.ids"})
	}
	return ""
}

// privilegeState is what the capabilities of a new process depend on.
func privilegeState() string {
	var b strings.Builder
	for _, line := range lines("/proc/self/status") {
		if strings.HasPrefix(line, "Cap") || strings.HasPrefix(line, "Uid:") || strings.HasPrefix(line, "NoNewPrivs:") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// cachedWhile returns what ask returned the last time, if now, a line of text, was the same.
func (r *run) cachedWhile(key, now string, ask func() (string, error)) (string, error) {
	if r.host.NoCache {
		return ask()
	}
	var variables []string
	for _, kv := range r.host.Environ {
		if strings.HasPrefix(kv, "PYTHON") || strings.HasPrefix(kv, "LD_") {
			variables = append(variables, kv)
		}
	}
	now += fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", variables)))
	cachedAnswers.Lock()
	m, ok := cachedAnswers.entries[key]
	cachedAnswers.Unlock()
	if ok && m.stamp == now {
		return m.text, nil
	}
	file := ""
	if r.host.Cache != "" {
		sum := sha256.Sum256([]byte(key))
		file = filepath.Join(r.host.Cache, "facts", hex.EncodeToString(sum[:]))
	}
	text, known := readCached(file, now)
	if !known {
		var err error
		if text, err = ask(); err != nil {
			return "", err
		}
		_ = writeCached(file, now+"\n"+text) // asked again the next time
	}
	cachedAnswers.Lock()
	defer cachedAnswers.Unlock()
	if len(cachedAnswers.entries) >= 64 {
		clear(cachedAnswers.entries)
	}
	cachedAnswers.entries[key] = cachedAnswer{stamp: now, text: text}
	return text, nil
}

// readCached reads an entry that keep wrote of the same files.
func readCached(file, now string) (string, bool) {
	if file == "" {
		return "", false
	}
	f, err := os.Open(file)
	if err != nil {
		return "", false
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxCachedAnswers+1))
	if err != nil || len(b) > maxCachedAnswers {
		return "", false
	}
	was, text, ok := strings.Cut(string(b), "\n")
	return text, ok && was == now
}

// writeCached writes an entry at once or not at all.
func writeCached(file, text string) error {
	if file == "" || len(text) > maxCachedAnswers {
		return nil
	}
	dir := filepath.Dir(file)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return atomicfile.Replace(file, []byte(text), 0o600)
}

func stamp(files []string) string {
	var b strings.Builder
	for _, f := range files {
		fmt.Fprint(&b, fileid.Stat(f).Key())
	}
	return b.String()
}
