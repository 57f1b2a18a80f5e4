package setupcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/cli"
	"volant/controller/union"
)

// installOffline is setup without internet.
func installOffline(ctx context.Context, p *cli.Session, python, dir string) error {
	core, collections, err := union.InstallOffline(ctx, p.Absolute(dir), coreDir(p), python, p.Stderr)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(p.Stdout, "ansible-core %s is in %s, with %d collections\n", core.Version, core.Path, len(collections))
	return nil
}

// bundle writes the archive that such a setup is done from.
func bundle(ctx context.Context, p *cli.Session, python, file, requirements string) error {
	if requirements != "" {
		requirements = p.Absolute(requirements)
		if _, err := os.Stat(requirements); err != nil {
			return err
		}
	}
	core, err := union.Setup(ctx, coreDir(p), python, p.Stderr)
	if err != nil {
		return err
	}
	name := filepath.Base(file)
	for _, ending := range []string{".tgz", ".gz", ".tar"} {
		name = strings.TrimSuffix(name, ending)
	}
	b := union.Bundle{Core: core, Program: p.Program, Requirements: requirements, Name: name, Out: p.Stderr}
	collections, err := b.Write(ctx, p.Absolute(file))
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(p.Stdout, "%s has volant, ansible-core %s and %d collections. On a machine without internet:\n"+
		"  tar -xzf %s && sudo install %s/volant /usr/local/bin/ && volant setup --wheels %s\n",
		file, union.CoreVersion, len(collections), filepath.Base(file), name, name)
	return nil
}
