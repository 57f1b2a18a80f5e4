package plan

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync"

	"lukechampine.com/blake3"

	"volant/controller/change/plan/redact"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/secrecy"
	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Hook sees each item of a run: each iteration of a task's loop, or the task itself if it has
// none. It is called on the goroutines of several hosts at once.
type Hook interface {
	// Project says where the project is.
	Project() Project
	// Shuffle puts hosts into a random order that is the same in a plan and its applies.
	Shuffle(hosts []string)
	// Before is called when the condition holds and the arguments are rendered, before the action or
	// the inclusion. An error fails the item.
	Before(it *Item) error
	// After is called for every item, also one that was skipped or failed before Before.
	After(it *Item)
}

// Identity is what identifies a task across runs.
type Identity struct {
	// ID is made of the places of the play, the task and the statements that include it. So it does
	// not depend on the hosts of the run, their order or the strategy.
	ID string
	// Within are the IDs of those statements, and for a handler HandlersID.
	Within []string
}

// Identify returns the identity of a task of a play.
func (p Project) Identify(play *playbook.Play, t *playbook.Task) Identity {
	var id Identity
	outer := p.HandlersID(play)
	if t.Handler {
		id.Within = append(id.Within, outer)
	}
	for _, statement := range append(t.Includes(), t) {
		if id.ID != "" {
			id.Within = append(id.Within, id.ID)
		}
		id.ID = shortHash(outer + p.place(statement.Pos) + statement.ActionName())
		outer = id.ID
	}
	return id
}

// HandlersID stands for all handlers of a play.
func (p Project) HandlersID(play *playbook.Play) string { return shortHash(p.place(play.Pos)) }

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// Item is one item of a task on a host.
type Item struct {
	Identity
	Project Project
	Host    string
	Play    *playbook.Play
	Task    *playbook.Task
	// Keywords are the effective keywords of the task, not rendered.
	Keywords playbook.Keywords

	// These are set when Before is called.
	Module   string      // the full name of the action
	Delegate string      // the rendered delegate_to
	Args     *value.Dict // rendered; they may hold secrets
	// Environment and BecomeUser are those of Terms.
	Environment *value.Dict
	BecomeUser  string

	// Outcome and Shown are set when After is called.
	Outcome *events.Outcome
	Shown   *events.Task
	// Mark is that of the outcome, in a run that makes a plan.
	Mark *secrecy.Mark
	// Destinations are the paths that a copy manages, and ByRoot says that its modules ran as root.
	Destinations []string
	ByRoot       bool
	// Checksums has the SHA-1 that a copy would give each of its files, in a run that makes a plan.
	Checksums map[string]string

	// ModuleFile returns the path of the module on the controller, or "". It may be nil.
	ModuleFile func() string
	// Secrets has seen the values that the task has read. It may be nil.
	Secrets *redact.Task

	// State belongs to the Hook.
	State any

	mu    sync.Mutex // guards what follows: actions read files concurrently
	files [][32]byte
	texts [][]byte // of those in memory
}

// AddFile notes content that the action has read or rendered. content is nil for a file that is not in memory.
func (it *Item) AddFile(hash [32]byte, content []byte) {
	if text := it.Project.portable(content); len(text) != len(content) {
		hash = blake3.Sum256(text)
	}
	it.mu.Lock()
	defer it.mu.Unlock()
	it.files, it.texts = append(it.files, hash), append(it.texts, content)
}

// Content is the text of which Binding.Content is the digest: the set of files that the action has
// read or rendered so far.
func (it *Item) Content() []byte {
	it.mu.Lock()
	defer it.mu.Unlock()
	slices.SortFunc(it.files, func(a, b [32]byte) int { return bytes.Compare(a[:], b[:]) })
	it.files = slices.Compact(it.files)
	var text []byte
	for _, hash := range it.files {
		text = append(text, hash[:]...)
	}
	return text
}

// localTmp matches the directory that a diff shows for a rendered template, or for the content of copy. Its name is random.
var localTmp = lazyregexp.New(`[^\s"]*/ansible-local-\d+\w{8}/(tmp\w+/)?`)

// withoutTimes returns a result whose diffs lack the times of files, which differ between any two checks.
func withoutTimes(result *value.Dict) *value.Dict {
	diff, _ := result.Lookup("diff").(*value.Dict)
	for _, side := range []string{"before", "after"} {
		attributes, _ := diff.Lookup(side).(*value.Dict)
		if attributes.Has("mtime") || attributes.Has("atime") {
			result, diff, attributes = result.Clone(), diff.Clone(), attributes.Clone()
			attributes.Delete("mtime")
			attributes.Delete("atime")
			diff.Set(side, attributes)
			result.Set("diff", diff)
		}
	}
	return result
}

// Effect is the text of which Binding.Effect is the digest: the diff of a result in check mode.
func (it *Item) Effect(result *value.Dict) []byte {
	return it.Project.portable([]byte(withoutTmp(events.DiffText(result.Lookup("diff")))))
}

func withoutTmp(diff string) string {
	if strings.Contains(diff, "/ansible-local-") {
		return localTmp.ReplaceAllString(diff, "")
	}
	return diff
}
