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
func installOffline(ctx context.Context, p *cli.Session, s *union.Setup, dir string) error {
	core, collections, err := s.InstallOffline(ctx, p.Absolute(dir))
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(p.Stdout, "ansible-core %s is installed in %s, with %d collections\n", core.Version, core.Path, len(collections))
	advise(p, core)
	return nil
}

// bundle writes the archive that such a setup is done from.
func bundle(ctx context.Context, p *cli.Session, s *union.Setup, file, requirements string) error {
	if requirements != "" {
		requirements = p.Absolute(requirements)
		if _, err := os.Stat(requirements); err != nil {
			return err
		}
	}
	core := s.Installed() // any version can download, so the installed one stays
	if core == nil {
		tools := *s
		tools.Version = ""
		var err error
		if core, err = tools.Install(ctx); err != nil {
			return err
		}
	}
	name := filepath.Base(file)
	for _, ending := range []string{".tgz", ".gz", ".tar"} {
		name = strings.TrimSuffix(name, ending)
	}
	b := union.Bundle{Core: core, Version: s.Version, Program: p.Program, Requirements: requirements, Name: name, Out: p.Stderr}
	collections, err := b.Write(ctx, p.Absolute(file))
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(p.Stdout, "%s contains volant, ansible-core %s and %d collections.\nIt is for %s. To install it offline:\n"+
		"  tar -xzf %s && %s/volant setup --wheels %[6]s\n", file, b.Version, len(collections), b.Fit, filepath.Base(file), name)
	return nil
}
