//go:build linux && !portable

package servecmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/secrets"
	"volant/internal/source"
	"volant/internal/suggest"
)

// secretWork is one change of the sealed secrets.
type secretWork struct {
	dir      string
	set      *settings.Settings
	sealed   *secrets.Sealed
	name     string
	projects []string
}

// onSecrets opens the stored secrets for an action. The server may be running.
func onSecrets(do func(context.Context, *cli.Session, *secretWork) error) action {
	return func(ctx context.Context, j *cli.Session, dir string, opt *serveOptions) error {
		set, err := settings.Read(dir)
		if err != nil {
			return err
		}
		w := &secretWork{dir: dir, set: set, sealed: secrets.NewSealed(dir, set), projects: opt.Projects}
		if len(opt.Files) > 0 {
			w.name = opt.Files[0]
		}
		if set.Database == "" {
			return do(ctx, j, w)
		}
		db, err := ServerDatabase(ctx, dir, set, "--dir")
		if err != nil {
			return err
		}
		w.sealed.In(db)
		return errors.Join(do(ctx, j, w), db.Close())
	}
}

func setSecret(ctx context.Context, j *cli.Session, w *secretWork) error {
	if err := settings.CheckSecretName(w.name); err != nil {
		return &cli.Exit{Code: run.CodeUsage, Err: err}
	}
	if _, ok := w.set.Secrets[w.name]; ok {
		return cli.UsageError("%s already defines the secret %s, which takes precedence; remove it there first", settings.Name, w.name)
	}
	if err := w.set.CheckProjects(w.name, w.projects); err != nil {
		return &cli.Exit{Code: run.CodeUsage, Err: err}
	}
	if len(w.projects) == 0 { // before anything is typed
		all, err := w.sealed.All()
		if err != nil {
			return err
		}
		w.projects = all[w.name].Projects
		if len(w.projects) == 0 && len(w.set.Projects) == 1 {
			w.projects = slices.Collect(maps.Keys(w.set.Projects))
		}
		if len(w.projects) == 0 {
			return cli.UsageError("specify the projects that can use the secret: --projects a,b")
		}
	}
	text, err := secretText(ctx, j, w.name)
	if err != nil {
		return err
	}
	err = w.sealed.Change(func(all map[string]secrets.Entry) error {
		all[w.name] = secrets.Entry{Projects: w.projects, Text: text}
		return nil
	})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(j.Stdout, "Secret %s encrypted and stored for %s.\n", w.name, strings.Join(w.projects, ", "))
	return errors.Join(err, audit(ctx, w.dir, "secret set", w.name, "for "+strings.Join(w.projects, ", ")))
}

// secretText is standard input, or a line that is typed without being shown.
func secretText(ctx context.Context, j *cli.Session, name string) ([]byte, error) {
	if j.Stdin != nil && cli.IsTerminal(j.Stdin) {
		text, err := j.Passwords().Ask(ctx, "Secret "+name+": ")
		if err == nil && text == "" {
			err = errors.New("the secret cannot be empty")
		}
		return []byte(text), err
	}
	text, err := io.ReadAll(io.LimitReader(j.Stdin, secrets.Max+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading the secret: %w", err)
	case len(text) > secrets.Max:
		return nil, fmt.Errorf("the secret is longer than %d bytes", secrets.Max)
	case len(bytes.TrimSpace(source.UTF8(text))) == 0:
		return nil, errors.New("no secret on standard input")
	}
	return text, nil
}

func listSecrets(_ context.Context, j *cli.Session, w *secretWork) error {
	all, err := w.sealed.All()
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if _, err := fmt.Fprintf(j.Stdout, "%s: %s\n", name, strings.Join(all[name].Projects, ", ")); err != nil {
			return err
		}
	}
	return nil
}

func removeSecret(_ context.Context, j *cli.Session, w *secretWork) error {
	err := w.sealed.Change(func(all map[string]secrets.Entry) error {
		if _, ok := all[w.name]; !ok {
			return fmt.Errorf("no stored secret is named %s%s", w.name, suggest.Meant(w.name, slices.Sorted(maps.Keys(all))))
		}
		delete(all, w.name)
		return nil
	})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(j.Stdout, "Secret %s removed.\n", w.name)
	return err
}

func rekeySecrets(_ context.Context, j *cli.Session, w *secretWork) error {
	if err := w.sealed.Rekey(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(j.Stdout, "The secrets are now encrypted with a new key, %s.\n", w.sealed.Key())
	if err == nil && w.set.Database != "" {
		_, err = fmt.Fprintln(j.Stdout, "Copy it to the other servers, and restart all of them.")
	}
	return err
}
