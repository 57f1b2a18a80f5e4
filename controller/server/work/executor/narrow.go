package executor

import (
	"os/exec"
	"slices"

	"volant/controller/project/inventory"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
)

// AddLimit restricts a command of HostCommand to a job's limit and, unless hosts is empty, to these
// hosts. Its first argument must be the name of the subcommand.
func AddLimit(cmd *exec.Cmd, files *osuser.Files, jobLimit string, hosts []string) error {
	limit, names, err := limitOf(jobLimit, model.Options{Hosts: hosts}, files)
	if limit == "" || err != nil {
		return err
	}
	cmd.Args = slices.Insert(cmd.Args, 2, "--limit="+limit)
	if names {
		cmd.Env = append(cmd.Env, inventory.HostNamesVariable+"="+limit)
	}
	return nil
}
