package versions

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/modules/packages"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/internal/source"
	"volant/internal/transaction"
	"volant/wire"
)

// dnf gives the module a configuration file that loads a plugin. The module dnf5 gets a
// wrapper of its library instead, which takes the same request and writes the same report.
type dnf struct {
	*task
	isDNF5 bool
}

//go:embed volant_versions.py
var plugin []byte

//go:embed volant_libdnf5.py
var wrapper []byte

const pluginName = "volant_versions"

// pluginRequest is read by the plugin, which describes its fields.
type pluginRequest struct {
	Cache    string   `json:"cache"`
	Expire   string   `json:"expire"`
	Prefer   []string `json:"prefer"`
	Restrict bool     `json:"restrict"`
	Only     []string `json:"only"`
	Filtered bool     `json:"filtered"`
	Files    string   `json:"files"`
	Names    []string `json:"names"`
	Room     int64    `json:"room"`

	Checksums transaction.Checksums `json:"checksums,omitempty"`
}

// pluginReport is written by the plugin once it has seen the lists.
type pluginReport struct {
	Error string `json:"error"`
	// TooLarge is the size of a download that exceeds the room.
	TooLarge int64 `json:"too_large"`
	// Skipped names the repositories that a simulation has left out because of skip_if_unavailable.
	Skipped []string `json:"skipped"`
	// Checksums are those of the packages that a simulation would install.
	Checksums transaction.Checksums `json:"checksums"`
}

func nevras(changes []transaction.Change) []string {
	list := make([]string, len(changes))
	for i, c := range changes {
		arch := filepath.Ext(c.Name)
		list[i] = strings.TrimSuffix(c.Name, arch) + "-" + c.New + arch
	}
	return list
}

var (
	mainSection   = lazyregexp.New(`(?m)^\[main\].*$`)
	pluginsOff    = lazyregexp.New(`(?mi)^plugins\s*=\s*(0|no|false|off)\s*$`)
	pluginOptions = lazyregexp.New(`(?m)^(?:plugins\s*=.*|pluginpath\s*=(.*))$`)
)

// withOptions returns a configuration with further lines in its main section.
func withOptions(conf, lines string) string {
	at := mainSection.Regexp().FindStringIndex(conf)
	if at == nil {
		return "[main]\n" + lines + conf
	}
	return conf[:at[1]] + "\n" + lines + conf[at[1]:]
}

// withPlugin returns a configuration that also loads the plugins in a directory.
func withPlugin(conf, dir string) string {
	paths, _ := filepath.Glob("/usr/lib/python3*/*-packages/dnf-plugins") // the pattern is valid
	for _, m := range pluginOptions.FindAllStringSubmatch(conf, -1) {
		if m[1] != "" {
			paths = []string{strings.TrimSpace(m[1])}
		}
	}
	if pluginsOff.MatchString(conf) {
		paths = nil
	}
	return withOptions(pluginOptions.ReplaceAllString(conf, ""), "plugins=1\npluginpath="+strings.Join(append(paths, dir), ",")+"\n")
}

// configured returns a copy of a sub-task that loads the plugin, and the directory of its files.
func (d *dnf) configured(t *wire.Task, request pluginRequest) (_ *wire.Task, dir string, _ error) {
	encoded, err := json.Marshal(request)
	if err != nil {
		return nil, "", err
	}
	if dir, err = os.MkdirTemp(d.Env.StagingDir(), "dnf"); err != nil {
		return nil, "", err
	}

	t = without(t)
	add := d.addPlugin
	if d.isDNF5 {
		add = d.addWrapper
	}
	return t, dir, errors.Join(add(t, dir), os.WriteFile(filepath.Join(dir, "request.json"), encoded, 0o600))
}

// addPlugin writes the plugin of dnf 4 into a directory, and makes a sub-task load it.
func (d *dnf) addPlugin(t *wire.Task, dir string) error {
	own, _ := d.args.Str("conf_file")
	conf, err := readBounded(d.Env.AbsPath(cmp.Or(own, "/etc/dnf/dnf.conf")))
	if err != nil && (own != "" || !errors.Is(err, os.ErrNotExist)) {
		return err
	}

	t.Args.Set("conf_file", filepath.Join(dir, "dnf.conf"))
	if t.Args.Has("disable_plugin") { // a pattern may match the plugin
		enabled := transaction.Arguments{Dict: value.DictOf("name", t.Args.Lookup("enable_plugin"))}.Names()
		t.Args.Set("enable_plugin", strings.Join(append(enabled, pluginName), ","))
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "dnf.conf"), []byte(withPlugin(string(conf), dir)), 0o600),
		os.WriteFile(filepath.Join(dir, pluginName+".py"), plugin, 0o600))
}

// addWrapper is addPlugin for dnf5.
func (d *dnf) addWrapper(t *wire.Task, dir string) error {
	path := dir
	if own := d.Env.Getenv("PYTHONPATH"); own != "" {
		path += ":" + own
	}
	t.Environment = append(slices.Clip(t.Environment), wire.EnvVar{Name: "PYTHONPATH", Value: path})
	t.NoFastPaths = true // a warm Python may have imported the library

	return os.WriteFile(filepath.Join(dir, "libdnf5.py"), wrapper, 0o600)
}

