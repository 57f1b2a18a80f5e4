// Package evidence has the terms of the records that package task makes and package compare reads.
package evidence

// The stages of an item. Both engines report the one in which it has ended.
const (
	Loop      = "loop"
	Condition = "condition"
	Keywords  = "keywords"
	Arguments = "arguments"
	Action    = "action"
	Result    = "result" // changed_when, failed_when, until and break_when
)

// Names stands in the place of a stage for what the templates in the keys of set_fact read.
const Names = "names"

// The differences of docs/reference/compatibility.md that the state of a host can cause in a real
// run only.
const (
	OtherOwner = "other owner"
	KeyLink    = "key link"
	StartLimit = "start limit"
	ShallowTag = "shallow tag"
)

// Vaulted stands among the names that a task has read for any text from a vault.
const Vaulted = "vault:"

// ConnectionVariables override keywords or name the machine, so their values are compared.
var ConnectionVariables = []string{
	"ansible_host", "ansible_port", "ansible_user", "ansible_ssh_host", "ansible_ssh_port", "ansible_ssh_user",
	"ansible_become_exe", "ansible_become_flags", "ansible_shell_executable",
}
