package task

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"volant/actions"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// Inputs has tasks report a digest of what they were asked to do. With it, a server tells a
// changed host from a changed project. See events.Outcome.Input.
type Inputs struct {
	Key []byte // secret, so that digests do not reveal short passwords
	Dir string // of the project
}

// inputFiles sums up the controller's content that an item has used. Actions read files
// concurrently, so the order does not count.
type inputFiles struct {
	mu       sync.Mutex // guards opened, and the checksums of noteChecksum
	opened   []string   // the first two different paths
	sum      atomic.Uint64
	source   atomic.Bool // one of them is sent to the host
	namesDir atomic.Bool // rendered content contains the project's directory
}

func (f *inputFiles) add(hash [32]byte) { f.sum.Add(binary.LittleEndian.Uint64(hash[:])) }

func (f *inputFiles) addOpened(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.opened) < 2 && !slices.Contains(f.opened, name) {
		f.opened = append(f.opened, name)
	}
}

// addSource notes a file that an action sends. content is nil for one that is not in memory.
func (it *item) addSource(hash [32]byte, content []byte) {
	if it.planned != nil {
		it.planned.AddFile(hash, content)
	}
	if in := it.runner.opt.Inputs; in != nil {
		it.used.add(hash)
		it.used.source.Store(true)
		if in.namesDir(content) {
			it.used.namesDir.Store(true)
		}
	}
}

func (in *Inputs) namesDir(text []byte) bool {
	return len(in.Dir) > 1 && bytes.Contains(text, []byte(in.Dir))
}

// noInput are common actions that change no host.
var noInput = map[string]bool{
	"assert": true, "debug": true, "gather_facts": true, "include_role": true, "include_tasks": true, "include_vars": true,
	"set_fact": true, "setup": true, "stat": true,
}

// input returns the Outcome.Input of an item that has run.
func (it *item) input(in *Inputs) string {
	action, args := actions.Short(it.resolved), it.args.Dict
	if args == nil || noInput[action] {
		return ""
	}
	if slices.ContainsFunc(it.Step.Keywords.Conditions(), testsChanged) {
		return events.InputTriggered
	}
	if it.used.source.Load() { // its content counts, not where it is
		args = args.Clone()
		if src, ok := args.Str("src"); ok {
			args.Set("src", path.Base(src))
		}
		for _, name := range []string{"cmd", "_raw_params"} {
			if script, ok := args.Str(name); ok {
				args.Set(name, strings.TrimPrefix(script, in.Dir))
			}
		}
	}
	text := binary.LittleEndian.AppendUint64(append(make([]byte, 0, 512), in.Key...), it.used.sum.Load())
	text = append(text, action+"\x00"+it.delegate+"\x00"+events.Dump(args, -1, true)...)
	sum, name := sha256.Sum256(text), sha256.Sum256(append(slices.Clip(in.Key), it.Shown.Name...))
	input := hex.EncodeToString(name[:4]) + "/" + hex.EncodeToString(sum[:8])
	if it.used.namesDir.Load() || in.namesDir(text) {
		input += "@"
	}
	return input
}

// target returns the Outcome.Target of an action. opened is that of inputFiles, which tells the
// copy of a file from that of a directory.
func (in *Inputs) target(action, delegate string, args *value.Dict, opened []string) string {
	if args == nil {
		return ""
	}
	src, hasSource := args.Str("src")
	sourceIsFile := len(opened) == 1 && path.Base(opened[0]) == path.Base(src)
	copiesOneFile := action == "copy" && (args.Has("content") || sourceIsFile)
	writesOneFile := action == "template" || copiesOneFile
	force, hasForce := args.Get("force")
	mayKeepContent := hasForce && plain(force) != true
	if !writesOneFile || mayKeepContent {
		return ""
	}

	args = args.Clone()
	args.Set("content", "")
	if hasSource { // it names the file if dest is a directory
		args.Set("src", path.Base(src))
	}
	text := "target\x00" + action + "\x00" + delegate + "\x00" + events.Dump(args, -1, true)
	sum := sha256.Sum256(append(slices.Clip(in.Key), text...))
	return events.TargetPrefix + hex.EncodeToString(sum[:8])
}

// fileActions are the actions that manage the file that their arguments name.
var fileActions = []string{"assemble", "blockinfile", "copy", "file", "get_url", "ini_file", "lineinfile", "replace", "template"}

// keptFile returns the Outcome.Kept of an item that has run.
func (it *item) keptFile(res *value.Dict) string {
	isHidden := it.keywords.noLog || it.hidesNames(it.out.Mark)
	if it.args.Dict == nil || res == nil || isHidden || IsChanged(res) || !slices.Contains(fileActions, actions.Short(it.resolved)) {
		return ""
	}

	// The result has the name of the file if the argument is its directory, or starts with ~.
	for _, d := range []*value.Dict{res, it.args.Dict} {
		for _, key := range []string{"dest", "path", "name", "destfile"} {
			if name, _ := d.Str(key); path.IsAbs(name) {
				return path.Clean(name)
			}
		}
	}
	return ""
}

// testsChanged reports whether a condition asks if another task changed something.
func testsChanged(condition any) bool {
	text, _ := value.Text(plain(condition))
	return strings.Contains(text, ".changed") || strings.Contains(text, "is changed") || strings.Contains(text, "'changed']")
}
