package subtask

import (
	"os"

	"volant/hostagent/selinux"
	"volant/internal/mounts"
)

// labelStaging gives the staging directory the SELinux label of ansible-core's ~/.ansible/tmp.
// A staged file keeps that label if the policy has no default for its destination.
func labelStaging(dir, home string) {
	if !selinux.Enabled() || mounts.Current().Holds(home) {
		return
	}
	label, err := selinux.Label(home + "/.ansible/tmp")
	if err != nil {
		label, err = selinux.NewFileLabel(home)
	}
	if err == nil && os.MkdirAll(dir, 0o700) == nil {
		_ = selinux.SetLabel(dir, label) // a policy that forbids it leaves the inherited label
	}
}
