package setupcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/controller/cli"
	"volant/controller/project/lock"
	"volant/controller/project/union"
	"volant/internal/plural"
)

// installOffline runs setup without network access.
func installOffline(ctx context.Context, p *cli.Session, s *union.Setup, dir string) error {
	if path := filepath.Join(p.Absolute(dir), lock.Name); exists(path) {
		return installLocked(ctx, p, s, path)
	}
	core, collections, err := s.InstallOffline(ctx, p.Absolute(dir))
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(p.Stdout, "ansible-core %s is installed in %s, with %s\n", core.Version, core.Path, plural.Count(len(collections), "collection"))
	advise(p, core)
	return nil
}

// bundle writes the archive for an offline setup.
func bundle(ctx context.Context, p *cli.Session, s *union.Setup, file, requirements string) error {
	const gzipSignature = "\x1f\x8b"
	if err := cli.CheckOutputFile(p.Absolute(file), gzipSignature, "an archive"); err != nil {
		return err
	}
	if requirements != "" {
		requirements = p.Absolute(requirements)
		if _, err := os.Stat(requirements); err != nil {
			return err
		}
	}
	name := filepath.Base(file)
	for _, ending := range []string{".tgz", ".gz", ".tar"} {
		name = strings.TrimSuffix(name, ending)
	}
	b := &union.Bundle{Version: s.Version, Program: p.Program, Requirements: requirements, Name: name, Out: p.Stderr}
	path, err := lock.Find(p.Dir)
	if err != nil {
		return err
	}
	if path != "" && requirements == "" && s.Version == "" {
		return bundleLocked(ctx, p, s, b, path, file)
	}
	if path != "" {
		p.Warn("With --core or --requirements, the bundle does not have the content of " + path + ".")
	}
	core := s.Installed() // any version can download, so the installed one stays
	if core == nil {
		tools := *s
		tools.Version = ""
		if core, err = tools.Install(ctx); err != nil {
			return err
		}
	}
	b.Core = core
	collections, err := b.Write(ctx, p.Absolute(file))
	if err != nil {
		return err
	}
	printBundle(p, b, file, fmt.Sprintf("ansible-core %s and %s", b.Version, plural.Count(len(collections), "collection")))
	return nil
}

func printBundle(p *cli.Session, b *union.Bundle, file, content string) {
	_, _ = fmt.Fprintf(p.Stdout, "%s contains volant, %s.\nIt is for %s. To install it offline:\n"+
		"  tar -xzf %s && %s/volant setup --wheels %[5]s\n", file, content, b.Fit, filepath.Base(file), b.Name)
}

// bundleLocked writes the archive for the lock file at path.
func bundleLocked(ctx context.Context, p *cli.Session, s *union.Setup, b *union.Bundle, path, file string) error {
	f, err := lock.Read(path)
	if err != nil {
		return err
	}
	if err := f.Stale(); err != nil {
		return err
	}
	if err := f.WriteBundle(ctx, b, p.Absolute(file), lock.Options{Python: s.Python, Search: s.Search, Progress: p.Stderr}); err != nil {
		return err
	}
	printBundle(p, b, file, f.Summary())
	return nil
}

// installLocked builds the environment of the lock file in an unpacked bundle.
func installLocked(ctx context.Context, p *cli.Session, s *union.Setup, path string) error {
	f, err := lock.Read(path)
	if err != nil {
		return err
	}
	environment, err := p.InstallLock(ctx, f, lock.Options{Python: s.Python, Search: s.Search, Offline: filepath.Dir(path), Progress: p.Stderr})
	if err != nil {
		return err
	}
	environment.Close()
	_, _ = fmt.Fprintf(p.Stdout, "The environment is installed in %s. Projects with the same %s use it.\n", environment.Dir, lock.Name)
	return nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
