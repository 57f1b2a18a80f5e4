package check

import (
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

var (
	// hostvarsUse captures the host and the variable, as far as they follow the word directly.
	hostvarsUse = lazyregexp.New(`\bhostvars\b(\.\w+|\[(?:[^\[\]]|\[[^\[\]]*\])*\])?(?:\.get\(\s*['"](\w+)|\.(\w+)|\[\s*['"](\w+))?`)
	// memberName captures an attribute or the beginning of a quoted key.
	memberName = lazyregexp.New(`[.'"](\w+)`)
	// notFact matches the names with the prefix of facts that every host has without a run.
	notFact = lazyregexp.New(`^ansible_(host|port|user|password|connection|check_mode|diff_mode|version|` +
		`(ssh|become|winrm|shell|play|private_key)(_\w+)?|\w+_interpreter)$`)
)

// hostRead is a place that reads one of some variables of another host.
type hostRead struct {
	names []string
	pos   value.Pos
}

// hostReads finds the reads of hostvars that fail in a run on some of a job's hosts. Such a run has
// the inventory variables of all hosts, so only facts and the results of tasks count.
type hostReads struct {
	reads     []hostRead
	results   map[string]bool // the names of register and set_fact
	declared  map[string]bool // the names that variable files and inventories set
	delegated map[string]bool // the names that set_fact gives to other hosts
	hasFacts  bool            // a fact cache or delegate_facts provides the facts of other hosts
}

// search notes the uses of hostvars in a text.
func (h *hostReads) search(text string, place func(offset int) value.Pos) {
	for _, m := range hostvarsUse.FindAllStringSubmatchIndex(text, -1) {
		group := func(i int) string { return text[max(m[2*i], 0):max(m[2*i+1], 0)] }
		if strings.Trim(group(1), "[ ]") == "inventory_hostname" {
			continue
		}
		names := []string{group(2) + group(3) + group(4)}
		if names[0] == "" { // as with extract, or a host's variables that get a name of their own
			names = nil
			for _, member := range memberName.FindAllStringSubmatch(text[m[1]:], -1) {
				names = append(names, member[1])
			}
		}
		h.reads = append(h.reads, hostRead{names, place(m[0])})
	}
}

// noteTask notes the variables that a task sets.
func (h *hostReads) noteTask(t *playbook.Task, kw playbook.Keywords) {
	for _, name := range t.RegisteredNames() {
		h.results[name] = true
	}
	delegates := value.Truth(kw.Value(playbook.DelegateFacts))
	switch action := t.ActionName(); {
	case playbook.Is(action, "set_fact"):
		for name := range t.Args.All() {
			h.results[value.Str(name)] = true
			h.delegated[value.Str(name)] = h.delegated[value.Str(name)] || delegates
		}
	case playbook.Is(action, "setup"), playbook.Is(action, "gather_facts"):
		h.hasFacts = h.hasFacts || delegates
	}
}

// warning returns the text for a read, or "" if a run on any of the hosts has what it reads.
func (h *hostReads) warning(r hostRead) string {
	const lacks = " of another host, which a run on only some of the job's hosts lacks; set the value in the inventory, or "
	if i := slices.IndexFunc(r.names, h.isResult); i >= 0 {
		return "hostvars reads the result " + r.names[i] + lacks + "get it in this play with delegate_to"
	}
	if i := slices.IndexFunc(r.names, h.isFact); i >= 0 && !h.hasFacts {
		return "hostvars reads the fact " + r.names[i] + lacks + "use a fact cache or setup with delegate_facts"
	}
	return ""
}

func (h *hostReads) isResult(name string) bool { return h.results[name] && !h.delegated[name] }

func (h *hostReads) isFact(name string) bool {
	return strings.HasPrefix(name, "ansible_") && !h.declared[name] && !notFact.MatchString(name)
}
