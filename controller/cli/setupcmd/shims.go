package setupcmd

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"volant/controller/cli"
)

// shimsMain creates links with the names of ansible-core's commands in a directory, so that those
// commands run Volant. Commands that Volant does not implement start ansible-core's.
func shimsMain(_ context.Context, p *cli.Process, args []string) error {
	var opt struct {
		Dir string `arg:"" help:"Directory for the links. It is created if necessary."`
	}
	if err := cli.Parse(p, &opt, "Create links to Volant with the names of ansible-core's commands.", args); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("locating the executable: %w", err)
	}
	if err := os.MkdirAll(opt.Dir, 0o755); err != nil {
		return err
	}
	names := slices.Concat(slices.Collect(maps.Keys(cli.Aliases)), slices.Collect(maps.Keys(PassedOn)))
	slices.Sort(names)
	for _, name := range names {
		path := filepath.Join(opt.Dir, name)
		if st, err := os.Lstat(path); err == nil {
			if st.Mode()&os.ModeSymlink == 0 {
				return fmt.Errorf("%s already exists and is not a symbolic link; remove it or choose another directory", path)
			}
			if err := os.Remove(path); err != nil {
				return err
			}
		}
		if err := os.Symlink(self, path); err != nil {
			return err
		}
		fmt.Fprintln(p.Stdout, path)
	}
	return nil
}
