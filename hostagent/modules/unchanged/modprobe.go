package unchanged

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

type modprobeArgs struct {
	Name       string `arg:"name,required"`
	State      string `arg:"state,choices=absent|present,default=present"`
	Params     string `arg:"params,default="`
	Persistent string `arg:"persistent,choices=disabled|present|absent,default=disabled"`
}

var (
	kernelModuleName = lazyregexp.New(`^[\w-]+$`)
	// These match a module's name, and the one option that a line may have for the Python module to
	// see it.
	loadLine   = lazyregexp.New(`^ *([\w-]+)() *(?:[#;].*)?$`)
	optionLine = lazyregexp.New(`^options ([\w-]+) (\w+=\S+) *(?:[#;].*)?$`)
)

// modprobe confirms that a kernel module is loaded or not, now and after a boot.
func modprobe(_ context.Context, c *native.Call, a *modprobeArgs) (native.Result, error) {
	if !kernelModuleName.MatchString(a.Name) { // the Python module uses it as a pattern
		return nil, native.HandBack("the name has unusual characters")
	}
	if _, ok := c.BinPath("modprobe"); !ok {
		return nil, native.HandBack("modprobe was not found")
	}
	loaded, err := inKernel(c, a.Name)
	if err != nil {
		return nil, err
	}
	if loaded != (a.State == "present") {
		return nil, errChange
	}
	if a.Persistent != "disabled" {
		if err := checkPersistence(c, a); err != nil {
			return nil, err
		}
	}
	return value.DictOf("changed", false, "name", a.Name, "params", a.Params, "state", a.State), nil
}

// inKernel reports whether a module is loaded or built in.
func inKernel(c *native.Call, name string) (bool, error) {
	loaded, err := os.ReadFile("/proc/modules")
	if err != nil {
		return false, err
	}
	if strings.Contains("\n"+string(loaded), "\n"+strings.ReplaceAll(name, "-", "_")+" ") {
		return true, nil
	}

	var system unix.Utsname
	if err := unix.Uname(&system); err != nil {
		return false, fmt.Errorf("reading the kernel's release: %w", err)
	}
	builtIn, err := readASCII(c, filepath.Join("/lib/modules", unix.ByteSliceToString(system.Release[:]), "modules.builtin"))
	for line := range strings.Lines(builtIn) {
		if strings.HasSuffix(strings.TrimSpace(line), "/"+name+".ko") {
			return true, nil
		}
	}
	return false, err
}

// checkPersistence returns nil if the files that apply at boot agree with the arguments.
func checkPersistence(c *native.Call, a *modprobeArgs) error {
	loads, err := configured(c, "/etc/modules-load.d", loadLine, a.Name)
	if err != nil {
		return err
	}
	options, err := configured(c, "/etc/modprobe.d", optionLine, a.Name)
	if err != nil {
		return err
	}
	var wanted []string
	if a.Persistent == "present" {
		wanted = py.Words(a.Params)
	}
	slices.Sort(options)
	slices.Sort(wanted)
	if (len(loads) > 0) != (a.Persistent == "present") || !slices.Equal(slices.Compact(options), slices.Compact(wanted)) {
		return errChange
	}
	return nil
}

// configured returns the second group of each line in the files of dir whose first group is name.
func configured(c *native.Call, dir string, pattern *lazyregexp.Pattern, name string) (found []string, err error) {
	if !native.IsDir(dir) {
		return nil, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if !native.IsFile(path) {
			continue
		}
		text, err := readASCII(c, path)
		if err != nil {
			return nil, err
		}
		for line := range strings.SplitSeq(text, "\n") {
			if m := pattern.FindStringSubmatch(line); m != nil && m[1] == name {
				found = append(found, m[2])
			}
		}
	}
	return found, nil
}