func (d *dnf) simulate(ctx context.Context, t *wire.Task, fresh bool) (*wire.Outcome, error) {
	request := pluginRequest{Expire: "default", Prefer: nevras(d.Prefer)}
	if fresh {
		request.Expire = "all"
	}
	if fresh || d.readOnly { // dnf refreshes lists that have expired, also in check mode
		dir, err := d.store.lists(d.Lists)
		if err != nil {
			return nil, err
		}
		request.Cache = filepath.Join(dir, request.Expire)
	}
	t, dir, err := d.configured(t, request)
	if err != nil {
		return nil, err
	}
	out, err := d.Run(ctx, t)
	if err != nil || !succeeded(out) {
		return out, err
	}
	report := readReport(dir, out)
	d.skipped = report.Skipped
	if d.Step == transaction.Preview {
		d.previewed = report.Checksums
	}
	return out, nil
}

func (d *dnf) canRestrict() bool {
	isFile := func(name string) bool { return strings.HasSuffix(name, ".rpm") || strings.Contains(name, "://") }
	return !slices.ContainsFunc(d.args.Names(), isFile)
}

// restrict needs lists that have the packages for as long as it needs those. It tries the lists in
// the store, then a copy of the host's, and then fresh ones.
func (d *dnf) restrict(ctx context.Context, t *wire.Task, changes []transaction.Change) (*wire.Task, *wire.Outcome, error) {
	parent := filepath.Join(d.store.dir, "metadata")
	room, err := d.store.room()
	if err := cmp.Or(err, makeDirs(parent)); err != nil {
		return nil, nil, &unavailableError{err}
	}
	stored, _ := os.ReadDir(parent) // it was just made

	// A refresh would replace the stored lists, and the filters have selected the packages already.
	t = without(t, append([]string{"security", "bugfix"}, transaction.RefreshArguments...)...)

	var report pluginReport
	for i := 0; i < len(stored)+2 && report.TooLarge == 0; i++ {
		request := pluginRequest{Expire: "never", Restrict: true, Only: nevras(changes), Files: d.store.files(), Names: d.args.Names(), Room: room}
		request.Checksums = d.Checksums
		request.Filtered = d.args.Enabled("security", "bugfix")
		request.Cache = filepath.Join(parent, strconv.Itoa(min(i, len(stored))))
		if i > len(stored) {
			request.Expire = "all"
		}
		restricted, dir, err := d.configured(t, request)
		if err != nil {
			return nil, nil, err
		}
		out, err := d.Run(ctx, asCheck(restricted))
		if err != nil {
			return nil, nil, err
		}

		if report = readReport(dir, out); report.Error == "" {
			return restricted, out, nil
		}
		if i >= len(stored) {
			_ = os.RemoveAll(request.Cache) // the store is removed later
		}
	}
	if report.TooLarge > 0 {
		return nil, nil, &unavailableError{d.store.noRoom(report.TooLarge)}
	}
	return nil, nil, &unavailableError{fmt.Errorf("%.500s", report.Error)}
}

// readBounded reads dnf's configuration or the report of the plugin.
func readBounded(path string) ([]byte, error) {
	const limit = 16 << 20
	text, err := source.Read(nil, path, limit)
	if len(text) > limit {
		return nil, fmt.Errorf("%s has more than %d bytes", path, limit)
	}
	return text, err
}

// readReport returns the report in the directory of the plugin. Without one, nothing shows that the
// module is restricted.
func readReport(dir string, out *wire.Outcome) (report pluginReport) {
	text, err := readBounded(filepath.Join(dir, "report.json"))
	if err == nil && json.Unmarshal(text, &report) == nil {
		return report
	}
	message, _ := out.Result.Str("msg")
	if out.Fault != nil {
		message = out.Fault.Text
	} else if succeeded(out) || message == "" {
		message = "dnf has not loaded the plugin that selects the versions"
	}
	return pluginReport{Error: message}
}

// announcedPackage matches a line of the results, such as "Installed: demo-1:2.0-1.noarch".
// Only dnf5 has other words for a downgrade and a reinstallation.
var announcedPackage = lazyregexp.New(`^(Installed|Downgrade|Reinstall|Removed): (\S+)-([^-\s]+-[^-\s]+)(\.\w+)$`)

// changes joins the removal and the installation of a package to a replacement, unless the host has
// several versions of it, as of a kernel.
func (d *dnf) changes(result *value.Dict) (changes []transaction.Change) {
	list, _ := result.Lookup("results").(*value.List)
	if list == nil {
		return nil
	}
	places := map[string]int{}
	for _, item := range list.Items {
		m := announcedPackage.FindStringSubmatch(value.Str(item))
		if m == nil {
			continue
		}
		name, version := m[2]+m[4], strings.TrimPrefix(m[3], "0:")
		i, seen := places[name]
		if !seen || len(d.before[name]) != 1 {
			i = len(changes)
			places[name] = i
			changes = append(changes, transaction.Change{Name: name})
		}
		if m[1] != "Removed" {
			changes[i].New = version
		} else {
			changes[i].Old = version
		}
	}
	return changes
}

func (d *dnf) installed(ctx context.Context) (installed, error) {
	return d.listInstalled(ctx, func(words []string) (name, version string) {
		if len(words) != 2 {
			return "", ""
		}
		return words[0], strings.TrimPrefix(words[1], "0:")
	}, "rpm", "--query", "--all", `--queryformat=%{NAME}.%{ARCH} %{EPOCHNUM}:%{VERSION}-%{RELEASE}\n`)
}

func (*dnf) compare(a, b string) int { return packages.CompareRPM(a, b) }
