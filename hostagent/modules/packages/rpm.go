package packages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
	"volant/internal/fileid"
)

// rpmPackages are the names of the installed packages, and all that they provide.
type rpmPackages struct{ names, provides map[string]bool }

// rpmDB is the database of installed packages, read once per change.
var rpmDB rpmCache

type rpmCache struct{ native.Memo[*rpmPackages] }

// rpmFiles are the places of rpm's database since version 4; the first that exists counts.
// Only that of SQLite is read here; for the others rpm is asked.
var rpmFiles = []string{"/var/lib/rpm/rpmdb.sqlite", "/usr/lib/sysimage/rpm/rpmdb.sqlite",
	"/usr/lib/sysimage/rpm/Packages.db", "/var/lib/rpm/Packages.db", "/var/lib/rpm/Packages"}

// maxRPM bounds the names that are read from a database; with more, the Python module does
// the task.
const maxRPM = 1 << 20

// installed reads the database, or has rpm list it, if it changed.
func (r *rpmCache) installed(ctx context.Context, c *native.Call) (*rpmPackages, error) {
	if err := rpmElsewhere(c); err != nil {
		return nil, err
	}
	path, stamp := RPMStamp()
	if path == "" {
		return nil, errors.New("there is no rpm database")
	}
	return r.Get(stamp.key(), func() (*rpmPackages, error) { return readInstalled(ctx, c, path, stamp) })
}

func readInstalled(ctx context.Context, c *native.Call, path string, stamp rpmState) (*rpmPackages, error) {
	p, err := readRPM(path)
	if err != nil {
		if p, err = listRPM(ctx, c); err != nil {
			return nil, err
		}
	}
	if len(p.names) == 0 {
		return nil, errors.New("the rpm database is empty")
	}
	if _, now := RPMStamp(); now != stamp {
		return nil, errors.New("the rpm database is being changed")
	}
	return p, nil
}

// rpmElsewhere is an error where rpm is configured to use another place.
func rpmElsewhere(c *native.Call) error {
	if bin, ok := c.BinPath("rpm"); ok && !hostenv.SystemBinary(bin) || c.Getenv("RPM_CONFIGDIR") != "" {
		return errors.New("rpm may be a wrapper, or RPM_CONFIGDIR is set")
	}
	home := c.Getenv("HOME")
	files, _ := filepath.Glob("/etc/rpm/macros*")
	for _, f := range append(files, home+"/.rpmmacros", home+"/.config/rpm/macros") {
		if b, err := c.ReadEdited(f); native.IsHandBack(err) || strings.Contains(string(b), "_dbpath") {
			return fmt.Errorf("%s sets the database's path", f)
		}
	}
	return nil
}

// rpmState identifies the database's file and its logs, which change with every transaction.
type rpmState [3]fileid.ID

func (s rpmState) key() string { return fmt.Sprint(s[0].Key(), s[1].Key(), s[2].Key()) }

// RPMStamp returns the database's file and its state.
func RPMStamp() (path string, stamp rpmState) {
	for _, f := range rpmFiles {
		if stamp[0] = fileid.Stat(f); stamp[0] == (fileid.ID{}) {
			continue
		}
		for i, beside := range []string{"-wal", "-journal"} {
			if id := fileid.Stat(f + beside); id.Size > 0 {
				stamp[i+1] = id
			}
		}
		return f, stamp
	}
	return "", stamp
}

// readRPM reads an SQLite database that nobody is writing to: its log is empty.
func readRPM(path string) (*rpmPackages, error) {
	if !strings.HasSuffix(path, ".sqlite") {
		return nil, errors.New("unsupported database format")
	}
	for _, beside := range []string{"-wal", "-journal"} {
		if info, err := os.Stat(path + beside); err == nil && info.Size() > 0 {
			return nil, errors.New("the database's log is not empty")
		}
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("reading the rpm database: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("reading the rpm database: %w", err)
	}
	db, err := newSQLite(f, info.Size())
	if err != nil {
		return nil, err
	}
	p := &rpmPackages{names: map[string]bool{}, provides: map[string]bool{}}
	for table, into := range map[string]map[string]bool{"Name": p.names, "Providename": p.provides} {
		if err := db.column(table, func(key []byte) {
			if len(into) < maxRPM {
				into[string(key)] = true
			}
		}); err != nil {
			return nil, err
		}
		if len(into) >= maxRPM {
			return nil, errors.New("the rpm database is too large")
		}
	}
	return p, nil
}

// listRPM has rpm list the database: a second on a host of many packages.
func listRPM(ctx context.Context, c *native.Call) (*rpmPackages, error) {
	bin, ok := c.BinPath("rpm")
	if !ok {
		return nil, errors.New("rpm was not found")
	}
	r, err := c.Run(ctx, &native.Command{Argv: []string{bin, "-qa", "--qf", `=%{NAME}\n[%{PROVIDENAME}\n]`}, Env: []string{"LC_ALL=C"}, Reads: true})
	if err != nil {
		return nil, fmt.Errorf("running rpm: %w", err)
	}
	if r.RC != 0 || len(r.Stderr) > 0 {
		return nil, errors.New("rpm cannot list the packages")
	}
	p := &rpmPackages{names: map[string]bool{}, provides: map[string]bool{}}
	for line := range strings.Lines(string(r.Stdout)) {
		line = strings.TrimSuffix(line, "\n")
		if name, is := strings.CutPrefix(line, "="); is {
			p.names[name] = true
		} else {
			p.provides[line] = true
		}
	}
	return p, nil
}
